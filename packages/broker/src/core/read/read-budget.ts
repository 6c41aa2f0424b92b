/**
 * Charges one read to its caller's memory budget. A batch's size is known only after reading, so the read reserves the
 * maximum and then releases the excess. A read that is waiting for records holds nothing.
 */
import {
  type Frame,
  FrameCodec,
  framePayload,
  LIMITS,
  MillraceError,
  recordSetIndex,
  Semaphore,
} from '@millrace/record'
import type { KeyRecord } from '@millrace/topics'
import { type Allowance, type Hold, SMALL_BYTES_MAX } from '../../access/allowance.ts'
import { messageBytes } from '../../base/support/message-bytes.ts'
import { within } from '../../base/support/timing.ts'
import { decodedBytes } from './record-bytes.ts'

/** Whether frames are sent by reference, copied into messages, or decoded. */
export type SentAs = 'stored' | 'copied' | 'decoded'

type Batch = { readonly frames: readonly Frame[] } | { readonly records: readonly KeyRecord[] }

/**
 * How long a read waits for memory, in multiples of `readIdleMs`. Long enough for stalled calls that hold it to be
 * aborted.
 */
const WAIT_PERIODS = 5
/**
 * Number of copies in memory while decoded records are sent: the decompressed frame, the message or text, and its
 * encoded bytes.
 */
const DECODED_COPIES = 3
const KEPT_REQUEST_BYTES_MAX = 65_536

export interface ReadBudgetOptions {
  readonly held: Allowance
  readonly sentAs: SentAs
  readonly idleMs: number
  /** Cancels waits for memory. */
  readonly signal: AbortSignal
  /** Whether to wait for memory without a timeout. Default: false. */
  readonly waitsIndefinitely?: boolean
}

export class ReadBudget {
  /** When the reader last consumed an event from another node. */
  takenAtMs = 0
  readonly #options: ReadBudgetOptions
  readonly #reservedBytes: number
  readonly #entering = new Semaphore(1)

  constructor(options: ReadBudgetOptions) {
    this.#options = options
    this.#reservedBytes = (options.sentAs === 'stored' ? 1 : 2) * LIMITS.recordSetBytesMax
  }

  /** Estimates the memory that a batch uses until it is sent. Frames are decoded one at a time. */
  bytesOf(batch: Batch): number {
    if ('records' in batch) return DECODED_COPIES * batch.records.reduce((sum, { data }) => sum + decodedBytes(data), 0)
    const { frames } = batch
    const { sentAs } = this.#options
    const stored = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    if (sentAs !== 'decoded') return sentAs === 'stored' ? stored : 2 * stored
    return stored + DECODED_COPIES * frames.reduce((largest, frame) => Math.max(largest, unpackedBytes(frame)), 0)
  }

  /** Reserves memory for the next batch. Returns undefined if the budget is exhausted. */
  reserve(): Hold | undefined {
    return this.hasRoom() ? this.#options.held.count('answer', this.#reservedBytes) : undefined
  }

  /** Charges a batch that is already in memory. Returns undefined if the budget is exhausted. */
  hold(batch: Batch): Hold | undefined {
    const { held } = this.#options
    const bytes = this.bytesOf(batch)
    const hasRoom = bytes <= SMALL_BYTES_MAX ? held.hasSpareRoom('answer', bytes) : held.hasRoom('answer', bytes)
    return hasRoom ? held.count('answer', bytes) : undefined
  }

  /**
   * Waits for memory for the next batch. Yields heartbeats meanwhile, because clients abandon a silent node.
   *
   * @returns undefined if the signal has fired
   * @throws MillraceError THROTTLED
   */
  async *wait<T>(heartbeat: () => T): AsyncGenerator<T, Hold | undefined> {
    const waiting = this.#waitToHold()
    const ended = Promise.allSettled([waiting])
    while (!(await within(this.#options.idleMs, ended))) yield heartbeat()
    try {
      return await waiting
    } catch (error) {
      if (error instanceof MillraceError && error.code === 'CANCELLED') return undefined
      throw error
    }
  }

  /** Whether the memory budget allows `bytes` more; by default, a maximum-size batch. */
  hasRoom(bytes: number = this.#reservedBytes): boolean {
    return this.#options.held.hasRoom('answer', bytes)
  }

  /**
   * Reserves memory before opening a remote read, because the other node pushes batches. Partitions queue for it, and
   * do not time out while the reader is consuming other partitions.
   *
   * @throws MillraceError THROTTLED, CANCELLED
   */
  enter(): Promise<Hold> {
    return this.#entering.run(async () => {
      for (;;) {
        const { takenAtMs } = this
        try {
          return await this.#waitToHold()
        } catch (error) {
          const isThrottled = error instanceof MillraceError && error.code === 'THROTTLED'
          if (!isThrottled || this.takenAtMs === takenAtMs) throw error
        }
      }
    })
  }

  #waitToHold(): Promise<Hold> {
    const { held, idleMs, signal, waitsIndefinitely } = this.#options
    return held.waitToHold('answer', this.#reservedBytes, {
      signal,
      ...(!waitsIndefinitely && { ms: WAIT_PERIODS * idleMs }),
    })
  }
}

/** Charges a large request to the caller's memory budget for the lifetime of its stream. */
export function keptRequest(held: Allowance, request: object): Disposable | undefined {
  const bytes = messageBytes(request)
  return bytes > KEPT_REQUEST_BYTES_MAX ? { [Symbol.dispose]: held.count('request', bytes).release } : undefined
}

function unpackedBytes(frame: Frame): number {
  if (frame.header.codec === FrameCodec.none) return frame.bytes.length
  return frame.bytes.length + recordSetIndex(framePayload(frame)).blockLength
}
