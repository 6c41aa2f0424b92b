/** A record that is encoded for its topic, to be appended together with others. */
import { checkOptions, checkRecordParts, MillraceError, type RecordHeader, type RecordInput } from '@millrace/record'
import { type Tracing, withHeaders } from '../../base/tracing.ts'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import {
  type AppendInput,
  chosen,
  encodeInput,
  estimateBytes,
  passedMembers,
  refuseScheduling,
} from '../../producer/append-input.ts'
import type { AppendTarget } from '../../producer/append-many.ts'
import { routeOf } from '../../producer/expectation.ts'
import type { Route } from '../../producer/route.ts'
import { owned } from '../../producer/unrouted-records.ts'
import {
  checkFlowId,
  LAST_RECORD_MEMBERS,
  type LastRecordInput,
  type WireFlowCondition,
  wireConditions,
} from './flow.ts'

/** The input of `topic.record()`. `expect` is allowed only for records passed to `client.appendAll()`. */
export type OutgoingInput<T, K = string> = Omit<AppendInput<T, K>, 'id' | 'signal'>

/** An encoded record with its topic and routing options. It shares no bytes with the caller. */
export interface RoutedRecord {
  readonly topic: string
  readonly record: RecordInput
  readonly route: Route
  /** Set for the last record of a flow. */
  readonly flow?: { readonly id: string; readonly after: WireFlowCondition[] }
}

const MEMBERS = ['value', 'key', 'headers', 'partition', 'partOf', 'contentType', 'createTime', 'expect'] as const

/** An encoded record for `delivery.ack({ append })` or `client.appendAll()`. It can be used more than once. */
export class OutgoingRecord {
  readonly topic: string
  readonly #routed: RoutedRecord
  /** Identifies the client that created the record. */
  readonly #directory: ClusterDirectory

  /** Use `topic.record()`. */
  constructor(routed: RoutedRecord, directory: ClusterDirectory) {
    this.topic = routed.topic
    this.#routed = routed
    this.#directory = directory
  }

  /**
   * Validates and unwraps a list of outgoing records.
   * @param name the list's name in error messages
   * @throws INVALID_ARGUMENT unless every item was created by the client that owns `directory`
   */
  static unwrap(name: string, list: unknown, directory: ClusterDirectory): readonly RoutedRecord[] {
    if (!Array.isArray(list)) throw invalid(`${name}: must be a list such as [orders.record({ key, value })]`)
    return Array.from(list, (item: unknown, at) => {
      if (!(item instanceof OutgoingRecord))
        throw invalid(`${name}[${at}]: must be created with topic.record({ key, value })`)
      if (item.#directory !== directory) throw invalid(`${name}[${at}]: ${item.topic} belongs to another client`)
      return item.#routed
    })
  }
}

/** Options of `delivery.ack()`. */
export interface AckOptions {
  /**
   * The job's results, created with `topic.record()`. They are appended exactly once, if and only if this
   * acknowledgement commits. A record with `after` is the last record of a flow, whose jobs may be among the results.
   */
  readonly append?: readonly OutgoingRecord[] | undefined
}

/**
 * Validates and encodes the input of `topic.record()`.
 * @throws INVALID_ARGUMENT, INVALID_NAME, RECORD_TOO_LARGE
 */
export function routedRecord<T, K>(
  target: AppendTarget<T, K>,
  input: OutgoingInput<T, K> | LastRecordInput<T, K>,
): RoutedRecord {
  if (typeof input !== 'object' || input === null)
    throw invalid(`record() takes an object such as { key, value }, not ${String(input)}`)
  if (isLastRecordInput(input)) return lastRecord(target, input)
  if (chosen(input, 'id') !== undefined)
    throw invalid('record() takes no id: records that are appended together are stored once without one')
  refuseScheduling('record()', input, ', or append a job that calls it')
  checkOptions('record()', input, MEMBERS, passedMembers(input))
  const record = owned(encodeInput(input, target.codecs))
  checkRecordParts(record)
  return { topic: target.topic, record, route: routeOf(target, input, input.expect && [record]) }
}

function isLastRecordInput<T, K>(input: OutgoingInput<T, K> | LastRecordInput<T, K>): input is LastRecordInput<T, K> {
  return Reflect.get(input, 'after') !== undefined
}

function lastRecord<T, K>(target: AppendTarget<T, K>, input: LastRecordInput<T, K>): RoutedRecord {
  checkOptions('record() with after', input, LAST_RECORD_MEMBERS, passedMembers(input))
  const { key, value, headers, contentType } = input
  const partOf = chosen(input, 'partOf')
  const flow = { id: checkFlowId('record()', chosen(input, 'id')), after: wireConditions(input, true) }
  const record = owned(encodeInput({ key, value, headers, contentType, partOf }, target.codecs))
  checkRecordParts(record)
  return { topic: target.topic, record, route: routeOf(target, {}), flow }
}

/** Approximate memory used by the records. */
export function bytesOf(records: readonly RoutedRecord[]): number {
  return records.reduce((sum, { record }) => sum + estimateBytes(record), 0)
}

export function hasCondition({ route }: RoutedRecord): boolean {
  return route.expect !== undefined || route.condition !== undefined
}

/**
 * Starts one sibling span per topic.
 *
 * @param ended ends the spans when it settles; the caller handles its rejection
 * @returns the records with trace headers added
 */
export function traced(
  records: readonly RoutedRecord[],
  tracing: Tracing,
  ended: Promise<unknown>,
): readonly RoutedRecord[] {
  const headersOf = new Map<string, readonly RecordHeader[]>()
  for (const [topic, { length: count }] of Map.groupBy(records, ({ topic }) => topic)) {
    const span = tracing.send({ topic, count }, headers => {
      headersOf.set(topic, headers)
      return ended
    })
    span.catch(() => {})
  }
  return records.map(each => ({ ...each, record: withHeaders(each.record, headersOf.get(each.topic) ?? []) }))
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
