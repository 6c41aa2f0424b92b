/**
 * Recursively validates a request's fields: list and string lengths, and 64-bit integers that JavaScript would round. A
 * rounded offset would address another record, and some rounded numbers cannot be re-encoded.
 */
import { type DescField, type DescMessage, type Message, ScalarType } from '@bufbuild/protobuf'
import { MillraceError, validateGroupName, validateTopicName } from '@millrace/record'
import { itemsMaxOf, LONG_TEXTS, rowOf, TEXT_CHARACTERS_MAX, tooManyItems } from './request-limits.ts'

const EXACT_MAX = BigInt(Number.MAX_SAFE_INTEGER)
const EXACT_MIN = -EXACT_MAX
const WIDE: ReadonlySet<ScalarType | undefined> = new Set([
  ScalarType.INT64,
  ScalarType.UINT64,
  ScalarType.SINT64,
  ScalarType.FIXED64,
  ScalarType.SFIXED64,
])

/** A message as protobuf-es decodes it: fields by their names, those of a `oneof` in an object. */
type Fields = Record<string, unknown>
/** Checks the value of a field, or an item of a list. */
type Check = (value: unknown, message: Fields) => void

const checksOfTypes = new Map<DescMessage, (message: unknown) => void>()

/**
 * Validates a request, truncating in place the overlong strings whose rule is `cut`.
 *
 * @throws MillraceError INVALID_ARGUMENT naming the field; INVALID_NAME; RECORD_TOO_LARGE
 */
export function checkFields(type: DescMessage, message: Message): void {
  checkOfType(type)(message)
}

function checkOfType(type: DescMessage): (message: unknown) => void {
  const known = checksOfTypes.get(type)
  if (known !== undefined) return known
  const fields = type.fields.flatMap(field => {
    const check = checkOfField(field)
    return check === undefined ? [] : [{ name: field.localName, oneof: field.oneof?.localName, check }]
  })
  const checkAll = (given: unknown): void => {
    const message = given as Fields
    for (const { name, oneof, check } of fields) {
      const value = oneof === undefined ? message[name] : chosen(message[oneof], name)
      if (value !== undefined) check(value, message)
    }
  }
  checksOfTypes.set(type, checkAll)
  return checkAll
}

function chosen(oneof: unknown, name: string): unknown {
  const { case: given, value } = oneof as { readonly case?: string; readonly value?: unknown }
  return given === name ? value : undefined
}

/** Builds the check of one field. Maps hold only strings or bytes, so only their entry count is checked. */
function checkOfField(field: DescField): Check | undefined {
  if (field.fieldKind !== 'list' && field.fieldKind !== 'map') return checkOfValue(field)
  const max = itemsMaxOf(field)
  const checkItem = field.fieldKind === 'list' ? checkOfValue(field) : undefined
  return (list, message) => {
    const items = Array.isArray(list) ? list : Object.keys(list as object)
    if (items.length > max) throw tooManyItems(field, items.length)
    if (checkItem !== undefined) for (const item of items) checkItem(item, message)
  }
}

function checkOfValue(field: DescField): Check | undefined {
  if (field.message !== undefined) return checkOfType(field.message)
  if (field.scalar === ScalarType.STRING) return checkOfText(field)
  if (!WIDE.has(field.scalar)) return undefined
  return value => {
    if ((value as bigint) > EXACT_MAX || (value as bigint) < EXACT_MIN)
      throw new MillraceError('INVALID_ARGUMENT', `${field.localName}: ${String(value)} is beyond 2^53 - 1`)
  }
}

function checkOfText(field: DescField): Check | undefined {
  const rule = LONG_TEXTS[rowOf(field)]
  if (rule === 'record') return undefined
  const name = field.localName
  return (value, message) => {
    const text = value as string
    if (text.length <= TEXT_CHARACTERS_MAX) return
    if (rule === 'cut') {
      // Copy the prefix: a V8 string slice would keep the whole string in memory.
      message[name] = Buffer.from(text.slice(0, TEXT_CHARACTERS_MAX)).toString()
      return
    }
    if (rule === 'name' || name === 'topic') validateTopicName(text)
    if (name === 'group') validateGroupName(text)
    const details = { limit: name, size: text.length, max: TEXT_CHARACTERS_MAX }
    const problem = `${name}: ${text.length} is above the limit of ${TEXT_CHARACTERS_MAX} characters`
    throw new MillraceError('INVALID_ARGUMENT', problem, { details })
  }
}
