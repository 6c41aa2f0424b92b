/** Converts key conditions to and from protobuf. The partition checks them against the record set. */
import { create } from '@bufbuild/protobuf'
import {
  KeyConditionSchema,
  type KeyCondition as WireCondition,
  type Expectation as WireExpectation,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { KeyCondition } from '@millrace/topics'

/** The `after` offset with which a conditional append requires that its key has no record at all. */
export const NO_RECORD = -1

/**
 * Extracts a request's key conditions, if any. A key condition in the `expect` field applies to the first record.
 *
 * @throws MillraceError INVALID_ARGUMENT if both `expect` and `key_conditions` have one
 */
export function conditionsOf(
  wire: readonly WireCondition[] | undefined,
  expect: WireExpectation | undefined,
): readonly KeyCondition[] | undefined {
  const after = expectedAfter(expect)
  if (wire === undefined || wire.length === 0) return after === undefined ? undefined : [{ record: 0, count: 1, after }]
  if (after === undefined) return wire.map(conditionOf)
  throw new MillraceError('INVALID_ARGUMENT', 'expect and key_conditions: both are about keys; use key_conditions')
}

function expectedAfter(expect: WireExpectation | undefined): number | undefined {
  const condition = expect?.condition
  if (condition?.case === 'keyOffset') return Number(condition.value)
  return condition?.case === 'keyAbsent' ? NO_RECORD : undefined
}

function conditionOf({ record, count, after, timeline, timestamp }: WireCondition): KeyCondition {
  return {
    record,
    count: Math.max(1, count),
    after: after === undefined ? NO_RECORD : Number(after),
    timeline,
    ...(timestamp !== undefined && { timestamp: Number(timestamp) }),
  }
}

export function conditionMessage({ record, count, after, timeline, timestamp }: KeyCondition): WireCondition {
  return create(KeyConditionSchema, {
    record,
    count,
    ...(after !== NO_RECORD && { after: BigInt(after) }),
    ...(timeline !== undefined && { timeline }),
    ...(timestamp !== undefined && { timestamp: BigInt(timestamp) }),
  })
}

/** Details of EXPECTATION_FAILED that are comma-separated lists, with one item per failed condition. */
const LISTS = ['records', 'offsets', 'partitions', 'partlyKnown'] as const
/** Maximum total length of the lists in an error's details. Longer details would be truncated mid-number when sent. */
const LIST_CHARS_MAX = 3_840

/**
 * Limits EXPECTATION_FAILED to as many failed conditions as fit in an error. The client learns of the others when it
 * resends the remaining records.
 */
export function withShortLists(error: unknown): unknown {
  if (!(error instanceof MillraceError) || error.code !== 'EXPECTATION_FAILED') return error
  const { code, message, details } = error
  const lists = LISTS.filter(name => name in details).map(name => ({ name, text: String(details[name]) }))
  if (lists.reduce((sum, { text }) => sum + text.length, 0) <= LIST_CHARS_MAX) return error
  // Each element of a comma-separated list takes at least one character, so the character limit also bounds the
  // elements worth splitting off.
  const items = lists.map(({ text }) => text.split(',', LIST_CHARS_MAX))
  const charsAt = (at: number): number => items.reduce((sum, list) => sum + (list[at]?.length ?? 0) + 1, 0)
  let count = 0
  for (let chars = charsAt(0); chars <= LIST_CHARS_MAX; chars += charsAt(count)) count++
  const short = Object.fromEntries(lists.map(({ name }, i) => [name, items[i]!.slice(0, count).join()]))
  return new MillraceError(code, message, { details: { ...details, ...short } })
}
