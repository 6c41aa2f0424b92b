/** Renews the leases of a client, with one call for each topic. The timer does not keep the process alive. */
import type { RenewLeasesResponse } from '@millrace/proto'
import { ERRORS, encodeLeaseIds, LIMITS, MillraceError } from '@millrace/record'
import { type TimeLimit, timeLimit } from '../../base/running-clock.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import type { Connection } from '../../transport/connection.ts'
import { isRefusal, isTransient, rpcError } from '../../transport/rpc-error.ts'
import { described, type StreamCalls, type StreamName, streamError } from './stream-calls.ts'

export interface HeldLease extends StreamName {
  readonly id: number
  readonly partition: number
  readonly leaseMs: number
  /** Called when the stream was closed or deleted, or the client is closed. */
  readonly ended: (reason: unknown) => void
}

/**
 * Maximum renewal interval. It applies to long leases too, because the response notifies an idle writer that its stream
 * has ended.
 */
const RENEW_MS_MAX = 1_000
const RENEWALS_PER_LEASE = 5
/** Timeout of a call that renews stream leases: twice the time that a node waits for the partition leaders. */
const CALL_MS = 1_000

export class StreamLeases {
  readonly #context: ReaderContext
  readonly #calls: StreamCalls
  /** The held leases, each with the time since which its renewals have been rejected, if they have. */
  readonly #held = new Map<HeldLease, number | undefined>()
  #timer: TimeLimit | undefined
  #dueAt = Number.POSITIVE_INFINITY

  constructor(context: ReaderContext, calls: StreamCalls) {
    this.#context = context
    this.#calls = calls
  }

  add(lease: HeldLease): void {
    this.#held.set(lease, undefined)
    this.#schedule(lease.leaseMs)
  }

  /**
   * Stops renewing a lease.
   * @param reason passed to `ended` if the lease was still held
   */
  remove(lease: HeldLease, reason?: unknown): void {
    if (this.#held.delete(lease) && reason !== undefined) lease.ended(reason)
    if (this.#held.size === 0) this.#context.status.remove(this)
  }

  close(reason: MillraceError): void {
    this.#timer?.cancel()
    for (const lease of this.#held.keys()) this.remove(lease, reason)
  }

  #schedule(leaseMs: number): void {
    const waitMs = Math.min(RENEW_MS_MAX, leaseMs / RENEWALS_PER_LEASE)
    const dueAt = this.#context.now() + waitMs
    if (dueAt >= this.#dueAt) return
    this.#dueAt = dueAt
    this.#timer?.cancel()
    this.#timer = timeLimit(waitMs, () => this.#renewAll(), { keepsAlive: false })
  }

  /** Renews all leases without waiting for the previous renewals, whose node may be frozen. */
  #renewAll(): void {
    this.#dueAt = Number.POSITIVE_INFINITY
    for (const leases of Map.groupBy(this.#held.keys(), ({ topic }) => topic).values()) {
      this.#schedule(leases.reduce((least, { leaseMs }) => Math.min(least, leaseMs), Number.POSITIVE_INFINITY))
      while (leases.length > 0) void this.#renew(leases.splice(0, LIMITS.leasesPerCallMax))
    }
  }

  async #renew(leases: readonly HeldLease[]): Promise<void> {
    const { status } = this.#context
    try {
      const ended = new Set((await this.#send(leases)).ended)
      status.clear(this)
      for (const lease of leases) {
        if (ended.has(lease.id)) this.remove(lease, endedError(lease))
        else if (this.#held.has(lease)) this.#held.set(lease, undefined)
      }
    } catch (reason) {
      if (this.#held.size === 0) return
      const error = rpcError(reason, 'sent')
      status.report(this, { state: 'reconnecting', what: `leases of ${leases[0]!.topic}`, reason: error.message })
      for (const lease of leases) if (this.#held.has(lease)) this.#renewalFailed(lease, error)
    }
  }

  /**
   * Keeps a lease while the cluster is down, but drops it once a running cluster has rejected renewals for `leaseMs`.
   */
  #renewalFailed(lease: HeldLease, error: MillraceError): void {
    const nowMs = this.#context.now()
    const refusedSince = this.#held.get(lease) ?? nowMs
    if (isTransient(error) && !isRefusal(error)) this.#held.set(lease, undefined)
    else if (error.code === 'UNKNOWN_TOPIC' || nowMs > refusedSince + lease.leaseMs) this.remove(lease, error)
    else this.#held.set(lease, refusedSince)
  }

  async #send(leases: readonly HeldLease[]): Promise<RenewLeasesResponse> {
    const { connections, directory } = this.#context
    // Route via a random stream's leader, so that a node cut off from some partitions does not get every renewal.
    const { topic, stream } = leases[Math.floor(Math.random() * leases.length)]!
    const route = this.#calls.route({ topic, stream })
    const partitions = Array.from(
      Map.groupBy(leases, lease => lease.partition),
      ([partition, some]) => ({ partition, ids: encodeLeaseIds(some.map(({ id }) => id)) }),
    )
    const send = ({ streams }: Connection): Promise<RenewLeasesResponse> =>
      streams.renewLeases({ topic, stream, partitions }, { timeoutMs: CALL_MS })
    try {
      const answer = await send(connections.get(route.url))
      // A client that has only created streams must also discover the other nodes.
      this.#calls.answered(route, answer.isLeader)
      return answer
    } catch (reason) {
      this.#calls.failed(route, reason)
      const error = streamError(reason, route)
      if (!ERRORS[error.code].otherNodeMayHelp) throw error
      // Try the other nodes now. Waiting for the next lease renewal is not enough: failed appends also change which
      // node is tried first, so it might pick a dead one again.
      return await directory.call(send)
    }
  }
}

function endedError(lease: HeldLease): MillraceError {
  return new MillraceError('STREAM_CLOSED', `${described(lease)} was closed or deleted, or its lease has ended`)
}
