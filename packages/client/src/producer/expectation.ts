/** The `expect` option of appends, and its conversion to a target partition and condition. */
import { isInRange, MillraceError, type RecordInput, splitTopicId, timelinesIn } from '@millrace/record'
import { keyText } from '../base/key-text.ts'
import type { KeyCondition, Partitioner, Route } from './route.ts'

/** A record's position. A received record and the result of `append` both fit this type. */
export interface RecordPlace {
  readonly partition: number
  readonly offset: number
}

/** A condition on the key of a record. The topic needs `keys`. */
export type KeyExpectation =
  /**
   * Holds if this record, delivery or append result is still the key's newest; the new record goes to the same
   * partition. With `undefined`, holds if no partition has a record of the key.
   */
  | { readonly after: RecordPlace | { readonly record: RecordPlace } | undefined }
  /**
   * Holds if the key's partition has no record of the key after this offset, or none at all with `'none'`. Fails if the
   * key exists only in another partition.
   */
  | { readonly keyOffset: number | 'none' }

/** A condition for an append. If it does not hold, the append rejects with EXPECTATION_FAILED. */
export type Expectation =
  | KeyExpectation
  /** Holds if this is the partition's next offset. */
  | { readonly partitionOffset: number }

/** The additional properties that a received record has when it is passed as `expect.after`. */
interface ReceivedPosition extends RecordPlace {
  readonly topic?: unknown
  readonly keyBytes?: Uint8Array | null
  readonly position?: unknown
  readonly timestamp?: unknown
}

/**
 * Derives an append's target partition and condition from its options.
 * @param records the records that the condition covers, if there is one
 * @throws INVALID_ARGUMENT for an invalid condition, which must be rejected before it joins a batch
 */
export function routeOf(
  { topic, partitioner }: { readonly topic: string; readonly partitioner: Partitioner },
  input: { readonly partition?: number | undefined; readonly expect?: Expectation | undefined },
  records?: readonly RecordInput[],
): Route {
  const { expect } = input
  const route: Route = { partition: namedPartition(input), expect: undefined, partitioner }
  return expect === undefined ? route : expectedRoute(topic, records ?? [], route, expect)
}

/**
 * The partition that the caller chose explicitly. A received record with a key is routed by its key, not by its old
 * partition.
 */
export function namedPartition(input: {
  readonly partition?: number | undefined
  readonly keyBytes?: unknown
}): number | undefined {
  return input.keyBytes == null || Object.hasOwn(input, 'partition') ? input.partition : undefined
}

function expectedRoute(topic: string, records: readonly RecordInput[], route: Route, expect: Expectation): Route {
  const given: [string, unknown][] = Object.entries(expect ?? {})
  const [name, value] = given.length === 1 ? given[0]! : []
  if (name === 'partitionOffset' && isInRange('offset', value)) return { ...route, expect: { partitionOffset: value } }
  const after = value === 'none' ? -1 : isInRange('offset', value) ? value : undefined
  if (name !== 'after' && (name !== 'keyOffset' || after === undefined)) {
    const shown = JSON.stringify(expect, (_, part: unknown) => (typeof part === 'bigint' ? `${part}n` : part))
    throw invalid(`${shown} is neither { after: record } nor { keyOffset: n | 'none' } nor { partitionOffset: n }`)
  }
  const condition: KeyCondition = {
    key: commonKey(records),
    count: records.length,
    after: after ?? -1,
    isEverywhere: name === 'after' && value === undefined,
    topicId: 0,
  }
  return name === 'keyOffset' || value === undefined
    ? { ...route, condition }
    : routeAfter(topic, value, route, condition)
}

function commonKey(records: readonly RecordInput[]): string {
  const keys = new Set(records.map(({ key }) => (key == null ? undefined : keyText(key))))
  if (keys.has(undefined)) throw invalid('records under this condition must have a key')
  if (keys.size > 1) throw invalid('records under this condition must have the same key')
  return [...keys][0] ?? ''
}

function routeAfter(topic: string, given: unknown, route: Route, condition: KeyCondition): Route {
  const last: ReceivedPosition = Object(Object(given).record ?? given)
  const { partition, offset, keyBytes, position } = last
  if (!isInRange('partition', partition) || !isInRange('offset', offset)) {
    throw invalid('after takes a record, a delivery, the result of an append, or undefined; an offset is keyOffset')
  }
  if (last.topic !== undefined && last.topic !== topic) {
    throw invalid(`after is a record of ${String(last.topic)}, not of ${topic}`)
  }
  if (keyBytes !== undefined && condition.count > 0 && (keyBytes === null || keyText(keyBytes) !== condition.key)) {
    throw invalid('after is a record of another key')
  }
  if (route.partition !== undefined && route.partition !== partition) {
    throw invalid(`after is a record of partition ${partition}, not of ${route.partition}`)
  }
  const topicId = typeof position === 'string' ? splitTopicId(position).topicId : 0
  if (!Number.isSafeInteger(topicId)) throw invalid('after has a position that is not that of a record')
  const timeline = typeof position === 'string' ? timelineIn(position, partition) : undefined
  // An append result carries no topic id or timeline, so its timestamp identifies the record instead.
  const timestamp = position === undefined && isInRange('time', last.timestamp) ? last.timestamp : undefined
  return { ...route, partition, condition: { ...condition, after: offset, topicId, timeline, timestamp } }
}

/** Extracts one partition's timeline from a position token. */
function timelineIn(position: string, partition: number): number | undefined {
  const at = splitTopicId(position)
    .position.split(',')
    .findIndex(item => item.startsWith(`${partition}:`))
  return timelinesIn(position)[at]
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `expect: ${message}`)
}
