/**
 * The room of one read in its caller's share. The size of a batch is known only once it is read, so a read reserves room
 * for the largest one and then gives back what it does not need. A read that waits for records holds nothing.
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

/** Whether frames are sent by reference, copied into messages, or opened. */
export type SentAs = 'stored' | 'copied' | 'decoded'

type Batch = { readonly frames: readonly Frame[] } | { readonly records: readonly KeyRecord[] }

/** In units of `readIdleMs`. Longer than it takes until the stalled calls that have the room are ended. */
const WAIT_PERIODS = 5
/** An opened frame, its records as a message or as text, and those as bytes. */
const DECODED_COPIES = 3
const KEPT_REQUEST_BYTES_MAX = 65_536

export interface ReadRoomOptions {
  readonly held: Allowance
  readonly sentAs: SentAs
  readonly idleMs: number
  /** Ends the waits. */
  readonly signal: AbortSignal
  /** Whether it waits for room indefinitely. Default: no. */
  readonly isPatient?: boolean
}

export class ReadRoom {
  /** When the reader last took something that came from another node. */
  takenAtMs = 0
  readonly #options: ReadRoomOptions
  readonly #reservedBytes: number
  readonly #entering = new Semaphore(1)

  constructor(options: ReadRoomOptions) {
    this.#options = options
    this.#reservedBytes = (options.sentAs === 'stored' ? 1 : 2) * LIMITS.recordSetBytesMax
  }

  /** What a batch takes until it is sent. Frames are opened one at a time. */
  bytesOf(batch: Batch): number {
    if ('records' in batch) return DECODED_COPIES * batch.records.reduce((sum, { data }) => sum + decodedBytes(data), 0)
    const { frames } = batch
    const { sentAs } = this.#options
    const stored = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    if (sentAs !== 'decoded') return sentAs === 'stored' ? stored : 2 * stored
    return stored + DECODED_COPIES * frames.reduce((largest, frame) => Math.max(largest, unpackedBytes(frame)), 0)
  }

  /** Room for the next batch, if there is some now. */
  reserve(): Hold | undefined {
    return this.hasRoom() ? this.#options.held.count('answer', this.#reservedBytes) : undefined
  }

  /** Room for a batch that is in memory already, if there is some now. */
  hold(batch: Batch): Hold | undefined {
    const { held } = this.#options
    const bytes = this.bytesOf(batch)
    const hasRoom = bytes <= SMALL_BYTES_MAX ? held.hasSpareRoom('answer', bytes) : held.hasRoom('answer', bytes)
    return hasRoom ? held.count('answer', bytes) : undefined
  }

  /**
   * Waits for room for the next batch. Yields signs of life meanwhile, since clients give up a silent node.
   *
   * @returns undefined if the signal has fired
   * @throws MillraceError THROTTLED
   */
  async *wait<T>(signOfLife: () => T): AsyncGenerator<T, Hold | undefined> {
    const waiting = this.#waitToHold()
    const ended = Promise.allSettled([waiting])
    while (!(await within(this.#options.idleMs, ended))) yield signOfLife()
    try {
      return await waiting
    } catch (error) {
      if (error instanceof MillraceError && error.code === 'CANCELLED') return undefined
      throw error
    }
  }

  /** Whether there is room for so many more bytes. Default: for another batch of any size. */
  hasRoom(bytes: number = this.#reservedBytes): boolean {
    return this.#options.held.hasRoom('answer', bytes)
  }

  /**
   * Room for a read from another node, which sends without being asked. Partitions wait one after the other, and for as long
   * as the reader takes the records of others.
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
    const { held, idleMs, signal, isPatient } = this.#options
    return held.waitToHold('answer', this.#reservedBytes, { signal, ...(!isPatient && { ms: WAIT_PERIODS * idleMs }) })
  }
}

/** Counts the request that a stream keeps for as long as it runs, if it is large. */
export function keptRequest(held: Allowance, request: object): Disposable | undefined {
  const bytes = messageBytes(request)
  return bytes > KEPT_REQUEST_BYTES_MAX ? { [Symbol.dispose]: held.count('request', bytes).release } : undefined
}

function unpackedBytes(frame: Frame): number {
  if (frame.header.codec === FrameCodec.none) return frame.bytes.length
  return frame.bytes.length + recordSetIndex(framePayload(frame)).blockLength
}
