/**
 * Rejects unknown options by name, because misspelled or misplaced ones would silently have no effect. An option whose
 * value is `undefined` counts as absent.
 */
import { MillraceError } from './errors.ts'

/** A list of option names that fails to compile unless it is complete. */
type AllNames<Options, Name> = readonly Name[] &
  ([Exclude<keyof Options, Name>] extends [never] ? unknown : { readonly missing: Exclude<keyof Options, Name> })

/**
 * Checks for unknown options. Allocates nothing on success, because it runs for every append.
 *
 * @param call the API name for the error message
 * @param passed extra properties to tolerate, such as those of a result object reused as options
 * @returns an INVALID_ARGUMENT error, or undefined if all options are known
 */
export function optionsError<Options, const Name extends string>(
  call: string,
  options: Options,
  known: AllNames<Options, Name>,
  passed?: readonly string[],
): MillraceError | undefined {
  if (options === undefined) return undefined
  if (typeof options !== 'object' || options === null) {
    // Never echo a string, which may be a token passed as the wrong argument.
    const given = typeof options === 'string' ? 'text' : typeof options === 'function' ? 'a function' : String(options)
    return new MillraceError('INVALID_ARGUMENT', `the options of ${call} are an object, not ${given}`)
  }
  const names: readonly string[] = known
  for (const name in options) {
    if (names.includes(name) || passed?.includes(name)) continue
    if (options[name] === undefined || !Object.hasOwn(options, name)) continue
    const message = `option ${name} of ${call} does not exist; there are ${names.join(', ')}`
    return new MillraceError('INVALID_ARGUMENT', message)
  }
  return undefined
}

/** @throws MillraceError INVALID_ARGUMENT for an unknown option */
export function checkOptions<Options, const Name extends string>(
  call: string,
  options: Options,
  known: AllNames<Options, Name>,
  passed?: readonly string[],
): void {
  const error = optionsError<Options, Name>(call, options, known, passed)
  if (error !== undefined) throw error
}
