/**
 * Notices followers that are behind their leader and do not advance. With little traffic such a follower lags by only a
 * few entries, which look as if they were in flight.
 */
import type { GroupStatus, LogIndex, PeerStatus, ReplicaId, Term } from '@millrace/raft-core'

/** How long a follower may stay behind without advancing. */
const STALL_MS = 10_000
/** The interval between samples. Reading the core's status on every tick would cost too much with many Raft groups. */
const SAMPLE_MS = 1_000

type Progress = Pick<PeerStatus, 'id' | 'match'>
type Sample = Pick<GroupStatus, 'term' | 'lastIndex'> & { readonly peers: readonly Progress[] }

interface Lag {
  readonly term: Term
  readonly match: LogIndex
  readonly sinceMs: number
}

export class StalledFollowers {
  readonly #sample: () => Sample
  readonly #lags = new Map<ReplicaId, Lag>()
  #nextSampleMs = Number.NEGATIVE_INFINITY

  constructor(sample: () => Sample) {
    this.#sample = sample
  }

  /** Called when a leader has stepped ticks. A leader does not quiesce while a connected follower is behind. */
  ticked(nowMs: number): void {
    if (nowMs < this.#nextSampleMs) return
    this.#nextSampleMs = nowMs + SAMPLE_MS
    const { term, lastIndex, peers } = this.#sample()
    const behind = peers.filter(({ match }) => match < lastIndex)
    for (const id of this.#lags.keys()) if (!behind.some(peer => peer.id === id)) this.#lags.delete(id)
    for (const peer of behind)
      if (this.#lagOf(peer, term) === undefined) this.#lags.set(peer.id, { term, match: peer.match, sinceMs: nowMs })
  }

  has(peer: Progress, term: Term, nowMs: number): boolean {
    return nowMs - (this.#lagOf(peer, term)?.sinceMs ?? nowMs) >= STALL_MS
  }

  /** The recorded lag of a follower, unless the follower has advanced or the term has changed since. */
  #lagOf({ id, match }: Progress, term: Term): Lag | undefined {
    const lag = this.#lags.get(id)
    return lag?.term === term && lag.match === match ? lag : undefined
  }
}
