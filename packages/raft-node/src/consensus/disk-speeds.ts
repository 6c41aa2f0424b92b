/**
 * Tracks the disk speed of all nodes: the local disk from log store statistics, and peers' disks from the time they
 * take to acknowledge entries.
 *
 * A disk counts as better than a stuck one only by writes made since that one got stuck, because disks can slow down
 * together, such as volumes whose I/O credits run out.
 */
import type { LogStore } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import type { Clock } from '../base/clock.ts'

/** A disk is slow if a write takes this fraction of an election timeout. */
const SLOW_SHARE = 1 / 4
/** How long a disk counts as slow after its last slow write. */
const SLOW_KNOWN_MS = 60_000
/**
 * A disk is clearly better than a stuck one if it was faster by this factor. Equal disks differ by less, although one of
 * them may have several files to write where the other has one.
 */
const BETTER_FACTOR = 8

/** The append whose acknowledgement is being timed. One per peer at a time. */
interface Sent {
  readonly group: number
  readonly index: LogIndex
  readonly atMs: number
}

interface Peer {
  sent: Sent | undefined
  /** Send time and acknowledgement latency of the last append that measured the peer's disk speed. */
  storedSentMs: number
  storedAfterMs: number
}

export class DiskSpeeds {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #store: Pick<LogStore, 'stats'>
  readonly #slowMs: number
  readonly #peers = new Map<number, Peer>()
  #syncs = 0
  #syncMsTotal = 0
  #syncedMs = Number.NEGATIVE_INFINITY
  #slowUntilMs = Number.NEGATIVE_INFINITY

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    store: Pick<LogStore, 'stats'>,
    { electionTimeoutMinMs }: { readonly electionTimeoutMinMs: number },
  ) {
    this.#clock = clock
    this.#store = store
    this.#slowMs = electionTimeoutMinMs * SLOW_SHARE
  }

  /**
   * Samples the local disk's write latency.
   * @returns how long its oldest write has been running
   */
  observe(): number {
    const { fsyncs, fsyncMsTotal, stuckMs } = this.#store.stats()
    const syncs = fsyncs - this.#syncs
    const syncMs = syncs > 0 ? (fsyncMsTotal - this.#syncMsTotal) / syncs : 0
    if (syncs > 0) this.#syncedMs = this.#clock.monotonicMs()
    this.#syncs = fsyncs
    this.#syncMsTotal = fsyncMsTotal
    if (Math.max(syncMs, stuckMs) >= this.#slowMs) this.#slowUntilMs = this.#clock.monotonicMs() + SLOW_KNOWN_MS
    return stuckMs
  }

  /** The time since any write of this node was seen to finish. */
  get silentMs(): number {
    return this.#clock.monotonicMs() - this.#syncedMs
  }

  /** Whether this node's disk is slow, or was in the last minute. */
  get isSlowHere(): boolean {
    return this.#clock.monotonicMs() < this.#slowUntilMs
  }

  /** Whether another node's disk is known to be slow. */
  isSlow(node: number): boolean {
    const peer = this.#peers.get(node)
    if (peer === undefined) return false
    const nowMs = this.#clock.monotonicMs()
    if (peer.sent !== undefined && nowMs - peer.sent.atMs >= this.#slowMs) return true
    return peer.storedAfterMs >= this.#slowMs && nowMs - peer.storedSentMs < SLOW_KNOWN_MS
  }

  /** Whether an append that measures the node's disk speed is still unacknowledged. */
  isMeasuring(node: number): boolean {
    return this.#peers.get(node)?.sent !== undefined
  }

  /** The nodes whose disks are clearly better than this node's, whose oldest write has been running for `stuckMs`. */
  betterThan(stuckMs: number): ReadonlySet<number> {
    // Judge a peer's disk only by appends sent in the second half of the local stall. It may have stored earlier ones
    // just before stalling too.
    const sinceMs = this.#clock.monotonicMs() - stuckMs / 2
    const better = new Set<number>()
    for (const [node, { storedSentMs, storedAfterMs }] of this.#peers) {
      if (storedSentMs >= sinceMs && storedAfterMs * BETTER_FACTOR <= stuckMs) better.add(node)
    }
    return better
  }

  /** Records that the local leader of `group` sends entries up to `index` to the node. */
  sent(node: number, group: number, index: LogIndex): void {
    let peer = this.#peers.get(node)
    if (peer === undefined) {
      peer = { sent: undefined, storedSentMs: Number.NEGATIVE_INFINITY, storedAfterMs: 0 }
      this.#peers.set(node, peer)
    }
    peer.sent ??= { group, index, atMs: this.#clock.monotonicMs() }
  }

  /** Records that the node has acknowledged the entries of `group` up to `index`. */
  stored(node: number, group: number, index: LogIndex): void {
    const peer = this.#peers.get(node)
    if (peer?.sent?.group !== group || peer.sent.index > index) return
    peer.storedSentMs = peer.sent.atMs
    peer.storedAfterMs = this.#clock.monotonicMs() - peer.sent.atMs
    peer.sent = undefined
  }

  /** Cancels the latency measurements of a Raft group that this node no longer leads. */
  stoppedLeading(group: number): void {
    for (const peer of this.#peers.values()) if (peer.sent?.group === group) peer.sent = undefined
  }
}
