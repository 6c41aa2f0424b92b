/** The answers of one connection, sent in the order of the requests. Each counts for its caller until it has left. */
import type { Socket } from 'node:net'
import { Condition } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { RequestRoom } from '../request-room.ts'

const REQUESTS_MAX = 100
/** Answers that the client does not take. */
const UNSENT_BYTES_MAX = 1_048_576

/** Of a request to which the protocol has no answer. */
interface Failure {
  readonly error: unknown
}

interface Place {
  readonly requestBytes: number
  readonly room: RequestRoom | undefined
  /** Undefined: it is not known yet. */
  answer: readonly Uint8Array[] | Failure | undefined
}

export class AnswerQueue {
  /** Since when no answer has left, although one was written. Undefined: all have left. */
  stalledSinceMs: number | undefined
  /** A request has failed, or the connection is closed: no other request begins. */
  isEnding = false
  readonly #socket: Socket
  readonly #requestBytesMax: number
  readonly #failed: (error: unknown) => void
  /** The oldest first. */
  readonly #waiting: Place[] = []
  readonly #unsent = new Set<Place>()
  readonly #changed = new Condition()
  #requestBytes = 0

  /**
   * @param requestBytesMax of the requests that are not answered yet
   * @param failed must end the connection; called after the answers before the failure were written
   */
  constructor(socket: Socket, requestBytesMax: number, failed: (error: unknown) => void) {
    this.#socket = socket
    this.#requestBytesMax = requestBytesMax
    this.#failed = failed
    socket.once('close', () => {
      for (const place of this.#unsent) this.#left(place)
      this.#dropWaiting()
    })
  }

  /** Whether requests are being worked on. */
  get isBusy(): boolean {
    return this.#waiting.length > 0
  }

  /** Whether every answer has left. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#unsent.size === 0
  }

  /** @returns undefined if it is empty now; resolves also when the connection ends */
  untilEmpty(): Promise<unknown> | undefined {
    return this.#until(() => this.isEmpty)
  }

  /** Until another request may be taken; as {@link untilEmpty}. */
  untilNotFull(): Promise<unknown> | undefined {
    return this.#until(
      () =>
        this.#waiting.length + this.#unsent.size < REQUESTS_MAX &&
        this.#requestBytes < this.#requestBytesMax &&
        this.#socket.writableLength < UNSENT_BYTES_MAX,
    )
  }

  #until(holds: () => boolean): Promise<unknown> | undefined {
    return this.isEnding || holds() ? undefined : this.#changed.until(() => this.isEnding || holds())
  }

  /** Takes the next place in the order, and releases the room when the answer has left or is dropped. */
  add(answer: Promise<readonly Uint8Array[]>, requestBytes: number = 0, room?: RequestRoom): void {
    const place: Place = { requestBytes, room, answer: undefined }
    this.#waiting.push(place)
    this.#requestBytes += requestBytes
    answer.then(
      parts => this.#settle(place, parts),
      (error: unknown) => this.#settle(place, { error }),
    )
  }

  /** Ends the connection after the answers so far. */
  fail(error: unknown): void {
    this.isEnding = true
    this.add(Promise.reject(error))
  }

  #settle(place: Place, answer: readonly Uint8Array[] | Failure): void {
    place.answer = answer
    if ('error' in answer) this.isEnding = true
    const socket = this.#socket
    if (!socket.writable) {
      place.room?.release()
      this.#dropWaiting()
      return
    }
    socket.cork()
    for (let first = this.#waiting[0]; first?.answer !== undefined; first = this.#waiting[0]) {
      this.#waiting.shift()
      this.#requestBytes -= first.requestBytes
      if ('error' in first.answer) this.#end(first, first.answer.error)
      else this.#write(first, first.answer)
    }
    socket.uncork()
    this.#changed.notify()
  }

  #write(place: Place, parts: readonly Uint8Array[]): void {
    const last = parts.at(-1)
    if (last === undefined) {
      place.room?.release()
      return
    }
    this.#unsent.add(place)
    this.stalledSinceMs ??= performance.now()
    for (let i = 0; i < parts.length - 1; i++) this.#socket.write(parts[i]!)
    this.#socket.write(last, () => this.#left(place))
  }

  #left(place: Place): void {
    place.room?.release()
    this.#unsent.delete(place)
    this.stalledSinceMs = this.#unsent.size === 0 ? undefined : performance.now()
    this.#changed.notify()
  }

  #end(place: Place, error: unknown): void {
    place.room?.release()
    this.#dropWaiting()
    this.#failed(error)
  }

  /** Requests that are still being worked on release their room when they are done. */
  #dropWaiting(): void {
    this.isEnding = true
    for (const { answer, room } of this.#waiting.splice(0)) if (answer !== undefined) room?.release()
    this.#changed.notify()
  }
}
