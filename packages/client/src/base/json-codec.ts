/** The JSON codec. Rejects values that JSON cannot represent or that violate the schema, before they are stored. */
import { MillraceError } from '@millrace/record'
import { type Codec, strictUtf8 } from './codec.ts'

/** The schema interface of zod, valibot, arktype and others. See https://standardschema.dev. */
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
 * Creates a JSON codec. For a topic with tombstones, include `null` in the type: `json<Order | null>()`.
 *
 * @param schema any Standard Schema. It supplies the type, and validates the JSON form of each value on append and on
 * read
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
      if (schema !== undefined) validated(schema, JSON.parse(text))
      return text
    },
    decode(bytes) {
      const value: unknown = JSON.parse(strictUtf8.decode(bytes))
      return schema === undefined ? (value as T) : validated(schema, value)
    },
  }
}

/**
 * Validates a value against the schema.
 * @throws INVALID_ARGUMENT naming the invalid property
 */
function validated<T>({ '~standard': standard }: StandardSchema<T>, value: unknown): T {
  const result = standard.validate(value)
  if (result instanceof Promise) {
    result.catch(() => {})
    const message = `json(schema): this schema of ${standard.vendor} is asynchronous; use a synchronous schema`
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
    // `JSON.stringify` throws on a circular reference or a BigInt.
    refuseLostValues(value, new Set())
    throw error
  }
  if (text === undefined) throw new MillraceError('INVALID_ARGUMENT', `value: ${typeof value} has no JSON form`)
  // A lossy conversion always leaves a telltale substring in the JSON, so most values skip the deep check.
  if (text.includes('null') || text.includes('{}') || text.includes('{"0":') || text.includes('Buffer","data'))
    refuseLostValues(value)
  return text
}

/** @param seen objects already visited; required if the value may have circular references */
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
    // Node serialises a Buffer as `{ type: 'Buffer', data: […] }`, which is parsed as a plain object.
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

/** Built-in types whose instances lose nothing in JSON although they have no enumerable properties. */
const KEPT: ReadonlySet<string> = new Set(['Object', 'String', 'Number', 'Boolean', 'Arguments'])
