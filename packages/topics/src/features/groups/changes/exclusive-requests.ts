/**
 * Queues seeks, cancellations, Kafka offset commits, pauses and resumes of keys, and the closing of a consumer group. These
 * affect records that may already be planned for a hand-out, so a `GroupLeader` proposes them only while no other change is in
 * flight.
 */

import type { ChangeEffect } from '../state/change-effect.ts'
import type { GroupChange, GroupCommit } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { isOlder } from '../state/kafka-position.ts'
import type { KeyId } from '../tables/paused-keys.ts'

/** A request to cancel a record, whatever its state. */
export interface Cancellation {
  readonly offset: number
  /** Whether the record never reached its member, so that no handler can be running. */
  readonly isUnsent?: boolean
  /** Set when the cancellation is applied: true unless the record was already settled. */
  isCancelled: boolean
}

/** A position that a member of a Kafka group commits. */
export interface Commit {
  readonly position: GroupCommit
  /** Set on apply: false if a later group generation fenced the commit. */
  isCounted: boolean
}

/** A request to pause or resume a key. */
export interface KeyRequest {
  readonly key: KeyId
  readonly isPaused: boolean
}

/**
 * A proposed change of a consumer group's record state, with the cancellations and Kafka offset commits that wait for
 * it.
 */
export interface ExclusiveChange {
  readonly change: Pick<GroupChange, 'seek' | 'keepsOpen' | 'close' | 'cancels' | 'commit' | 'pauses' | 'resumes'>
  readonly cancels: readonly Cancellation[]
  readonly commits: readonly Commit[]
  readonly keys?: readonly KeyRequest[]
}

export class ExclusiveRequests {
  #seek: Pick<GroupChange, 'seek' | 'keepsOpen'> | undefined
  #cancels: Cancellation[] = []
  #commits: Commit[] = []
  #keys: KeyRequest[] = []
  #isToClose = false

  get isEmpty(): boolean {
    const count = this.#cancels.length + this.#commits.length + this.#keys.length
    return this.#seek === undefined && count === 0 && !this.#isToClose
  }

  seek(offset: number, { keepsOpen = false }: Pick<GroupChange, 'keepsOpen'> = {}): void {
    this.#seek = { seek: offset, ...(keepsOpen && { keepsOpen }) }
  }

  cancel(cancellation: Cancellation): void {
    this.#cancels.push(cancellation)
  }

  commit(commit: Commit): void {
    this.#commits.push(commit)
  }

  setPaused(request: KeyRequest): void {
    this.#keys.push(request)
  }

  /** Removes the consumer group's state in this partition after the other requests. Its leader is unusable afterwards. */
  close(): void {
    this.#isToClose = true
  }

  /**
   * Builds the consumer group's next change from the queued requests: a seek first, then all cancellations and offset
   * commits, then pauses and resumes, and the removal of the group's state last. The queue must not be empty.
   */
  take(state: ConsumerGroupState): ExclusiveChange {
    const commit = newest(this.#commits)
    const isRewind = commit !== undefined && state.kafka.needsSeekFor(commit)
    const seek = this.#seek ?? (isRewind ? { seek: commit.offset } : undefined)
    this.#seek = undefined
    if (seek !== undefined) return { change: seek, cancels: [], commits: [] }
    const cancels = this.#cancels.splice(0)
    const commits = this.#commits.splice(0)
    if (cancels.length + commits.length === 0) {
      if (this.#keys.length > 0) return changeOfKeys(this.#keys.splice(0))
      this.#isToClose = false
      return { change: { close: true }, cancels, commits }
    }
    const offsets = [...new Set(cancels.map(({ offset }) => offset))].sort((a, b) => a - b)
    return { change: { ...(offsets.length > 0 && { cancels: offsets }), commit }, cancels, commits }
  }

  /** Returns requests to the front of the queue after Raft refused their proposal. */
  putBack({ change, cancels, commits, keys = [] }: ExclusiveChange): void {
    if (change.seek !== undefined) this.#seek ??= change
    this.#isToClose ||= change.close === true
    this.#cancels = [...cancels, ...this.#cancels]
    this.#commits = [...commits, ...this.#commits]
    this.#keys = [...keys, ...this.#keys]
  }
}

/**
 * Tells the requests that a consumer group change was built from, cancellations and Kafka offset commits, whether each
 * took effect.
 */
export function answerRequests({ change, cancels, commits }: ExclusiveChange, effect: ChangeEffect): void {
  const cancelled = new Set(cancels.length === 0 ? [] : effect.cancelled)
  for (const cancellation of cancels) cancellation.isCancelled = cancelled.has(cancellation.offset)
  for (const each of commits) each.isCounted = effect.commit !== 'old' && !isOlder(each.position, change.commit!)
}

/** Apply resumes before it pauses, so a pause counts only if it is the last request of its key. */
function changeOfKeys(keys: readonly KeyRequest[]): ExclusiveChange {
  const last = new Map(keys.map(request => [request.key.digest, request]))
  const pauses = [...last.values()].flatMap(({ key, isPaused }) => (isPaused ? key : []))
  const resumes = keys.flatMap(({ key, isPaused }) => (isPaused ? [] : key.digest))
  return { change: { resumes, pauses }, cancels: [], commits: [], keys }
}

/** The last Kafka offset commit wins, unless it comes from an older group generation. */
function newest(commits: readonly Commit[]): GroupCommit | undefined {
  let found: GroupCommit | undefined
  for (const { position } of commits) if (found === undefined || !isOlder(position, found)) found = position
  return found
}
