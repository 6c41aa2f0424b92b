/** The JSON codec. It refuses what JSON loses, and what does not fit a schema: both would be noticed when it is too late. */
import { MillraceError } from '@millrace/record'
import { type Codec, strictUtf8 } from './codec.ts'

/** What zod, valibot, arktype and others make: see https://standardschema.dev. */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => SchemaResult<T> | Promise<SchemaResult<T>>
    readonly types?: { readonly input: unknown; readonly output: T } | undefined
  }
}

type SchemaResult<T> = { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] }

interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * JSON. A type with `null` (`json<Order | null>()`) is one whose topic has tombstones.
 *
 * @param schema any Standard Schema. It gives the type, and values are checked in the form in which JSON stores them, when
 *   they are appended and when they are read
 * @example client.topic('orders', { value: json<Order>() })
 * @example client.topic('orders', { value: json(z.object({ total: z.number() })) })
 */
export function json<T>(schema?: StandardSchema<T>): Codec<T> {
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
    throw new MillraceError(
      'INVALID_ARGUMENT',
      'json takes a Standard Schema, such as those of zod, valibot or arktype',
    )
  }
  return {
    contentType: 'application/json',
    encode(value) {
      const text = stringify(value)
      if (schema !== undefined) fitting(schema, JSON.parse(text))
      return text
    },
    decode(bytes) {
      const value: unknown = JSON.parse(strictUtf8.decode(bytes))
      return schema === undefined ? (value as T) : fitting(schema, value)
    },
  }
}

/** @throws INVALID_ARGUMENT naming the member that does not fit */
function fitting<T>({ '~standard': standard }: StandardSchema<T>, value: unknown): T {
  const result = standard.validate(value)
  if (result instanceof Promise) {
    result.catch(() => {})
    const message = `json(schema): this schema of ${standard.vendor} checks asynchronously, and values are read at once`
    throw new MillraceError('UNSUPPORTED', message)
  }
  if (result.issues === undefined) return result.value
  const issues = result.issues.slice(0, 3).map(({ message, path = [] }) => {
    const keys = path.map(part => String(typeof part === 'object' ? part.key : part))
    return `${['value', ...keys].join('.')}: ${message}`
  })
  throw new MillraceError('INVALID_ARGUMENT', issues.join('; ') || 'value: does not fit the schema')
}

function stringify(value: unknown): string {
  let text: string | undefined
  try {
    text = JSON.stringify(value)
  } catch (error) {
    // A circle, or a BigInt somewhere.
    refuseLostValues(value, new Set())
    throw error
  }
  if (text === undefined) throw new MillraceError('INVALID_ARGUMENT', `value: ${typeof value} has no JSON form`)
  // Whatever JSON loses leaves one of these behind, so most values need no closer look.
  if (text.includes('null') || text.includes('{}') || text.includes('{"0":') || text.includes('Buffer","data'))
    refuseLostValues(value)
  return text
}

/** @param seen objects that were looked at; needed where there may be a circle */
function refuseLostValues(value: unknown, seen?: Set<unknown>): void {
  const loss = findLoss(value, seen)
  if (loss !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', `value${loss.path}: ${loss.what} has no JSON form`)
}

interface Loss {
  readonly path: string
  readonly what: string
}

function findLoss(value: unknown, seen: Set<unknown> | undefined): Loss | undefined {
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : { path: '', what: String(value) }
  if (typeof value === 'bigint') return { path: '', what: 'BigInt' }
  if (typeof value !== 'object' || value === null || seen?.has(value)) return undefined
  seen?.add(value)
  if ('toJSON' in value && typeof value.toJSON === 'function') {
    const form: unknown = value.toJSON('')
    // Node writes `{ type: 'Buffer', data: […] }`, which is read as that object.
    if (ArrayBuffer.isView(value) && typeof form === 'object') return { path: '', what: 'Buffer' }
    return form === null && value instanceof Date ? { path: '', what: 'Invalid Date' } : findLoss(form, seen)
  }
  const isArray = Array.isArray(value)
  const names = Object.keys(value)
  if ((names.length === 0 && !isArray) || ArrayBuffer.isView(value)) {
    const what = Object.prototype.toString.call(value).slice(8, -1)
    return KEPT.has(what) ? undefined : { path: '', what }
  }
  for (const name of names) {
    const loss = findLoss((value as Readonly<Record<string, unknown>>)[name], seen)
    if (loss !== undefined) return { ...loss, path: `${isArray ? `[${name}]` : `.${name}`}${loss.path}` }
  }
  return undefined
}

/** Objects without members of their own that are no more than that. */
const KEPT: ReadonlySet<string> = new Set(['Object', 'String', 'Number', 'Boolean', 'Arguments'])
