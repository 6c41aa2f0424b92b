/** Turns the relative offsets and targets of a plan into real ones, by the state in which a call begins. */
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

/** A job that ends sooner is no target while another one runs. */
const LEFT_MS = 400

/** Points a request at the running job that began last, or at its key. */
export function aimed(request: Request, { history, nowMs }: Recorder): Request {
  if (request.op !== 'erase' && request.op !== 'cancelJob' && request.op !== 'append') return request
  const running = history.handlings.filter(({ topic, endedMs }) => topic === request.topic && !Number.isFinite(endedMs))
  const job = running.findLast(({ dueMs, record }) => record.key !== null && dueMs > nowMs + LEFT_MS) ?? running.at(-1)
  if (job === undefined) return request
  const { key, partition, offset } = job.record
  if (request.op === 'cancelJob') return { ...request, group: job.group, partition, offset }
  if (key === null) return request
  if (request.op === 'erase') return { ...request, key }
  return request.keyOffset === undefined
    ? { ...request, records: request.records.map(record => ({ ...record, key })) }
    : request
}
