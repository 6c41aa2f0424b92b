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

function conditionOf({ record, count, after }: WireCondition): KeyCondition {
  return { record, count: Math.max(1, count), after: after === undefined ? NO_RECORD : Number(after) }
}

export function conditionMessage({ record, count, after }: KeyCondition): WireCondition {
  return create(KeyConditionSchema, { record, count, ...(after !== NO_RECORD && { after: BigInt(after) }) })
}
