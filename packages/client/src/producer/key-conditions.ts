/** Extracts a batch's key conditions, and maps a rejection to per-record errors. Pure. */

import { MillraceError } from '@millrace/record'
import type { TopicView } from '../cluster/topic-view.ts'
import type { Answer, Failure } from '../lane/answer.ts'
import { failureError } from '../links/append-failure.ts'
import type { BatchCondition } from '../links/append-link.ts'
import type { KeyCondition, Route } from './route.ts'

/**
 * Collects a batch's key conditions.
 * @param routes each record's routing options; either all have a condition or none has
 */
export function conditionsOf(routes: readonly Route[]): readonly BatchCondition[] {
  const conditions: BatchCondition[] = []
  for (let record = 0; routes[record]?.condition !== undefined; ) {
    const { count, after, timeline, timestamp } = routes[record]!.condition!
    conditions.push({ record, count, after, timeline, timestamp })
    record += count
  }
  return conditions
}

/** @throws TOPIC_REPLACED if the condition refers to a record of a deleted topic with the same name */
export function checkTopicOf({ topicId }: KeyCondition, { name: topic, id }: TopicView): void {
  if (topicId === 0 || topicId >= id) return
  const message = `expect: after is a record of a topic ${topic} that was deleted`
  throw new MillraceError('TOPIC_REPLACED', message, { details: { topic, topicId } })
}

/** Annotates a failed response with whether the leader rejected all key conditions of the batch or only some. */
export function withRefused(answer: Answer, routes: readonly Route[]): Answer {
  if (answer.ok || answer.code !== 'EXPECTATION_FAILED') return answer
  const named = new Set(numbers(answer, 'records'))
  const conditions = conditionsOf(routes)
  const { length } = conditions.filter(({ record }) => named.has(record))
  return length === 0 ? answer : { ...answer, refuses: length === conditions.length ? 'all' : 'some' }
}

/**
 * If the leader could not check some key conditions because another partition is unavailable, fails only the records
 * with those conditions instead of the whole batch.
 */
export function withUnchecked(failure: Failure, routes: readonly Route[], where: string): Failure {
  const named = failure.code === 'LEADER_STARTING' ? numbers(failure, 'records') : []
  if (named.length === 0) return failure
  const error = failureError({ ...failure, details: {} }, `append to ${where}: `)
  const errors = conditionsOf(routes).flatMap(({ record, count }) =>
    new Array<MillraceError | undefined>(count).fill(named.includes(record) ? error : undefined),
  )
  return { ...failure, errors, refuses: errors.includes(undefined) ? 'some' : 'all' }
}

/**
 * @param where the partition in error messages, e.g. `orders/2`
 * @returns each record's error, or undefined for records that were not rejected
 */
export function refusalsOf(
  failure: Failure,
  routes: readonly Route[],
  where: string,
): readonly (MillraceError | undefined)[] {
  const offsets = numbers(failure, 'offsets')
  const partitions = numbers(failure, 'partitions')
  const refused = new Map(numbers(failure, 'records').map((record, i) => [record, i]))
  const partlyKnown = new Set(numbers(failure, 'partlyKnown'))
  return conditionsOf(routes).flatMap(({ record, count, after }) => {
    const at = refused.get(record) ?? -1
    const partition = partitions[at]
    const more = {
      ...(partlyKnown.has(record) && { partlyKnown: true as const }),
      ...(partition !== undefined && { partition }),
    }
    const error = at < 0 ? undefined : expectationError(where, after, offsets[at], more)
    return new Array<MillraceError | undefined>(count).fill(error)
  })
}

/**
 * @param actual offset of the key's conflicting record, or −1 if the record at `after` is lost
 * @param more `partition` is the conflicting record's partition, if it differs from the append's
 */
export function expectationError(
  where: string,
  after: KeyCondition['after'],
  actual: number | undefined,
  more: { readonly partlyKnown?: true; readonly partition?: number },
): MillraceError {
  const expected = after < 0 ? 'none' : after
  if (actual === -1) {
    const message = `append to ${where}: the record at offset ${after} does not exist, or a restore or the deletion of its topic has lost it; read the key again`
    return new MillraceError('EXPECTATION_FAILED', message, { details: { expected } })
  }
  const why = more.partlyKnown
    ? 'only some of the record ids are already stored: the call is neither new nor a retry'
    : `the key has a record at offset ${actual}${more.partition === undefined ? '' : ` of partition ${more.partition}`}, but none was expected${after < 0 || more.partition !== undefined ? '' : ` after ${after}`}`
  return new MillraceError('EXPECTATION_FAILED', `append to ${where}: ${why}`, {
    details: { expected, ...(actual !== undefined && { actual }), ...more },
  })
}

/** Parses an error detail that holds comma-separated numbers. */
export function numbers({ details }: Failure, name: string): readonly number[] {
  const text = String(details?.[name] ?? '')
  return text === '' ? [] : text.split(',').map(Number)
}
