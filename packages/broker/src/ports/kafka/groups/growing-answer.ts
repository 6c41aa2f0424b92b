/**
 * Charges a consumer group response to the memory budget while it is built, since it may be far larger than its
 * request.
 */
import type { KafkaCall } from '../kafka-call.ts'
import { SMALL_ANSWER_BYTES } from '../request-budget.ts'

export class GrowingAnswer {
  readonly #call: KafkaCall
  #bytes = 0
  #countedBytes = 0

  constructor(call: KafkaCall) {
    this.#call = call
  }

  /**
   * Charges more bytes of a growing response.
   * @returns false if the memory budget is exhausted, in which case the client must request the omitted data again
   */
  add(moreBytes: number): boolean {
    const { access, budget } = this.#call
    const bytes = this.#bytes + moreBytes
    if (bytes > SMALL_ANSWER_BYTES) {
      if (!access.held.hasRoom('answer', bytes - this.#countedBytes)) return false
      budget?.acceptAnswer()
      budget?.countAnswer(bytes)
      this.#countedBytes = bytes
    }
    this.#bytes = bytes
    return true
  }
}
