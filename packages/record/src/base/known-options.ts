/**
 * Options that a call does not have are refused by name: misspelled or misplaced ones would have no effect. An option whose
 * value is `undefined` counts as absent.
 */
import { MillraceError } from './errors.ts'

/** The compiler refuses a list that lacks one of the options. */
type AllNames<Options, Name> = readonly Name[] &
  ([Exclude<keyof Options, Name>] extends [never] ? unknown : { readonly missing: Exclude<keyof Options, Name> })

/**
 * Takes no memory where all is well, since each append is checked.
 *
 * @param call as its callers write it
 * @param passed members that are no options and no mistake: those of a result that is passed on
 * @returns INVALID_ARGUMENT; undefined: all options are known
 */
export function optionsError<Options, const Name extends string>(
  call: string,
  options: Options,
  known: AllNames<Options, Name>,
  passed?: readonly string[],
): MillraceError | undefined {
  if (options === undefined) return undefined
  if (typeof options !== 'object' || options === null) {
    // Text is not shown: it may be a token in the wrong place.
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

/** @throws MillraceError, as {@link optionsError} */
export function checkOptions<Options, const Name extends string>(
  call: string,
  options: Options,
  known: AllNames<Options, Name>,
  passed?: readonly string[],
): void {
  const error = optionsError<Options, Name>(call, options, known, passed)
  if (error !== undefined) throw error
}
