/** Converts frames into the batches of one Fetch response, with bounded work. */
import { type Frame, FrameCodec } from '@millrace/record'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import type { KafkaCall } from '../kafka-call.ts'
import { kafkaBatchesOf, type SentBatch } from '../record-conversion.ts'
import type { WorkMeter } from '../work-meter.ts'
import { sentCompression } from './compressed-frames.ts'

/**
 * Limit on the uncompressed size of a response's compressed batches. One compressed megabyte could otherwise cost a
 * minute of work.
 */
const UNPACKED_BYTES_MAX = 16 * 1_048_576

export class AnswerBatches {
  readonly #call: KafkaCall
  readonly #work: WorkMeter
  #unpackedBytes = 0

  constructor(call: KafkaCall, work: WorkMeter) {
    this.#call = call
    this.#work = work
  }

  get isFull(): boolean {
    return this.#unpackedBytes >= UNPACKED_BYTES_MAX
  }

  /**
   * Offers the frames' records from an offset, one Kafka batch at a time.
   *
   * @param take returns false if the batch does not fit in the response
   * @returns whether all batches were accepted
   * @throws MillraceError CORRUPT_BATCH
   */
  async offer(frames: readonly Frame[], from: number, take: (batch: SentBatch) => boolean): Promise<boolean> {
    const work = this.#work
    for (const frame of frames) {
      if (this.isFull) return false
      // A frame is decoded whole even for one record, and a compressed one may expand greatly, so always yield before
      // those.
      const turn = frame.header.codec === FrameCodec.none ? work.spend(frame.bytes.length) : yieldIfDue()
      if (turn !== undefined) await turn
      const compression = sentCompression(frame, this.#call.version)
      const isPlain = compression === 'none'
      const batches = isPlain
        ? kafkaBatchesOf(frame, from)
        : await this.#call.node.compressedFrames.batchesOf(frame, compression)
      for (const batch of batches) {
        if (batch.nextOffset <= from) continue
        if (!take(batch)) return false
        if (!isPlain) this.#unpackedBytes += batch.costBytes
        const pause = work.spend(batch.costBytes)
        if (pause !== undefined) await pause
      }
    }
    return true
  }
}
