/**
 * Seeks, cancellations, commits of Kafka members and the end of a group. They change records for which a hand-out may already
 * be planned, so a `GroupLeader` proposes them only while no other change is under way.
 */
import type { GroupChange, GroupCommit } from '../state/consumer-change.ts'
import { type ChangeEffect, type ConsumerGroupState, isOlder } from '../state/consumer-group-state.ts'

/** A record that is to be over, whatever it waits for. */
export interface Cancellation {
  readonly offset: number
  /** Set when it is applied: whether the record was not over before. */
  isCancelled: boolean
}

/** A position that a member of a Kafka group commits. */
export interface Commit {
  readonly position: GroupCommit
  /** Set when it is applied: whether it was not refused for a later generation of members. */
  isCounted: boolean
}

/** A change, with the requests that it answers. */
export interface ExclusiveChange {
  readonly change: Pick<GroupChange, 'seek' | 'close' | 'cancels' | 'commit'>
  readonly cancels: readonly Cancellation[]
  readonly commits: readonly Commit[]
}

export class ExclusiveRequests {
  #seek: number | undefined
  #cancels: Cancellation[] = []
  #commits: Commit[] = []
  #isToClose = false

  get isEmpty(): boolean {
    return this.#seek === undefined && this.#cancels.length + this.#commits.length === 0 && !this.#isToClose
  }

  seek(offset: number): void {
    this.#seek = offset
  }

  cancel(cancellation: Cancellation): void {
    this.#cancels.push(cancellation)
  }

  commit(commit: Commit): void {
    this.#commits.push(commit)
  }

  close(): void {
    this.#isToClose = true
  }

  /** The next change: first a seek, then all cancellations and commits, and the end last. There must be a request. */
  take(state: ConsumerGroupState): ExclusiveChange {
    const commit = newest(this.#commits)
    const seek = this.#seek ?? (commit !== undefined && state.needsSeekFor(commit) ? commit.offset : undefined)
    this.#seek = undefined
    if (seek !== undefined) return { change: { seek }, cancels: [], commits: [] }
    const cancels = this.#cancels.splice(0)
    const commits = this.#commits.splice(0)
    if (cancels.length + commits.length === 0) {
      this.#isToClose = false
      return { change: { close: true }, cancels, commits }
    }
    const offsets = [...new Set(cancels.map(({ offset }) => offset))].sort((a, b) => a - b)
    return { change: { ...(offsets.length > 0 && { cancels: offsets }), commit }, cancels, commits }
  }

  /** The change was refused: its requests come first again. */
  putBack({ change, cancels, commits }: ExclusiveChange): void {
    this.#seek ??= change.seek
    this.#isToClose ||= change.close === true
    this.#cancels = [...cancels, ...this.#cancels]
    this.#commits = [...commits, ...this.#commits]
  }
}

/** Notes in the requests of a change what it has done when it was applied. */
export function answerRequests({ change, cancels, commits }: ExclusiveChange, effect: ChangeEffect): void {
  const cancelled = new Set(cancels.length === 0 ? [] : effect.cancelled)
  for (const cancellation of cancels) cancellation.isCancelled = cancelled.has(cancellation.offset)
  for (const each of commits) each.isCounted = effect.commit !== 'old' && !isOlder(each.position, change.commit!)
}

/** Of several positions the last one counts, unless it is of an older generation. */
function newest(commits: readonly Commit[]): GroupCommit | undefined {
  let found: GroupCommit | undefined
  for (const { position } of commits) if (found === undefined || !isOlder(position, found)) found = position
  return found
}
