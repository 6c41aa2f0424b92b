/** The error for settings that a program has named, and that cannot take effect. */
import { MillraceError } from '../base/errors.ts'
import { differencesText, differingSettings, NO_SETTING, type SettingTexts } from './setting-texts.ts'

/** A topic, or one of its consumer groups, with the settings that it has and those that a program has named. */
export interface SettingsComparison {
  readonly topic: string
  readonly group?: string
  readonly wanted: SettingTexts
  readonly current: SettingTexts
}

/** The feature level from which the catalogue remembers what programs have named, and so lets them change it. */
export const NAMED_SETTINGS_LEVEL = 23

export const BELOW_NAMED_SETTINGS_LEVEL: string = `a program changes settings only from feature level ${NAMED_SETTINGS_LEVEL} on`

/** @param names the settings that cannot take effect */
export function settingsDiffer(comparison: SettingsComparison, names: readonly string[], why: string): MillraceError {
  const { topic, group, wanted, current } = comparison
  const subject = group === undefined ? `topic ${topic}` : `consumer group ${group} of ${topic}`
  const message = `${subject} has ${differencesText(names, wanted, current)}: ${why}. ${remedyOf(comparison, names)}`
  const details = { topic, ...(group !== undefined && { group }), settings: names.join(',') }
  return new MillraceError('SETTINGS_DIFFER', message, { details })
}

/**
 * Checks the answer of a node that has not compared the settings.
 * @throws MillraceError SETTINGS_DIFFER
 */
export function assertSameSettings(comparison: SettingsComparison): void {
  const names = differingSettings(comparison.wanted, comparison.current)
  if (names.length > 0) throw settingsDiffer(comparison, names, BELOW_NAMED_SETTINGS_LEVEL)
}

function remedyOf({ topic, group, wanted, current }: SettingsComparison, names: readonly string[]): string {
  if (names.includes('order')) return 'Leave the order out, or use another group'
  if (names.includes('partitions') && Number(wanted.partitions) < Number(current.partitions))
    return 'Leave the partitions out, or use another topic'
  const flags = names.filter(name => name !== 'paused').map(name => flagOf(name, wanted[name] ?? NO_SETTING))
  const target = group === undefined ? topic : `${topic} ${group}`
  const command =
    flags.length === 0
      ? `groups ${wanted.paused === 'true' ? 'pause' : 'resume'} ${target}`
      : `${group === undefined ? 'topics' : 'groups'} alter ${target} ${flags.join(' ')}`
  return `If you mean it, run: millrace ${command}`
}

/** The flag of the `alter` commands that sets this value. */
function flagOf(name: string, text: string): string {
  const flag = name.replace(/(Ms|Max)$/, '').replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
  if (text === 'false' || text === NO_SETTING) return `--no-${flag}`
  if (text === 'true') return `--${flag}`
  if (name === 'deadLetters') return `--${flag} ${text.slice('to '.length).replace(' with drop', ' --drop')}`
  return `--${flag} ${name.endsWith('Ms') ? durationText(Number(text)) : text}`
}

const UNITS_MS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 } as const

function durationText(ms: number): string {
  if (ms === 0) return '0'
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([, length]) => ms % length === 0) ?? ['ms', 1]
  return `${ms / unitMs}${unit}`
}
