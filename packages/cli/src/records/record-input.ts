/** Turns the bytes of a record on the command line into what is appended: value and key. */
import { parseJson, TextError } from '@millrace/broker/text'
import type { FlowName } from '@millrace/record'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { inputError } from './input-error.ts'

export interface InputRecord {
  readonly value: Uint8Array
  readonly key?: string
  readonly contentType?: string
  readonly id?: string
  readonly partOf?: FlowName
}

export type ParseRecord = (bytes: Uint8Array, number: number) => InputRecord | undefined

/** Every record as it is. */
export const plainRecord: ParseRecord = value => ({ value })

/**
 * Records that must be JSON. Blank ones are left out; the bytes of the others stay as they are.
 *
 * @param keyPath where the key is, as `.user.id`: a string, number or boolean
 * @param option that has given the path, for messages
 * @throws CliError from the returned function, naming the number of the record
 */
export function jsonRecord(keyPath: string | undefined, option = '--key'): ParseRecord {
  const path = keyPath === undefined ? undefined : parseKeyPath(keyPath, option)
  return (value, number) => {
    if (isBlank(value)) return undefined
    const json = parsed(value, number)
    return path === undefined ? { value } : { value, key: keyOf(json, value, path, number) }
  }
}

/**
 * Gives all records the same key.
 *
 * @param isLiteral false: the key may be a path whose first dot was forgotten
 * @throws CliError from the returned function, if it may be that and the first record has such a field
 */
export function withKey(parse: ParseRecord, key: string, isLiteral: boolean): ParseRecord {
  let isChecked = isLiteral
  return (value, number) => {
    const record = parse(value, number)
    if (record === undefined) return undefined
    if (!isChecked && hasField(value, key.split('.'))) {
      const ways = `write --key .${key} for the value of that field, or add --literal-key`
      throw new CliError(`--key: record ${number} of the input has a field "${key}": ${ways}`, EXIT.usage)
    }
    isChecked = true
    return { ...record, key }
  }
}

/** What is not JSON has no fields. */
function hasField(value: Uint8Array, path: readonly string[]): boolean {
  try {
    const json = parseJson(value)
    return !Array.isArray(json) && fieldOf(json, path) !== undefined
  } catch (error) {
    if (error instanceof TextError) return false
    throw error
  }
}

/** Field names of `.user.id`. */
function parseKeyPath(path: string, option: string): readonly string[] {
  if (!/^(\.[^.\s]+)+$/.test(path))
    throw new CliError(`${option}: "${path}" is not a path to a field such as .user.id`, EXIT.usage)
  return path.slice(1).split('.')
}

function isBlank(value: Uint8Array): boolean {
  return value.every(byte => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d))
}

function parsed(value: Uint8Array, number: number): unknown {
  try {
    return parseJson(value)
  } catch (error) {
    throw error instanceof TextError ? inputError(error, number) : error
  }
}

function keyOf(json: unknown, value: Uint8Array, path: readonly string[], number: number): string {
  const key = fieldOf(json, path)
  if (typeof key === 'number' && !Number.isSafeInteger(key)) return String(fieldOf(withLongIds(value), path))
  if (typeof key === 'string' || typeof key === 'number' || typeof key === 'boolean') return String(key)
  const found = key === undefined ? 'is missing' : 'is no string, number or boolean'
  const advice = Array.isArray(json) ? ': the record is an array, whose items --array appends' : ''
  throw new CliError(`record ${number} of the input: the key .${path.join('.')} ${found}${advice}`, EXIT.usage)
}

function fieldOf(json: unknown, path: readonly string[]): unknown {
  let at = json
  for (const field of path) {
    at = typeof at === 'object' && at !== null && Object.hasOwn(at, field) ? Reflect.get(at, field) : undefined
  }
  return at
}

/** With the third argument of a reviver, which the types do not know yet: the text that a value was made of. */
const parseWithSource = JSON.parse as (
  text: string,
  reviver: (name: string, value: unknown, context: { readonly source?: string }) => unknown,
) => unknown

/** The value with whole numbers beyond 2^53 as texts: rounded, several ids would become one key. */
function withLongIds(value: Uint8Array): unknown {
  return parseWithSource(Buffer.from(value).toString(), (_name, item, { source = '' }) =>
    typeof item === 'number' && !Number.isSafeInteger(item) && /^-?\d+$/.test(source) ? source : item,
  )
}
