/** What one Kafka request holds of its caller's share of memory, from its first bytes until its answer has left. */
import { MillraceError } from '@millrace/record'
import type { Allowance, Hold } from '../../access/allowance.ts'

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
    if (!this.#held.hasRoom('decoded', bytes)) return false
    this.#lists = this.#held.count('decoded', bytes)
    return true
  }

  /** @throws MillraceError CANCELLED */
  async forLists(bytes: number, signal: AbortSignal): Promise<Hold> {
    this.#lists = await this.#held.waitToHold('decoded', bytes, { signal })
    return this.#lists
  }

  /** The bytes as they were received count with the lists from now on, or need no room. */
  releaseReceived(): void {
    this.#request?.release()
  }

  /**
   * For one batch, until it is stored or refused. That may be after the answer.
   *
   * @throws MillraceError THROTTLED, CANCELLED
   */
  forBatch(bytes: number, limits: Limits): Promise<Hold> {
    return this.#held.waitToHold('unpacked', bytes, limits)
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
    this.releaseReceived()
    this.#lists?.release()
  }

  release(): void {
    this.releaseRequest()
    this.#answer?.release()
  }
}
