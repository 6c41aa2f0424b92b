/** Divides the buffer of a read stream (`limits.readBufferBytesMax`) into batches, also between several partitions. */
import { Semaphore } from '@millrace/record'
import type { LimitsConfig } from '../../base/config/node-config.ts'

/** Half of the buffer: one batch is being sent while the next one is read from the log. */
export function batchBytesMax({ readBufferBytesMax }: LimitsConfig): number {
  return Math.ceil(readBufferBytesMax / 2)
}

/** For calls that connect-es serves. It holds three more copies of a batch while it sends them. */
export function copiedBatchBytesMax({ readBufferBytesMax }: LimitsConfig): number {
  return Math.ceil(readBufferBytesMax / 4)
}

/** The smallest batch: many partitions take turns instead of sharing the buffer in tiny pieces. */
const BATCH_BYTES_MIN = 65_536

/** Part of `ReadOptions`, shared by all partitions of the read. */
export interface SharedBuffer {
  readonly batchBytesMax: number
  /** Bounds how many partitions hold records at a time. Those that wait for new records hold nothing. */
  readonly turns: Semaphore
}

/** @param bufferBytesMax size of the batches of all partitions together */
export function shareBuffer(bufferBytesMax: number, partitions: number): SharedBuffer {
  const batchBytesMax = Math.max(BATCH_BYTES_MIN, Math.floor(bufferBytesMax / partitions))
  return { batchBytesMax, turns: new Semaphore(Math.max(1, Math.floor(bufferBytesMax / batchBytesMax))) }
}
