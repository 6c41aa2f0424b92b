/**
 * Tables of what users set and see of a topic, a consumer group, an identity or a node. The SDK, the HTTP routes, the
 * command, messages and the reference follow from their rows, so a new field is a row beside its stored form. What each
 * field means is in a table of its own, which browsers do not load.
 */
export type Field = NumberField | ChoiceField | TextField

export interface NumberField {
  /** Sizes are bytes and durations milliseconds, which people may write as `10GiB` and `7d`. */
  readonly kind: 'number' | 'size' | 'duration'
  /** Both ends belong to the range. */
  readonly min: number
  readonly max: number
  readonly fallback: number
  /** Fractions are accepted. */
  readonly fractions?: true
}

export interface ChoiceField {
  readonly kind: 'choice'
  readonly choices: readonly (string | boolean)[]
  /** Absent: none of them. */
  readonly fallback?: string | boolean
}

export interface TextField {
  readonly kind: 'text'
  /** What the text is, for the help of the command: `URL`. */
  readonly form: string
  readonly fallback: string
}

export type Fields = Readonly<Record<string, Field>>

export type ValueOf<F extends Field> = F extends ChoiceField
  ? F['choices'][number]
  : F extends TextField
    ? string
    : number

/** Values of the fields in a table. Absent: the default, or unchanged. */
export type ValuesOf<F extends Fields> = { readonly [name in keyof F]?: ValueOf<F[name]> | undefined }

export type NumbersOf<F extends Fields> = {
  readonly [name in keyof F as F[name] extends NumberField ? name : never]: F[name]
}

/** The rows for numbers. */
export function numbersOf<F extends Fields>(fields: F): NumbersOf<F> {
  return Object.fromEntries(Object.entries(fields).filter(([, field]) => 'max' in field)) as NumbersOf<F>
}

/** One value for each row. */
export function mapFields<F extends Fields, Value>(
  fields: F,
  toValue: (name: keyof F & string) => Value,
): Readonly<Record<keyof F, Value>> {
  return Object.fromEntries(Object.keys(fields).map(name => [name, toValue(name)])) as Record<keyof F, Value>
}

export function defaultsOf<F extends Fields>(fields: F): { readonly [name in keyof F]: ValueOf<F[name]> } {
  return mapFields(fields, name => fields[name]!.fallback) as ReturnType<typeof defaultsOf<F>>
}

/** What an object, such as a message, says about the fields of a table. */
export function fieldsIn<F extends Fields, Values extends ValuesOf<F>>(
  fields: F,
  values: Values,
): Pick<Values, keyof F & keyof Values> {
  return definedOnly(mapFields(fields, name => values[name])) as typeof values
}

/** Without the names of absent values: callers without exact optional properties pass `undefined`. */
export function definedOnly<Values extends object>(
  values: Values,
): { [name in keyof Values]?: Exclude<Values[name], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as typeof values
}

/** All fields of a message, as users see them: with plain numbers, and without those that are absent. */
export function plainFields(message: object): object {
  const fields = Object.entries(message).filter(([name, value]) => value !== undefined && !name.startsWith('$'))
  return Object.fromEntries(fields.map(([name, value]) => [name, typeof value === 'bigint' ? Number(value) : value]))
}

/** The fields that `wanted` names and `found` has otherwise, for a message: `partitions 3, not 6`. '' if there are none. */
export function otherValues<F extends Fields>(fields: F, wanted: ValuesOf<F>, found: ValuesOf<F>): string {
  return Object.keys(fields)
    .filter(name => wanted[name] !== undefined && wanted[name] !== found[name])
    .map(name => `${name} ${found[name] ?? 'none'}, not ${wanted[name]}`)
    .join('; ')
}
