/** Converts append results to and from protobuf messages. */
import { create } from '@bufbuild/protobuf'
import {
  type Appended as AppendedMessage,
  AppendedSchema,
  type KnownRecord as KnownMessage,
  KnownRecordSchema,
} from '@millrace/proto'
import type { Appended, KnownRecord } from '@millrace/topics'

export function appendedMessage(
  partition: number,
  { baseOffset, count, timestamp, duplicate, known = [], dueTimes = [] }: Appended,
): AppendedMessage {
  return create(AppendedSchema, {
    partition,
    baseOffset: BigInt(baseOffset),
    count,
    timestamp: BigInt(timestamp),
    duplicate,
    known: known.map(knownMessage),
    dueTimes: dueTimes.map(BigInt),
  })
}

export function appendedOf({
  baseOffset,
  count,
  timestamp,
  duplicate,
  known,
  dueTimes,
}: Omit<AppendedMessage, 'partition'>): Appended {
  return {
    baseOffset: Number(baseOffset),
    count,
    timestamp: Number(timestamp),
    duplicate,
    ...(known.length > 0 && { known: known.map(knownOf) }),
    ...(dueTimes.length > 0 && { dueTimes: dueTimes.map(Number) }),
  }
}

export function knownMessage({ record, partition, offset, timestamp }: KnownRecord): KnownMessage {
  const place = { record, offset: BigInt(offset), timestamp: BigInt(timestamp) }
  return create(KnownRecordSchema, partition === undefined ? place : { ...place, partition })
}

export function knownOf({ record, partition, offset, timestamp }: KnownMessage): KnownRecord {
  const place = { record, offset: Number(offset), timestamp: Number(timestamp) }
  return partition === undefined ? place : { ...place, partition }
}
