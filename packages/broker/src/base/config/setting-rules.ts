/** Validation schemas shared by settings. Each accepts values from files, environment variables and flags. */
import * as v from 'valibot'
import { parseBoolean } from '../text/plain-value.ts'
import { type QuantityRange, readQuantity } from '../text/quantity.ts'

export type Schema = v.GenericSchema<unknown, unknown>
export const integer = (min: number, max: number): Schema => quantity({ kind: 'number', min, max })
export const size = (min: number, max?: number): Schema => quantity({ kind: 'size', min, max })
export const duration = (min: number, max?: number): Schema => quantity({ kind: 'duration', min, max })

export function quantity(range: QuantityRange): Schema {
  return v.pipe(
    v.union([v.string(), v.number()], `must be ${readQuantity('', range)}`),
    v.rawTransform(({ dataset, addIssue, NEVER }) => {
      const value = readQuantity(dataset.value, range)
      if (typeof value === 'number') return value
      addIssue({ message: `must be ${value}` })
      return NEVER
    }),
  )
}

export const boolean: Schema = v.union(
  [
    v.boolean(),
    v.pipe(
      v.union([v.string(), v.number()]),
      v.transform(value => parseBoolean(String(value))),
      v.boolean(),
    ),
  ],
  'must be true or false',
)

/** Schema of a list setting, which also accepts a comma-separated string. */
export function list(item: v.GenericSchema<string, string>): Schema {
  return v.pipe(
    v.union([v.pipe(v.string(), v.transform(parts)), v.array(v.unknown())], 'must be a list, or text with commas'),
    v.array(item),
  )
}

function parts(text: string): readonly string[] {
  return text
    .split(',')
    .map(part => part.trim())
    .filter(part => part !== '')
}

export const httpUrl = (text: string): boolean => {
  const url = URL.parse(text)
  return url !== null && (url.protocol === 'http:' || url.protocol === 'https:')
}

export const text: v.GenericSchema<string, string> = v.pipe(
  v.string('must be text'),
  v.minLength(1, 'must not be empty'),
)
