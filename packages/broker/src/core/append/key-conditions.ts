/** Conditions on keys, to and from messages. The partition checks them against the record set. */
import { create } from '@bufbuild/protobuf'
import {
  KeyConditionSchema,
  type KeyCondition as WireCondition,
  type Expectation as WireExpectation,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { KeyCondition } from '@millrace/topics'

/** `after` of a key that must have no record. */
export const NO_RECORD = -1

/**
 * The conditions of a request; undefined if it has none. An expectation about a key is a condition on the first record.
 *
 * @throws MillraceError INVALID_ARGUMENT for a request with both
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

/** Details of a refusal that list numbers, an item for each condition that does not hold. */
const LISTS = ['records', 'offsets', 'partitions', 'partlyKnown'] as const
/** Of these lists together. Longer details would be cut on their way to the client, in the middle of a number. */
const LIST_CHARS_MAX = 3_840

/** A refusal that names only as many conditions as fit into an error. The client learns of others when it sends the rest again. */
export function withShortLists(error: unknown): unknown {
  if (!(error instanceof MillraceError) || error.code !== 'EXPECTATION_FAILED') return error
  const { code, message, details } = error
  const lists = LISTS.filter(name => name in details).map(name => ({ name, text: String(details[name]) }))
  if (lists.reduce((sum, { text }) => sum + text.length, 0) <= LIST_CHARS_MAX) return error
  // No more items than characters can fit.
  const items = lists.map(({ text }) => text.split(',', LIST_CHARS_MAX))
  const charsAt = (at: number): number => items.reduce((sum, list) => sum + (list[at]?.length ?? 0) + 1, 0)
  let count = 0
  for (let chars = charsAt(0); chars <= LIST_CHARS_MAX; chars += charsAt(count)) count++
  const short = Object.fromEntries(lists.map(({ name }, i) => [name, items[i]!.slice(0, count).join()]))
  return new MillraceError(code, message, { details: { ...details, ...short } })
}
