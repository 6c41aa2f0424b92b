/**
 * A leader's view of one replica's log, and how it sends entries to that replica: `probe` (one message per round trip,
 * because the match is unknown), `replicate` (pipelined within a window), `snapshot` (nothing until the snapshot has
 * arrived). Invariant: match < next. The states are those of etcd-io/raft's tracker.
 */
import type { LogIndex } from '../interface/ids.ts'
import type { ProgressState } from '../interface/status.ts'
import { Inflights } from './inflights.ts'

export interface ProgressLimits {
  readonly inflightMessagesMax: number
  readonly inflightBytesMax: number
}

export class Progress {
  /** The replica's log is durable and equal to the leader's up to this index. */
  match: LogIndex = 0
  /** The next entry to send. */
  next: LogIndex
  state: ProgressState = 'probe'
  /** Index of the snapshot that is being sent, in state `snapshot`. */
  pendingSnapshot: LogIndex = 0
  /** Whether the replica has answered since the last check of the quorum. */
  recentActive: boolean
  /** Whether the replica was active in the previous quorum check interval. */
  activeBefore = false
  /** Whether nothing more is sent until the peer answers, because of an unanswered probe or a full window. */
  flowPaused = false
  /** The highest commit index that was sent to the peer. */
  sentCommit: LogIndex = 0
  /**
   * Id of the outstanding storage fetch for this peer, even if its entries are no longer needed; 0 if there is none.
   */
  fetch = 0
  readonly inflights: Inflights

  constructor(next: LogIndex, recentActive: boolean, limits: ProgressLimits) {
    this.next = next
    this.recentActive = recentActive
    this.inflights = new Inflights(limits.inflightMessagesMax, limits.inflightBytesMax)
  }

  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused
  }

  becomeProbe(): void {
    // After sending a snapshot, assume that the peer has it and probe from there. The response shows whether that is
    // true.
    const next = this.state === 'snapshot' ? Math.max(this.match + 1, this.pendingSnapshot + 1) : this.match + 1
    this.#enter('probe', next)
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
  }

  becomeReplicate(): void {
    this.#enter('replicate', this.match + 1)
  }

  becomeSnapshot(index: LogIndex): void {
    this.#enter('snapshot', index + 1)
    this.pendingSnapshot = index
    this.sentCommit = index
  }

  /** Must be called after an append message with `count` entries from `next` on was sent. */
  sentEntries(count: number, bytes: number): void {
    if (this.state === 'replicate') {
      if (count > 0) {
        this.next += count
        this.inflights.add(this.next - 1, bytes)
      }
      this.flowPaused = this.inflights.full
    } else if (this.state === 'probe' && count > 0) {
      this.flowPaused = true
    }
  }

  /** Whether sending `commit` could raise the peer's commit index. */
  canBumpCommit(commit: LogIndex): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1
  }

  /**
   * Records that the peer's log matches up to `index`.
   *
   * @returns false for a duplicate or reordered acknowledgement: match never moves back
   */
  acknowledge(index: LogIndex): boolean {
    if (index <= this.match) return false
    this.match = index
    this.next = Math.max(this.next, index + 1)
    this.flowPaused = false
    return true
  }

  /**
   * Whether an acknowledgement without new entries answers the current probe, as it does when the probe was sent at the
   * match index after the peer was reported unreachable. Any other one is stale, such as the index 0 with which a peer
   * only reports its term. Rewinding to the match index for that could cause a needless snapshot.
   */
  answersProbe(index: LogIndex): boolean {
    return this.state === 'probe' && index === this.match && this.next === index + 1
  }

  /**
   * Must be called when the peer has refused an append with the previous index `rejected`. `hint` is the highest index
   * at which the logs may agree.
   *
   * @returns false for an outdated refusal
   */
  reject(rejected: LogIndex, hint: LogIndex): boolean {
    // The peer has acknowledged these entries, so the rejection is stale. Resending to a faulty peer would loop
    // indefinitely.
    if (rejected <= this.match) return false
    if (this.state === 'replicate') {
      this.next = this.match + 1
    } else {
      // Outside the `replicate` state only one append is in flight, so a rejection of any other index is stale.
      if (this.next - 1 !== rejected) return false
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1)
      this.flowPaused = false
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1)
    return true
  }

  #enter(state: ProgressState, next: LogIndex): void {
    this.state = state
    this.next = next
    this.flowPaused = false
    this.pendingSnapshot = 0
    this.inflights.reset()
  }
}
