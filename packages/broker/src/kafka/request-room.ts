/** What one Kafka request holds of its caller's share of memory, from its first bytes until its answer has left. */
import { Condition, MillraceError } from '@millrace/record'
import type { Allowance, Hold } from '../access/allowance.ts'

/** An answer of this size needs no room, so that small requests are answered whatever else the caller holds. */
export const SMALL_ANSWER_BYTES = 262_144
const ANSWER_BYTES_MAX = 100 * 1_048_576

type Limits = Parameters<Allowance['waitToHold']>[2]

export class RequestRoom {
  readonly #held: Allowance
  #request: Hold | undefined
  #lists: Hold | undefined
  #answer: Hold | undefined
  /** Up to this size the answer is not refused. */
  #answerBytesMax = SMALL_ANSWER_BYTES
  #batches = 0
  #batchEnded: Condition | undefined

  constructor(held: Allowance) {
    this.#held = held
  }

  /** @returns whether there was room */
  tryRequest(bytes: number): boolean {
    if (!this.#held.hasRoom('request', bytes)) return false
    this.countRequest(bytes)
    return true
  }

  /** @throws MillraceError CANCELLED */
  async forRequest(bytes: number, signal: AbortSignal): Promise<void> {
    this.#request = await this.#held.waitToHold('request', bytes, { signal })
  }

  countRequest(bytes: number): void {
    if (this.#request === undefined) this.#request = this.#held.count('request', bytes)
    else this.#request.resize(bytes)
  }

  /** For the items of its lists, and what the handler makes of them. @returns whether there was room */
  tryLists(bytes: number): boolean {
    if (!this.#held.hasRoom('unpacked', bytes)) return false
    this.#lists = this.#held.count('unpacked', bytes)
    return true
  }

  /** @throws MillraceError CANCELLED */
  async forLists(bytes: number, signal: AbortSignal): Promise<Hold> {
    this.#lists = await this.#held.waitToHold('unpacked', bytes, { signal })
    return this.#lists
  }

  /**
   * For one batch, until it is stored or refused. That may be after the answer.
   *
   * @throws MillraceError THROTTLED, CANCELLED
   */
  forBatch(bytes: number, limits: Limits): Hold | Promise<Hold> {
    const held = this.#held
    if (this.#lists !== undefined) return this.#forBatchOfLongRequest(bytes, limits)
    return held.hasRoom('unpacked', bytes) ? held.count('unpacked', bytes) : held.waitToHold('unpacked', bytes, limits)
  }

  /** Its lists are of the same stage, so it would wait for itself. Instead it may always have one batch. */
  async #forBatchOfLongRequest(bytes: number, limits: Limits): Promise<Hold> {
    const ended = this.#batchEnded ?? new Condition()
    this.#batchEnded = ended
    const mayGoOn = (): boolean => this.#batches === 0 || this.#held.hasRoom('unpacked', bytes)
    if (!mayGoOn() && !(await ended.until(mayGoOn, limits)))
      throw new MillraceError('THROTTLED', 'the batches before this one are not stored yet (limits.heldBytesMax)')
    const hold = this.#held.count('unpacked', bytes)
    this.#batches++
    let isReleased = false
    const release = (): void => {
      hold.release()
      if (!isReleased) this.#batches--
      isReleased = true
      ended.notify()
    }
    return { resize: hold.resize, release }
  }

  /**
   * Makes room for more of the answer before it is prepared. Waits only while the answer is empty.
   *
   * @param preparedBytes what it has so far
   * @returns whether there is room
   */
  async forAnswer(preparedBytes: number, moreBytes: number, limits: Limits): Promise<boolean> {
    this.acceptAnswer()
    if (this.#held.hasRoom('answer', moreBytes)) this.countAnswer(preparedBytes + moreBytes)
    else if (preparedBytes > 0) return false
    else return await this.#waitForAnswer(moreBytes, limits)
    return true
  }

  async #waitForAnswer(bytes: number, limits: Limits): Promise<boolean> {
    this.#answer?.release()
    this.#answer = undefined
    try {
      this.#answer = await this.#held.waitToHold('answer', bytes, limits)
      return true
    } catch (error) {
      if (error instanceof MillraceError) return false
      throw error
    }
  }

  /** The answer will not be refused for lack of room: it is bounded in another way, or tells what has happened. */
  acceptAnswer(): void {
    this.#answerBytesMax = ANSWER_BYTES_MAX
  }

  countAnswer(bytes: number): void {
    if (this.#answer === undefined) this.#answer = this.#held.count('answer', bytes)
    else this.#answer.resize(bytes)
  }

  /** Called while the answer is encoded. @throws MillraceError THROTTLED, INVALID_ARGUMENT */
  checkAnswer(bytes: number): void {
    if (bytes > ANSWER_BYTES_MAX)
      throw new MillraceError('INVALID_ARGUMENT', `an answer would have more than ${ANSWER_BYTES_MAX} bytes`)
    if (bytes <= this.#answerBytesMax) return
    this.#answerBytesMax = 2 * bytes
    this.#answer?.release()
    this.#answer = this.#held.hold('answer', this.#answerBytesMax)
  }

  /** Only the answer is left. */
  releaseRequest(): void {
    this.#request?.release()
    this.#lists?.release()
  }

  release(): void {
    this.releaseRequest()
    this.#answer?.release()
  }
}
