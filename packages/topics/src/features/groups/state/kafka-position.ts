/** A consumer group's position as Kafka clients commit and fetch it. Part of the replicated state. */
import type { CommitFence, CommittedPosition, GroupCommit } from './consumer-change.ts'
import type { RecordLedger } from './record-ledger.ts'

export interface PositionSnapshot {
  readonly commit?: GroupCommit | undefined
  readonly hasMovedOn?: boolean | undefined
  readonly isUnused?: boolean | undefined
}

type Ledger = Pick<RecordLedger, 'firstOpen' | 'handOuts'>

export class KafkaPosition {
  readonly #ledger: Ledger
  /** The last commit. */
  #commit: GroupCommit | undefined
  /** Whether anything else has changed the group since then. */
  #hasMovedOn: boolean
  /** Whether the group's state was created without a member, for example to count trimmed records, and has not changed. */
  #isUnused: boolean

  constructor(ledger: Ledger, { commit, hasMovedOn = false, isUnused = false }: PositionSnapshot) {
    this.#ledger = ledger
    this.#commit = commit
    this.#hasMovedOn = hasMovedOn
    this.#isUnused = isUnused
  }

  /**
   * The position at which a Kafka consumer resumes: the last commit verbatim, until something else moves the group.
   * Retention does not move it, so a consumer can detect missed records. Undefined if the group has no position.
   */
  get committed(): CommittedPosition | undefined {
    if (this.#isUnused) return undefined
    if (this.#commit === undefined || this.#hasMovedOn) return { offset: this.#ledger.firstOpen, metadata: '' }
    const { offset, metadata } = this.#commit
    return { offset, metadata }
  }

  /**
   * Whether this commit needs an explicit seek to rewind the group. Replicas detect a rewind by comparing with the
   * previous commit, which fails if that had a symbolic (negative) offset.
   */
  needsSeekFor(commit: GroupCommit): boolean {
    const last = this.#commit
    if (last === undefined || last.offset >= 0 || this.#hasMovedOn || isOlder(commit, last)) return false
    return commit.offset >= 0 && commit.offset < this.#ledger.firstOpen
  }

  get hasCommitted(): boolean {
    return this.#commit !== undefined
  }

  /** Whether a later group generation has committed. */
  isFenced(commit: GroupCommit): boolean {
    return this.#commit !== undefined && isOlder(commit, this.#commit)
  }

  /** Whether a commit of this offset rewinds the group. */
  isBack(offset: number): boolean {
    if (offset < 0) return true
    if (this.#commit !== undefined && !this.#hasMovedOn) return offset < this.#commit.offset
    // Do not rewind while SDK members hold records: in a mixed group they are often ahead of the Kafka consumers.
    return this.#ledger.handOuts.all.size === 0 && offset < this.#ledger.firstOpen
  }

  snapshot(): PositionSnapshot {
    return {
      ...(this.#commit !== undefined && { commit: this.#commit, hasMovedOn: this.#hasMovedOn }),
      ...(this.#isUnused && { isUnused: true }),
    }
  }

  noteUse(): void {
    this.#isUnused = false
  }

  /** Called when something other than a commit has changed the group's records. */
  noteMove(): void {
    this.#hasMovedOn = true
  }

  noteCommit(commit: GroupCommit): void {
    this.#commit = commit
    this.#hasMovedOn = false
  }
}

/** Whether `commit` comes from an earlier coordinator term or group generation than `last`. */
export function isOlder(commit: CommitFence, last: CommitFence): boolean {
  return commit.term < last.term || (commit.term === last.term && commit.generation < last.generation)
}
