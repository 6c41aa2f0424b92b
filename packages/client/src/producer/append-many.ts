/**
 * Implements `appendMany`: encodes the records and passes them to the producer, individually or under one condition.
 */

import { MillraceError, type RecordHeader, type RecordInput } from '@millrace/record'
import { withHeaders } from '../base/tracing.ts'
import { AppendMany } from './append-call.ts'
import {
  type Appended,
  type AppendInput,
  checkRecord,
  encodeInput,
  estimateBytes,
  type RecordCodecs,
} from './append-input.ts'
import { type KeyExpectation, namedPartition, routeOf } from './expectation.ts'
import type { Partitioner } from './route.ts'
import type { TopicProducer } from './topic-producer.ts'

/** Options of `topic.appendMany()`. */
export interface AppendManyOptions {
  /** The partition for records that do not specify one. */
  readonly partition?: number | undefined
  /** Stores the records atomically, and only if this condition holds. They must share one key and fit in one batch. */
  readonly expect?: KeyExpectation | undefined
  /** Stores all records or none, even across partitions. They must fit in one batch. Default false. */
  readonly atomic?: boolean | undefined
  /** Cancels the call. The error's `results` give each record's outcome. */
  readonly signal?: AbortSignal | undefined
}

/** A topic with its codecs, partitioner and producer. */
export interface AppendTarget<T, K> {
  readonly topic: string
  readonly codecs: RecordCodecs<T, K>
  readonly partitioner: Partitioner
  readonly producer: () => TopicProducer
}

/**
 * Appends records independently. An invalid record fails together with all later ones; earlier ones are appended.
 * @param headers added to each record
 */
export function appendEach<T, K>(
  target: AppendTarget<T, K>,
  inputs: readonly AppendInput<T, K>[],
  { partition: samePartition, signal }: AppendManyOptions,
  headers: readonly RecordHeader[],
): Promise<Appended[]> {
  const call = new AppendMany(inputs.length)
  const records: RecordInput[] = []
  let refusal: unknown
  try {
    for (const input of inputs) records.push(encodeOne(input, target.codecs, headers))
  } catch (error) {
    refusal = error
  }
  let index = 0
  let producer: TopicProducer | undefined
  try {
    producer = producerWithCapacity(target, records)
    const nowMs = producer.nowMs()
    let route = routeOf(target, {})
    for (; index < records.length; index++) {
      const { expect } = inputs[index]!
      const partition = namedPartition(inputs[index]!) ?? samePartition
      if (partition !== route.partition || expect !== route.expect) {
        route = routeOf(target, { partition, expect }, expect && [records[index]!])
        if (route.condition !== undefined) throw misplacedCondition()
      }
      producer.append(records[index]!, call, index, route, nowMs)
    }
  } catch (error) {
    refusal = error
  }
  if (index < inputs.length) call.refuseFrom(index, refusal)
  // Without a producer, all records are refused and nothing is left to cancel.
  if (signal !== undefined) call.watch(signal, waiter => producer!.drop(waiter))
  return call.promise
}

/**
 * Appends records atomically under `options.expect`. Throws synchronously only if `inputs` is empty and the call is
 * invalid.
 */
export function appendTogether<T, K>(
  target: AppendTarget<T, K>,
  inputs: readonly AppendInput<T, K>[],
  { partition: samePartition, expect, signal }: AppendManyOptions,
  headers: readonly RecordHeader[],
): Promise<Appended[]> {
  const call = new AppendMany(inputs.length)
  try {
    const records = Array.from(inputs, input => encodeOne(input, target.codecs, headers))
    if (inputs.some(input => input.expect !== undefined)) throw misplacedCondition()
    const [partition, ...others] = new Set(inputs.map(input => namedPartition(input) ?? samePartition))
    const route = routeOf(target, { partition, expect }, records)
    if (route.condition === undefined || others.length > 0) {
      const message = 'expect: appendMany() takes { after } or { keyOffset }, for records of one partition'
      throw new MillraceError('INVALID_ARGUMENT', message)
    }
    const producer = producerWithCapacity(target, records)
    if (records.length > 0) producer.appendCall(records, call, route)
    if (signal !== undefined) call.watch(signal, waiter => producer.drop(waiter))
  } catch (error) {
    if (inputs.length === 0) throw error
    call.refuseFrom(0, error)
  }
  return call.promise
}

export function encodeOne<T, K>(
  input: AppendInput<T, K>,
  codecs: RecordCodecs<T, K>,
  headers: readonly RecordHeader[],
): RecordInput {
  if (input?.signal !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'signal: appendMany() takes one for all records, in its options')
  checkRecord('a record of appendMany()', input)
  return withHeaders(encodeInput(input, codecs), headers)
}

/**
 * Returns the producer after checking that the records fit in the append buffer.
 * @throws BUFFER_FULL, SHUTTING_DOWN
 */
function producerWithCapacity<T, K>(target: AppendTarget<T, K>, records: readonly RecordInput[]): TopicProducer {
  const producer = target.producer()
  producer.checkBuffer(records.reduce((sum, record) => sum + estimateBytes(record), 0))
  return producer
}

export function misplacedCondition(): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', 'expect: appendMany() takes one for all records, in its options')
}
