/**
 * Linearizable reads of a leader (Raft thesis, section 6.4). A read gets the commit index at its arrival, and the
 * context of the next round of heartbeats. It is answered when a quorum has acknowledged that round or a later one,
 * which proves that there was no other leader when the read arrived. Contexts are increasing and used only once, so a
 * late acknowledgement of an old round can never confirm a new read.
 */
import { type LogIndex, NONE, type ReplicaId } from '../interface/ids.ts'
import { jointCommitted, type VoterSets } from './joint.ts'

/** A read from a peer or from the local replica (NONE), with the requester's context. */
export interface ReadRequest {
  readonly from: ReplicaId
  readonly context: number
}

interface ReadRound {
  readonly context: number
  readonly sentMs: number | undefined
  readonly reads: readonly { readonly request: ReadRequest; readonly index: LogIndex }[]
}

export interface ConfirmedRead {
  readonly request: ReadRequest
  readonly index: LogIndex
}

export class ReadQueue {
  readonly #max: number
  /** Id of the newest heartbeat round. Never decreases while the process runs. */
  #lastContext = 0
  /** Reads that wait for the first commit of the term. */
  #waitingForCommit: ReadRequest[] = []
  /** Reads for the next round of heartbeats. */
  #gathering: ConfirmedRead[] = []
  /** Heartbeat rounds that a quorum has not acknowledged yet. */
  #rounds: ReadRound[] = []
  /** The newest heartbeat round that each peer has acknowledged. */
  readonly #acknowledged: Map<ReplicaId, number> = new Map()
  /** Own reads that were forwarded to the leader, by context, with the ticks that they have waited. */
  readonly #forwarded: Map<number, number> = new Map()

  constructor(max: number) {
    this.#max = max
  }

  /** Number of all waiting reads. */
  get waiting(): number {
    let inRounds = 0
    for (const round of this.#rounds) inRounds += round.reads.length
    return this.#waitingForCommit.length + this.#gathering.length + inRounds + this.#forwarded.size
  }

  get full(): boolean {
    return this.waiting >= this.#max
  }

  /** Whether there are reads for the next round of heartbeats. */
  get roundDue(): boolean {
    return this.#gathering.length > 0
  }

  /**
   * The newest heartbeat round that awaits a quorum, or 0. Periodic heartbeats repeat it in case a message was lost.
   */
  get openContext(): number {
    return this.#rounds.at(-1)?.context ?? 0
  }

  waitForFirstCommit(request: ReadRequest): void {
    this.#waitingForCommit.push(request)
  }

  takeWaitingForCommit(): readonly ReadRequest[] {
    const early = this.#waitingForCommit
    this.#waitingForCommit = []
    return early
  }

  gather(request: ReadRequest, index: LogIndex): void {
    this.#gathering.push({ request, index })
  }

  /**
   * Starts a round of heartbeats that confirms leadership for all gathered reads.
   *
   * @param sentMs send time of its heartbeats on the monotonic clock, if leases are in use
   * @returns the id that the heartbeats carry
   */
  openRound(sentMs: number | undefined): number {
    this.#lastContext++
    this.#rounds.push({ context: this.#lastContext, sentMs, reads: this.#gathering })
    this.#gathering = []
    return this.#lastContext
  }

  acknowledge(peer: ReplicaId, context: number): void {
    if (context > (this.#acknowledged.get(peer) ?? 0)) this.#acknowledged.set(peer, context)
  }

  /**
   * Removes and returns the reads of all rounds that a quorum has acknowledged.
   *
   * @param self this replica, which counts as having acknowledged everything
   */
  confirm(voters: VoterSets, self: ReplicaId): { readonly reads: readonly ConfirmedRead[]; readonly sentMs?: number } {
    if (this.#rounds.length === 0) return { reads: [] }
    const upTo = jointCommitted(voters, id => (id === self ? this.#lastContext : this.#acknowledged.get(id)))
    const reads: ConfirmedRead[] = []
    let sentMs: number | undefined
    while (this.#rounds.length > 0 && this.#rounds[0]!.context <= upTo) {
      const round = this.#rounds.shift()!
      reads.push(...round.reads)
      sentMs = round.sentMs ?? sentMs
    }
    return sentMs === undefined ? { reads } : { reads, sentMs }
  }

  forward(context: number): void {
    this.#forwarded.set(context, 0)
  }

  /** @returns false when no read is waiting for the answer any more */
  answered(context: number): boolean {
    return this.#forwarded.delete(context)
  }

  /**
   * Expires forwarded reads that have had no response for `ticksMax`, and returns their contexts. Call once per tick.
   */
  expire(ticksMax: number): number[] {
    const expired: number[] = []
    for (const [context, ticks] of this.#forwarded) {
      if (ticks + 1 >= ticksMax) expired.push(context)
      else this.#forwarded.set(context, ticks + 1)
    }
    for (const context of expired) this.#forwarded.delete(context)
    return expired
  }

  /** Drops all reads, which can no longer be confirmed. Returns the contexts of this replica's own reads. */
  abort(): number[] {
    const requests = [
      ...this.#rounds.flatMap(round => round.reads.map(read => read.request)),
      ...this.#gathering.map(read => read.request),
      ...this.#waitingForCommit,
    ]
    const own = [
      ...requests.filter(request => request.from === NONE).map(request => request.context),
      ...this.#forwarded.keys(),
    ]
    this.#rounds = []
    this.#gathering = []
    this.#waitingForCommit = []
    this.#acknowledged.clear()
    this.#forwarded.clear()
    return own
  }
}
