/**
 * Derives command-line options from a settings table: `--retention-bytes` sets `retentionBytes`, and `--attempts` sets
 * `attemptsMax`.
 */
import { type Fields, TOPIC_FIELDS, type ValueOf } from '@millrace/record'
import type { Command } from 'commander'
import { checkUnit, formatQuantity, parseQuantity } from '../terminal/quantities.ts'

const VALUES = { number: '<N>', size: '<SIZE>', duration: '<DURATION>' } as const

/**
 * Adds a command-line flag for each numeric or text setting. Two settings may share a flag: `--retention 7d` sets
 * `retentionMs`, and `--retention consumed` sets `retention`.
 *
 * @param withDefaults whether the help shows defaults; false if omitted settings stay unchanged
 */
export function addFieldOptions(
  command: Command,
  fields: Fields,
  meanings: Readonly<Record<string, string>>,
  withDefaults: boolean,
): Command {
  for (const [name, field] of Object.entries(fields)) {
    const option = optionOf(name)
    const flag = `--${option.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`
    if ('form' in field) command.option(`${flag} <${field.form}>`, meanings[name])
    if (!('max' in field)) continue
    const other = option === name ? undefined : fields[option]
    const choices = other !== undefined && 'choices' in other ? other.choices : []
    const meaning = other === undefined ? meanings[name] : `${meanings[name]}; ${meanings[option]}`
    const byDefault = withDefaults ? ` (default: ${formatQuantity(field.kind, field.fallback)})` : ''
    command.option(`${flag} ${VALUES[field.kind]}`, `${meaning}${byDefault}`, text => {
      if (choices.includes(text)) return text
      // Each duration of a topic decides when data is removed.
      if (field.kind === 'duration' && name in TOPIC_FIELDS) checkUnit(text, flag)
      return parseQuantity(text, field, flag)
    })
  }
  return command
}

/** Returns the settings that were given on the command line. */
export function namedFields<F extends Fields>(
  fields: F,
  options: object,
): { readonly [name in keyof F]?: ValueOf<F[name]> } {
  const values = new Map<string, unknown>(Object.entries(options))
  const named = Object.entries(fields).flatMap(([name, field]) => {
    const value = values.get(optionOf(name))
    return value !== undefined && 'max' in field === (typeof value === 'number') ? [[name, value]] : []
  })
  return Object.fromEntries(named) as ReturnType<typeof namedFields<F>>
}

/** Returns the name under which Commander stores a field's option. */
function optionOf(name: string): string {
  return name.replace(/(Ms|Max)$/, '')
}
