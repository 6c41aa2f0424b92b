/**
 * The requests of a member behind its first one. Where it lacks a permission, such as for its results, or its token has ended,
 * they end as those of a member that is being stopped: its records have not killed it, and must not be parked for that.
 */
import { create } from '@bufbuild/protobuf'
import { type ConsumeRequest, ConsumeRequestSchema, type ConsumeResponse, Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { CallRights } from '../../access/call-rights.ts'
import { within } from '../../base/support/timing.ts'

/** How long the refusal of a member waits for the leader to hear that it stops. */
const STOPPING_MS = 1_000

export class LaterRequests implements AsyncIterator<ConsumeRequest> {
  readonly #incoming: AsyncIterator<ConsumeRequest>
  #state: 'open' | 'stopping' | 'over' = 'open'
  /** Ends the wait for the next request. */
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

  /** The responses to these requests. If they are cut off because the caller counts no more, the requests end first. */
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

  /** For the end of the stream. @throws MillraceError PERMISSION_DENIED, UNAUTHENTICATED */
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
