/** Divides the buffer of a read stream (`limits.readBufferBytesMax`) into batches, also between several partitions. */
import { Semaphore } from '@millrace/record'
import type { LimitsConfig } from '../../base/config/node-config.ts'

/** Batch size limit: half the read buffer, because one batch is sent while the next is read from the log. */
export function batchBytesMax({ readBufferBytesMax }: LimitsConfig): number {
  return Math.ceil(readBufferBytesMax / 2)
}

/** Batch size limit for calls served by connect-es, which holds three more copies of a batch while sending it. */
export function copiedBatchBytesMax({ readBufferBytesMax }: LimitsConfig): number {
  return Math.ceil(readBufferBytesMax / 4)
}

/**
 * Minimum batch size of a multi-partition read. If a partition's share of the read buffer would be smaller, the
 * partitions take turns instead.
 */
const BATCH_BYTES_MIN = 65_536

/** The read options that all partitions of a multi-partition read share. */
export interface SharedBuffer {
  readonly batchBytesMax: number
  /** Bounds how many partitions hold a batch at a time. A partition waiting for new records holds no permit. */
  readonly turns: Semaphore
}

/** @param bufferBytesMax size of the batches of all partitions together */
export function shareBuffer(bufferBytesMax: number, partitions: number): SharedBuffer {
  const batchBytesMax = Math.max(BATCH_BYTES_MIN, Math.floor(bufferBytesMax / partitions))
  return { batchBytesMax, turns: new Semaphore(Math.max(1, Math.floor(bufferBytesMax / batchBytesMax))) }
}
