/**
 * The history of one group across all replicas: leaders, votes, written and committed entries. It only grows, and the
 * invariants compare the actions of each replica with it.
 */
import type { Configuration, LogIndex, ReplicaId, Term } from '@millrace/raft-core'
import { chainOf, commandOf, frameOf, type SimEntry } from '../payload.ts'
import type { StorageRecord } from '../storage-record.ts'
import { membersOf } from './configuration.ts'
import { invariant } from './violation.ts'

interface Written {
  /** Checksum chain over this entry and all before it. */
  readonly chain: number
  /** Number of the client's command; 0 for other entries. */
  readonly command: number
  readonly previousTerm: Term
  /** Replicas on whose disk this entry was durable at some time. */
  readonly holders: Set<ReplicaId>
}

export interface Committed {
  readonly term: Term
  /** The term of the leader that first committed the entry. It is higher than `term` for an entry of an earlier leader. */
  readonly commitTerm: Term
  readonly chain: number
  readonly command: number
  readonly configuration: Configuration | undefined
}

/** The leader of a term: a replica, and the number of the start of its process. */
export interface Leadership {
  readonly replica: ReplicaId
  readonly incarnation: number
}

const INDEX_SPAN = 2 ** 28

export class GroupHistory {
  readonly leaders: Map<Term, Leadership> = new Map()
  /** Commands whose proposal was refused. They must never be committed. */
  readonly refused: Set<number> = new Set()
  /** The state's hash by applied index. */
  readonly hashes: Map<LogIndex, number> = new Map()
  readonly initialIndex: LogIndex
  readonly initialTerm: Term
  /** The shortest election timeout of its replicas. */
  readonly electionTicks: number
  readonly #votes: Map<Term, Map<ReplicaId, ReplicaId>> = new Map()
  readonly #written: Map<number, Written> = new Map()
  readonly #committed: Committed[] = []
  /** Indexes of committed configuration entries, ascending. */
  readonly #configurations: LogIndex[] = []
  /** The highest snapshot that a replica has made durable. */
  readonly #snapshots: Map<ReplicaId, LogIndex> = new Map()

  /** @param initial the position after which every log of the group begins */
  constructor(initial: { readonly index: LogIndex; readonly term: Term }, electionTicks: number) {
    this.electionTicks = electionTicks
    this.initialIndex = initial.index
    this.initialTerm = initial.term
  }

  /** The highest index that any leader has committed. */
  get committedTo(): LogIndex {
    return this.initialIndex + this.#committed.length
  }

  committed(index: LogIndex): Committed | undefined {
    return this.#committed[index - this.initialIndex - 1]
  }

  /** The last index that leaders of terms below `term` have committed. The leader of `term` must have that entry. */
  committedBefore(term: Term): LogIndex {
    return this.initialIndex + this.#committed.findLastIndex(({ commitTerm }) => commitTerm < term) + 1
  }

  /** Records the next committed entry. */
  commit(entry: Committed): void {
    const index = this.committedTo + 1
    invariant(
      !this.refused.has(entry.command),
      'refused means not stored',
      () => `command ${entry.command} was refused and is committed at ${index}`,
    )
    this.#committed.push(entry)
    if (entry.configuration !== undefined) this.#configurations.push(index)
  }

  /** Index of the newest committed configuration at or below `index`; 0 if there is only the initial one. */
  configurationIndexAt(index: LogIndex): LogIndex {
    return this.#configurations.findLast(at => at <= index) ?? 0
  }

  /** The highest id of a member in any configuration up to the one of `index`. */
  highestMemberAt(index: LogIndex): ReplicaId {
    const upTo = this.#configurations.filter(at => at <= index)
    return Math.max(...upTo.flatMap(at => membersOf(this.committed(at)!.configuration!)))
  }

  written(index: LogIndex, term: Term): Written | undefined {
    return this.#written.get(keyOf(index, term))
  }

  /** Log matching (Raft paper, section 5.3): (index, term) names one entry and one history before it. */
  recordWrite(replica: ReplicaId, entry: SimEntry, previousTerm: Term): Written {
    const chain = chainOf(entry)
    const key = keyOf(entry.index, entry.term)
    const known = this.#written.get(key)
    if (known === undefined) {
      const written = { chain, command: commandOf(frameOf(entry)), previousTerm, holders: new Set<ReplicaId>() }
      this.#written.set(key, written)
      return written
    }
    invariant(
      known.chain === chain && known.previousTerm === previousTerm,
      'log matching',
      () =>
        `entry ${entry.index} of term ${entry.term} at replica ${replica} has chain ${chain} after term ${previousTerm}, ` +
        `elsewhere it has chain ${known.chain} after term ${known.previousTerm}`,
    )
    return known
  }

  recordVote(replica: ReplicaId, term: Term, candidate: ReplicaId): void {
    let votes = this.#votes.get(term)
    if (votes === undefined) {
      votes = new Map()
      this.#votes.set(term, votes)
    }
    const before = votes.get(replica)
    invariant(
      before === undefined || before === candidate,
      'one vote per term',
      () => `replica ${replica} voted for ${before} and for ${candidate} in term ${term}`,
    )
    votes.set(replica, candidate)
  }

  /** The candidate that a replica has durably voted for in a term. */
  vote(replica: ReplicaId, term: Term): ReplicaId | undefined {
    return this.#votes.get(term)?.get(replica)
  }

  /** Records everything that a disk holds when a replica starts. */
  noteDisk(replica: ReplicaId, disk: StorageRecord): void {
    if (disk.vote !== 0) this.recordVote(replica, disk.term, disk.vote)
    this.noteSnapshot(replica, disk.durable.base.index)
    this.noteDurable(replica, disk.durable.entries)
  }

  noteDurable(replica: ReplicaId, entries: readonly SimEntry[]): void {
    for (const entry of entries) this.written(entry.index, entry.term)?.holders.add(replica)
  }

  noteSnapshot(replica: ReplicaId, index: LogIndex): void {
    this.#snapshots.set(replica, Math.max(index, this.#snapshots.get(replica) ?? 0))
  }

  /** Whether the replica has ever durably stored the entry, in its log or as part of a snapshot. */
  holds(replica: ReplicaId, index: LogIndex, term: Term): boolean {
    return (this.#snapshots.get(replica) ?? -1) >= index || this.written(index, term)?.holders.has(replica) === true
  }
}

function keyOf(index: LogIndex, term: Term): number {
  return term * INDEX_SPAN + index
}
