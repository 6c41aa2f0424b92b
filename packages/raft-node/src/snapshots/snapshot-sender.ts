/**
 * Sends one snapshot to one replica. A broken call is retried from where it stopped, until the receiver has everything.
 * The snapshot stays open, and so readable, until then.
 *
 * At most one window of chunks is unacknowledged. A leader's transfer is aborted when its leadership ends.
 */
import type { SnapshotReader } from '@millrace/log-store'
import { crc32 } from '@millrace/record'
import type { Clock } from '../base/clock.ts'
import type { RateLimit } from '../base/rate-limit.ts'
import type { SnapshotAnswer, SnapshotCall, SnapshotCallEvents, SnapshotOffer } from '../peers/snapshot-calls.ts'

/** Maximum unacknowledged snapshot chunks. */
const WINDOW_CHUNKS = 4
/** Consecutive calls without progress before a snapshot transfer fails. The core then requests it again. */
const CALLS_WITHOUT_PROGRESS_MAX = 6
const RETRY_MS_MIN = 50
const RETRY_MS_MAX = 1_000
/** A snapshot call counts as broken after this long without a response. The final response waits for an fsync. */
const SILENCE_MS_MAX = 30_000

export interface SnapshotSenderOptions {
  readonly offer: SnapshotOffer
  readonly reader: Pick<SnapshotReader, 'read'>
  readonly chunkBytes: number
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly rate: RateLimit
  call(events: SnapshotCallEvents): SnapshotCall
  sent(bytes: number): void
}

export type TransferEnd = { readonly status: 'finished' } | { readonly status: 'failed'; readonly reason: string }

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions
  readonly #resolve: (end: TransferEnd) => void
  /** Resolves with the transfer's outcome. Never rejects. */
  readonly ended: Promise<TransferEnd>
  #hasEnded = false
  #call: SnapshotCall | undefined
  /** Number of the current call attempt. Events from older ones are ignored. */
  #attempt = 0
  #callsWithoutProgress = 0
  /** Snapshot bytes that the receiver has acknowledged in the current call, and the maximum over all calls. */
  #received = 0
  #receivedMax = 0
  /** Byte offset of the next snapshot chunk to read. */
  #next = 0
  #started = false
  #reading = false
  #lastSent = false
  #timer: { cancel(): void } | undefined
  #granted: { cancel(): void } | undefined

  constructor(options: SnapshotSenderOptions) {
    this.#options = options
    let resolve: (end: TransferEnd) => void = () => undefined
    this.ended = new Promise<TransferEnd>(done => {
      resolve = done
    })
    this.#resolve = resolve
    this.#connect()
  }

  /** Bytes of the snapshot that the receiver has acknowledged. */
  get bytesReceived(): number {
    return this.#receivedMax
  }

  abort(reason: string): void {
    this.#end({ status: 'failed', reason })
  }

  #connect(): void {
    this.#attempt += 1
    this.#started = false
    this.#lastSent = false
    const attempt = this.#attempt
    const current = (): boolean => attempt === this.#attempt && !this.#hasEnded
    this.#watch()
    this.#call = this.#options.call({
      answered: answer => current() && this.#answered(answer),
      ended: reason => current() && this.#broken(reason),
    })
  }

  #answered(answer: SnapshotAnswer): void {
    const { refused, done, received } = answer
    if (refused !== undefined) {
      this.#end({ status: 'failed', reason: `refused: ${refused}` })
      return
    }
    if (done) {
      this.#end({ status: 'finished' })
      return
    }
    if (received > this.#options.offer.info.contentBytes || (this.#started && received > this.#next)) {
      this.#end({ status: 'failed', reason: `the receiver claims ${received} bytes` })
      return
    }
    if (!this.#started) this.#next = received
    this.#started = true
    this.#received = received
    if (received > this.#receivedMax) {
      this.#receivedMax = received
      this.#callsWithoutProgress = 0
    }
    this.#watch()
    this.#pump()
  }

  /** Reads and sends the next chunk unless the window is full. Only one read runs at a time. */
  #pump(): void {
    const { chunkBytes, reader, rate } = this.#options
    const inFlight = Math.ceil((this.#next - this.#received) / chunkBytes)
    if (this.#reading || this.#lastSent || inFlight >= WINDOW_CHUNKS) return
    this.#reading = true
    const offset = this.#next
    reader.read(offset, chunkBytes).then(
      data => {
        if (this.#hasEnded) return
        this.#granted = rate.after(data.length, () => this.#send(offset, data))
      },
      (error: unknown) => this.abort(`the snapshot cannot be read: ${String(error)}`),
    )
  }

  #send(offset: number, data: Uint8Array): void {
    this.#reading = false
    if (this.#hasEnded || !this.#started) return
    // The call that this chunk was read for may have broken meanwhile, and the next one may begin elsewhere.
    if (offset === this.#next && !this.#lastSent) {
      this.#next += data.length
      this.#lastSent = this.#next === this.#options.offer.info.contentBytes
      this.#options.sent(data.length)
      this.#call?.send({ offset, data, crc: crc32(data), done: this.#lastSent })
    }
    this.#pump()
  }

  #broken(reason: string): void {
    this.#call?.close()
    this.#call = undefined
    this.#started = false
    this.#attempt += 1
    this.#callsWithoutProgress += 1
    if (this.#callsWithoutProgress >= CALLS_WITHOUT_PROGRESS_MAX) {
      this.#end({ status: 'failed', reason })
      return
    }
    const delayMs = Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** (this.#callsWithoutProgress - 1))
    this.#setTimer(delayMs, () => this.#connect())
  }

  #watch(): void {
    this.#setTimer(SILENCE_MS_MAX, () => this.#broken('the receiver does not answer'))
  }

  #setTimer(delayMs: number, run: () => void): void {
    this.#timer?.cancel()
    this.#timer = this.#options.clock.setTimer(delayMs, run)
  }

  #end(end: TransferEnd): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    this.#timer?.cancel()
    this.#granted?.cancel()
    this.#call?.close()
    this.#resolve(end)
  }
}
