/** What a caller expects of the log, and how it becomes the route of its records. */
import { isInRange, MillraceError, type RecordInput, splitTopicId, timelinesIn } from '@millrace/record'
import { keyText } from '../base/key-text.ts'
import type { KeyCondition, Partitioner, Route } from './route.ts'

/** Where a record lies: a record that was read, or the result of its append. */
export interface RecordPlace {
  readonly partition: number
  readonly offset: number
}

/** A condition on the key of a record. The topic needs `keys`. */
export type KeyExpectation =
  /**
   * This record, delivery or result of an append is still the newest of the key; the new record goes to its partition.
   * `undefined`: no partition has a record of the key.
   */
  | { readonly after: RecordPlace | { readonly record: RecordPlace } | undefined }
  /** The key's own partition has no record of it behind this offset; `'none'`: none at all. Fails if only another partition has the key. */
  | { readonly keyOffset: number | 'none' }

/** A condition on the log: the append is refused with EXPECTATION_FAILED where it does not hold. */
export type Expectation =
  | KeyExpectation
  /** The partition's next offset. */
  | { readonly partitionOffset: number }

/** What a record that was read has beside its place. */
interface ReadPlace extends RecordPlace {
  readonly topic?: unknown
  readonly keyBytes?: Uint8Array | null
  readonly position?: unknown
  readonly timestamp?: unknown
}

/**
 * @param records all that stand under the condition, where there is one
 * @throws INVALID_ARGUMENT: what cannot be written on the wire has to be refused before it is part of a batch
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

/** The partition that the caller has chosen. That of a record which was read only says where it was, so its key decides. */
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
  return name === 'keyOffset' || value === undefined ? { ...route, condition } : behind(topic, value, route, condition)
}

function commonKey(records: readonly RecordInput[]): string {
  const keys = new Set(records.map(({ key }) => (key == null ? undefined : keyText(key))))
  if (keys.has(undefined)) throw invalid('records under this condition must have a key')
  if (keys.size > 1) throw invalid('records under this condition must have the same key')
  return [...keys][0] ?? ''
}

function behind(topic: string, given: unknown, route: Route, condition: KeyCondition): Route {
  const last: ReadPlace = Object(Object(given).record ?? given)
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
  const timeline = typeof position === 'string' ? timelineIn(position, partition) : undefined
  // The result of an append names neither its topic nor its timeline.
  const timestamp = position === undefined && isInRange('time', last.timestamp) ? last.timestamp : undefined
  return { ...route, partition, condition: { ...condition, after: offset, topicId, timeline, timestamp } }
}

/** The position of a record may name other partitions too. */
function timelineIn(position: string, partition: number): number | undefined {
  const at = splitTopicId(position)
    .position.split(',')
    .findIndex(item => item.startsWith(`${partition}:`))
  return timelinesIn(position)[at]
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `expect: ${message}`)
}
