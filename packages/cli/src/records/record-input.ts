/** Parses one input record of `millrace append` into a value and a key. */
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

/** Uses the input bytes unchanged as the record's value. */
export const plainRecord: ParseRecord = value => ({ value })

/**
 * Returns a parser that validates JSON records without changing their bytes, and skips blank ones.
 *
 * @param keyPath path of the key field, such as `.user.id`; its value must be a string, number or boolean
 * @param option name of the option, for error messages
 * @throws CliError from the returned function, with the record's number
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
 * @param isLiteral skips the check for a field path that lacks its leading dot
 * @throws CliError from the returned function, if the first record has a field named like the key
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

/** Whether the value is a JSON object with a field at `path`. */
function hasField(value: Uint8Array, path: readonly string[]): boolean {
  try {
    const json = parseJson(value)
    return !Array.isArray(json) && fieldOf(json, path) !== undefined
  } catch (error) {
    if (error instanceof TextError) return false
    throw error
  }
}

/** Splits a path such as `.user.id` into field names. */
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

/** `JSON.parse` typed with the reviver's source-text argument, which TypeScript's library lacks. */
const parseWithSource = JSON.parse as (
  text: string,
  reviver: (name: string, value: unknown, context: { readonly source?: string }) => unknown,
) => unknown

/** Parses JSON with integers beyond 2^53 kept as strings, since rounding would merge distinct ids into one key. */
function withLongIds(value: Uint8Array): unknown {
  return parseWithSource(Buffer.from(value).toString(), (_name, item, { source = '' }) =>
    typeof item === 'number' && !Number.isSafeInteger(item) && /^-?\d+$/.test(source) ? source : item,
  )
}
