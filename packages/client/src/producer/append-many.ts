/** One call of `appendMany`: encodes its records and hands them to the producer, one by one or all under one condition. */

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

export interface AppendManyOptions {
  /** Partition of all records that name none. */
  readonly partition?: number | undefined
  /** Stores all records or none, if this holds. They must have one key, and fit into one batch. */
  readonly expect?: KeyExpectation | undefined
  /** Stores all records or none, in whichever partitions they belong. They must fit into one batch. Default false. */
  readonly atomic?: boolean | undefined
  /** Gives up: the `results` of the error say which records are stored, not stored, or unknown. */
  readonly signal?: AbortSignal | undefined
}

/** Where records go, and how they are written. */
export interface AppendTarget<T, K> {
  readonly topic: string
  readonly codecs: RecordCodecs<T, K>
  readonly partitioner: Partitioner
  readonly producer: () => TopicProducer
}

/** A record that is refused at once ends the call; those before it are appended. @param headers for each record */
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
  try {
    const producer = producerWithRoom(target, records)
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
  if (signal !== undefined) call.watch(signal, waiter => target.producer().drop(waiter))
  return call.promise
}

/** All records or none, under the condition of the options. @throws what refuses a call that has no records */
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
    const producer = producerWithRoom(target, records)
    if (records.length > 0) producer.appendCall(records, call, route)
    if (signal !== undefined) call.watch(signal, waiter => producer.drop(waiter))
  } catch (error) {
    if (inputs.length === 0) throw error
    call.refuseFrom(0, error)
  }
  return call.promise
}

/** @throws INVALID_ARGUMENT */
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

/** @throws BUFFER_FULL, SHUTTING_DOWN */
function producerWithRoom<T, K>(target: AppendTarget<T, K>, records: readonly RecordInput[]): TopicProducer {
  const producer = target.producer()
  producer.checkBuffer(records.reduce((sum, record) => sum + estimateBytes(record), 0))
  return producer
}

export function misplacedCondition(): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', 'expect: appendMany() takes one for all records, in its options')
}
