/** Charges one Kafka request to its caller's memory budget, from its first bytes until its response is flushed. */
import { MillraceError } from '@millrace/record'
import type { Allowance, Hold } from '../../access/allowance.ts'

/**
 * Responses up to this size need no reservation, so that small requests are served even if the caller's budget is
 * exhausted.
 */
export const SMALL_ANSWER_BYTES = 262_144
const ANSWER_BYTES_MAX = 100 * 1_048_576

type Limits = Parameters<Allowance['waitToHold']>[2]

export class RequestBudget {
  readonly #held: Allowance
  #request: Hold | undefined
  #lists: Hold | undefined
  #answer: Hold | undefined
  /** Size that the response may reach without a further memory reservation. */
  #answerBytesMax = SMALL_ANSWER_BYTES

  constructor(held: Allowance) {
    this.#held = held
  }

  /**
   * Reserves memory for the raw request without waiting.
   * @returns whether it succeeded
   */
  tryRequest(bytes: number): boolean {
    if (!this.#held.hasRoom('request', bytes)) return false
    this.countRequest(bytes)
    return true
  }

  /**
   * Waits for memory for the raw request.
   * @throws MillraceError CANCELLED
   */
  async forRequest(bytes: number, signal: AbortSignal): Promise<void> {
    this.#request = await this.#held.waitToHold('request', bytes, { signal })
  }

  countRequest(bytes: number): void {
    if (this.#request === undefined) this.#request = this.#held.count('request', bytes)
    else this.#request.resize(bytes)
  }

  /**
   * Reserves memory for the request's decoded lists and handler state without waiting.
   * @returns whether it succeeded
   */
  tryLists(bytes: number): boolean {
    if (!this.#held.hasRoom('decoded', bytes)) return false
    this.#lists = this.#held.count('decoded', bytes)
    return true
  }

  /**
   * Waits for memory for the request's decoded lists.
   * @throws MillraceError CANCELLED
   */
  async forLists(bytes: number, signal: AbortSignal): Promise<Hold> {
    this.#lists = await this.#held.waitToHold('decoded', bytes, { signal })
    return this.#lists
  }

  /** Releases the memory charged for the request's raw bytes, once they are charged as decoded memory or are exempt. */
  releaseReceived(): void {
    this.#request?.release()
  }

  /**
   * Reserves memory for one batch until it is stored or rejected, which may be after the response.
   *
   * @throws MillraceError THROTTLED, CANCELLED
   */
  forBatch(bytes: number, limits: Limits): Promise<Hold> {
    return this.#held.waitToHold('unpacked', bytes, limits)
  }

  /**
   * Reserves memory for more of the response. Waits only while the response is empty.
   *
   * @param preparedBytes the response's size so far
   * @returns whether the reservation succeeded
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

  /**
   * Exempts the response from rejection for lack of memory. Use it if the response's size is bounded in another way, or
   * if the request has already had an effect.
   */
  acceptAnswer(): void {
    this.#answerBytesMax = ANSWER_BYTES_MAX
  }

  countAnswer(bytes: number): void {
    if (this.#answer === undefined) this.#answer = this.#held.count('answer', bytes)
    else this.#answer.resize(bytes)
  }

  /**
   * Grows the reservation as the response is encoded.
   * @throws MillraceError THROTTLED, INVALID_ARGUMENT
   */
  checkAnswer(bytes: number): void {
    if (bytes > ANSWER_BYTES_MAX)
      throw new MillraceError('INVALID_ARGUMENT', `an answer would have more than ${ANSWER_BYTES_MAX} bytes`)
    if (bytes <= this.#answerBytesMax) return
    this.#answerBytesMax = 2 * bytes
    this.#answer?.release()
    this.#answer = this.#held.hold('answer', this.#answerBytesMax)
  }

  /** Releases all of the request's memory except the response. */
  releaseRequest(): void {
    this.releaseReceived()
    this.#lists?.release()
  }

  release(): void {
    this.releaseRequest()
    this.#answer?.release()
  }
}
