/**
 * Iterates over a consumer group member's requests after the first. If the member loses a permission or its token
 * expires, the stream ends as if the member were stopping gracefully. Otherwise its records would count as having
 * crashed it, and could be parked.
 */
import { create } from '@bufbuild/protobuf'
import { type ConsumeRequest, ConsumeRequestSchema, type ConsumeResponse, Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { CallRights } from '../../../access/call-rights.ts'
import { within } from '../../../base/support/timing.ts'

/**
 * When a member's authentication lapses, its stream stays open up to this long to deliver a final `stopping` request to
 * the leader.
 */
const STOPPING_MS = 1_000

export class LaterRequests implements AsyncIterator<ConsumeRequest> {
  readonly #incoming: AsyncIterator<ConsumeRequest>
  #state: 'open' | 'stopping' | 'over' = 'open'
  /** Wakes a `next()` call that is waiting for the consumer group member's next request. */
  #interrupt: ((none: undefined) => void) | undefined
  #refusal: MillraceError | undefined

  constructor(incoming: AsyncIterator<ConsumeRequest>) {
    this.#incoming = incoming
  }

  async next(): Promise<IteratorResult<ConsumeRequest>> {
    if (this.#state === 'over') return { done: true, value: undefined }
    try {
      const next = this.#state === 'open' ? await this.#nextIncoming() : undefined
      if (next !== undefined) return next
    } catch (error) {
      if (!isRefusal(error)) throw error
      this.#refusal = error
    }
    this.#state = 'over'
    return { done: false, value: create(ConsumeRequestSchema, { stopping: true }) }
  }

  /**
   * Wraps a member's response stream. If that stream is cut off because the caller is no longer authenticated, the
   * leader is first told that the member is stopping gracefully.
   */
  answeredBy(
    responses: AsyncGenerator<ConsumeResponse>,
    access: Pick<CallRights, 'may'>,
  ): AsyncIterable<ConsumeResponse> {
    const cutOff = async (): Promise<IteratorResult<ConsumeResponse>> => {
      if (access.may(Permission.KNOWN)) return await responses.return(undefined)
      if (this.#state === 'open') this.#state = 'stopping'
      this.#interrupt?.(undefined)
      await within(STOPPING_MS, discard(responses))
      return { done: true, value: undefined }
    }
    return { [Symbol.asyncIterator]: () => ({ next: () => responses.next(), return: cutOff }) }
  }

  /**
   * Rethrows the deferred access error; call it when the stream ends.
   * @throws MillraceError PERMISSION_DENIED, UNAUTHENTICATED
   */
  throwIfRefused(): void {
    if (this.#refusal !== undefined) throw this.#refusal
  }

  #nextIncoming(): Promise<IteratorResult<ConsumeRequest> | undefined> {
    return new Promise((resolve, reject) => {
      this.#interrupt = resolve
      this.#incoming.next().then(resolve, reject)
    })
  }
}

function isRefusal(error: unknown): error is MillraceError {
  return error instanceof MillraceError && (error.code === 'PERMISSION_DENIED' || error.code === 'UNAUTHENTICATED')
}

async function discard(responses: AsyncIterator<ConsumeResponse>): Promise<void> {
  let next = await responses.next()
  while (next.done !== true) next = await responses.next()
}
