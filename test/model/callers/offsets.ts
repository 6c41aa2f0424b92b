/** Turns the relative offsets of a plan into real ones, by the logs as they are when a call begins. */
import { keyHash, partitionOf } from '@millrace/record'
import type { Back, Operation, Request } from '../base/calls.ts'
import type { Recorder } from '../cluster/recorder.ts'

export function homeOf(key: string, partitions: number): number {
  return partitionOf(keyHash(Buffer.from(key)), partitions)
}

export function requestOf(operation: Operation<Back>, recorder: Recorder): Request {
  if (!('topic' in operation)) return operation
  const { partitions = [] } = recorder.topic(operation.topic) ?? {}
  const offsetIn = (partition: number, { back }: Back): number =>
    Math.max(0, (partitions[partition]?.records.length ?? 0) - back)
  if ('offset' in operation) return { ...operation, offset: offsetIn(operation.partition, operation.offset) }
  if (operation.op === 'read') {
    const { from } = operation
    return { ...operation, from: from && { ...from, offset: offsetIn(from.partition, from.offset) } }
  }
  if (operation.op !== 'append') return operation
  const { keyOffset, partitionOffset, ...plain } = operation
  if (partitionOffset !== undefined) return { ...plain, partitionOffset: offsetIn(plain.partition!, partitionOffset) }
  if (keyOffset === undefined) return plain
  const key = plain.records[0]!.key!
  const partition = plain.partition ?? homeOf(key, Math.max(1, partitions.length))
  const ofKey = partitions[partition]?.records.filter(record => record.key === key)
  return { ...plain, partition, keyOffset: ofKey?.at(-1 - keyOffset.back)?.offset ?? -1 }
}
