/** Renews the leases of a client, with one call for each topic. The timer does not keep the process alive. */
import { LIMITS, MillraceError } from '@millrace/record'
import { type TimeLimit, timeLimit } from '../../base/running-clock.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { described, type StreamCalls, type StreamName, streamError } from './stream-calls.ts'

export interface HeldLease extends StreamName {
  readonly id: number
  readonly partition: number
  readonly leaseMs: number
  /** Called when the stream was closed or deleted, or the client is closed. */
  readonly ended: (reason: unknown) => void
}

/** Long leases are renewed this often too, because the answer tells a silent writer that its stream has ended. */
const RENEW_MS_MAX = 1_000
const RENEWALS_PER_LEASE = 5
/** Twice the time that a node waits for leaders. */
const CALL_MS = 1_000

export class StreamLeases {
  readonly #context: ReaderContext
  readonly #calls: StreamCalls
  readonly #held = new Set<HeldLease>()
  #timer: TimeLimit | undefined
  #dueAt = Number.POSITIVE_INFINITY

  constructor(context: ReaderContext, calls: StreamCalls) {
    this.#context = context
    this.#calls = calls
  }

  add(lease: HeldLease): void {
    this.#held.add(lease)
    this.#schedule(lease.leaseMs)
  }

  /** Stops renewing. @param reason passed to `ended` if the lease was still held */
  remove(lease: HeldLease, reason?: unknown): void {
    if (this.#held.delete(lease) && reason !== undefined) lease.ended(reason)
    if (this.#held.size === 0) this.#context.status.remove(this)
  }

  close(reason: MillraceError): void {
    this.#timer?.cancel()
    for (const lease of this.#held) this.remove(lease, reason)
  }

  #schedule(leaseMs: number): void {
    const waitMs = Math.min(RENEW_MS_MAX, leaseMs / RENEWALS_PER_LEASE)
    const dueAt = this.#context.now() + waitMs
    if (dueAt >= this.#dueAt) return
    this.#dueAt = dueAt
    this.#timer?.cancel()
    this.#timer = timeLimit(waitMs, () => this.#renewAll(), { keepsAlive: false })
  }

  /** A round does not wait for the one before, whose node may be frozen. */
  #renewAll(): void {
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const leases of Map.groupBy(this.#held, ({ topic }) => topic).values()) {
      this.#schedule(leases.reduce((least, { leaseMs }) => Math.min(least, leaseMs), Number.POSITIVE_INFINITY))
      while (leases.length > 0) void this.#renew(leases.splice(0, LIMITS.leasesPerCallMax))
    }
  }

  async #renew(leases: readonly HeldLease[]): Promise<void> {
    const { connections, status } = this.#context
    // Rounds go to different leaders, so a node that is cut off from some partitions does not get all of them.
    const { topic, stream } = leases[Math.floor(Math.random() * leases.length)]!
    const route = this.#calls.route({ topic, stream })
    const request = {
      topic,
      stream,
      ids: leases.map(({ id }) => id),
      partitions: leases.map(({ partition }) => partition),
    }
    try {
      const answer = await connections.get(route.url).streams.renewLeases(request, { timeoutMs: CALL_MS })
      // A client that has only created streams has to find the other nodes too.
      this.#calls.answered(route, answer.isLeader)
      status.clear(this)
      const ended = new Set(answer.ended)
      for (const lease of leases.filter(({ id }) => ended.has(id)))
        this.remove(
          lease,
          new MillraceError('STREAM_CLOSED', `${described(lease)} was closed or deleted, or its lease has ended`),
        )
    } catch (reason) {
      if (this.#held.size === 0) return
      const error = streamError(reason, route)
      this.#calls.failed(route, reason)
      if (error.code === 'UNKNOWN_TOPIC' && !error.retryable) for (const lease of leases) this.remove(lease, error)
      else status.report(this, { state: 'reconnecting', what: `leases of ${topic}`, reason: error.message })
    }
  }
}
