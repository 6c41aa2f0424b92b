/**
 * Tables of the user-visible settings of topics, consumer groups, identities and nodes. The SDK, HTTP routes, CLI,
 * error messages and reference docs derive from them, so a new setting needs only a row and a stored form. Descriptions
 * are in separate tables, which browsers do not load.
 */
export type Field = NumberField | ChoiceField | TextField

export interface NumberField {
  /** Sizes are in bytes and durations in milliseconds. Users may write them as `10GiB` and `7d`. */
  readonly kind: 'number' | 'size' | 'duration'
  /** The range from `min` to `max` is inclusive. */
  readonly min: number
  readonly max: number
  readonly fallback: number
  /** Whether non-integer values are accepted. */
  readonly fractions?: true
}

export interface ChoiceField {
  readonly kind: 'choice'
  readonly choices: readonly (string | boolean)[]
  /** The default choice. If absent, the setting is unset by default. */
  readonly fallback?: string | boolean
}

export interface TextField {
  readonly kind: 'text'
  /** The value's placeholder in CLI help, such as `URL`. */
  readonly form: string
  readonly fallback: string
}

export type Fields = Readonly<Record<string, Field>>

export type ValueOf<F extends Field> = F extends ChoiceField
  ? F['choices'][number]
  : F extends TextField
    ? string
    : number

/** Values for a map of setting definitions. An absent value means the default, or no change. */
export type ValuesOf<F extends Fields> = { readonly [name in keyof F]?: ValueOf<F[name]> | undefined }

export type NumbersOf<F extends Fields> = {
  readonly [name in keyof F as F[name] extends NumberField ? name : never]: F[name]
}

/** Selects the numeric settings from a map of setting definitions. */
export function numbersOf<F extends Fields>(fields: F): NumbersOf<F> {
  return Object.fromEntries(Object.entries(fields).filter(([, field]) => 'max' in field)) as NumbersOf<F>
}

/** Builds an object with one computed value per setting. */
export function mapFields<F extends Fields, Value>(
  fields: F,
  toValue: (name: keyof F & string) => Value,
): Readonly<Record<keyof F, Value>> {
  return Object.fromEntries(Object.keys(fields).map(name => [name, toValue(name)])) as Record<keyof F, Value>
}

export function defaultsOf<F extends Fields>(fields: F): { readonly [name in keyof F]: ValueOf<F[name]> } {
  return mapFields(fields, name => fields[name]!.fallback) as ReturnType<typeof defaultsOf<F>>
}

/** Picks the settings defined in `fields` from an object such as a protobuf message, omitting undefined ones. */
export function fieldsIn<F extends Fields, Values extends ValuesOf<F>>(
  fields: F,
  values: Values,
): Pick<Values, keyof F & keyof Values> {
  return definedOnly(mapFields(fields, name => values[name])) as typeof values
}

/** Removes undefined properties, which callers without `exactOptionalPropertyTypes` may pass. */
export function definedOnly<Values extends object>(
  values: Values,
): { [name in keyof Values]?: Exclude<Values[name], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as typeof values
}

/** Converts a protobuf message to a plain object, with numbers instead of bigints and without unset fields. */
export function plainFields(message: object): object {
  const fields = Object.entries(message).filter(([name, value]) => value !== undefined && !name.startsWith('$'))
  return Object.fromEntries(fields.map(([name, value]) => [name, typeof value === 'bigint' ? Number(value) : value]))
}

/**
 * Describes the settings in which `found` differs from `wanted`, as in `partitions 3, not 6`. Empty if there are none.
 */
export function otherValues<F extends Fields>(fields: F, wanted: ValuesOf<F>, found: ValuesOf<F>): string {
  return Object.keys(fields)
    .filter(name => wanted[name] !== undefined && wanted[name] !== found[name])
    .map(name => `${name} ${found[name] ?? 'none'}, not ${wanted[name]}`)
    .join('; ')
}
