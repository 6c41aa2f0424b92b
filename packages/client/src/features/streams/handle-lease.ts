/** The lease that a stream handle holds, if any, and the signal that fires when the lease is lost. */
import type { StreamInfo } from '@millrace/proto'
import { type ErrorCode, MillraceError } from '@millrace/record'
import type { StreamName } from './stream-calls.ts'
import { streamIdOf } from './stream-items.ts'
import type { HeldLease, StreamLeases } from './stream-leases.ts'

const ENDS: readonly ErrorCode[] = ['STREAM_CLOSED', 'UNKNOWN_STREAM', 'STREAM_GONE']

export class HandleLease {
  /** The id of the stream whose lease the handle holds, or held last. */
  streamId: bigint | undefined
  readonly #leases: StreamLeases
  #held: HeldLease | undefined
  #controller: AbortController | undefined
  /** Whether the handle itself is closing or deleting the stream. */
  #isEnding = false

  constructor(leases: StreamLeases) {
    this.#leases = leases
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    return this.#controller.signal
  }

  /** Starts renewing the lease of a stream that this handle has just created. */
  take(name: StreamName, info: StreamInfo, leaseMs: number): void {
    this.release(new MillraceError('UNKNOWN_STREAM', `stream ${name.stream} was created again`))
    if (this.signal.aborted) this.#controller = new AbortController()
    const controller = this.#controller!
    const ended = (reason: unknown): void => {
      if (!this.#isEnding) controller.abort(reason)
    }
    this.streamId = streamIdOf(info)
    this.#held = { ...name, id: Number(this.streamId), partition: info.partition, leaseMs, ended }
    this.#leases.add(this.#held)
  }

  /**
   * Stops renewing the lease.
   *
   * @param reason if given, aborts the handle's signal
   * @returns the stream's id, or undefined if the handle had no lease
   */
  release(reason?: unknown): number | undefined {
    const held = this.#held
    this.#held = undefined
    if (held !== undefined) this.#leases.remove(held, reason)
    return held?.id
  }

  /** Releases the lease and fires its abort signal if an append has failed because the stream has ended. */
  failed(error: unknown): void {
    if (error instanceof MillraceError && ENDS.includes(error.code)) this.release(error)
  }

  /**
   * Holds the lease until a close or delete call completes. If the call fails, renewals stop and the lease expires,
   * unless the handle is disposed of first.
   */
  async until<T>(end: Promise<T>): Promise<T> {
    this.#isEnding = true
    try {
      const answer = await end
      this.release()
      return answer
    } catch (error) {
      if (this.#held !== undefined) {
        this.#leases.remove(this.#held)
        this.#controller!.abort(error)
      }
      throw error
    } finally {
      this.#isEnding = false
    }
  }
}
