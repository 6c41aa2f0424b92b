/**
 * The storage requests of one replica, and which of them were confirmed as durable. The record outlives the process and
 * is not visible to the code under test. A recovery must find all confirmed requests, and may find the first few of the
 * pending ones, each of them complete.
 */
import type { Ballot, GroupLog, Hole, LogPosition, RecoveredLog } from '@millrace/log-store'
import type { AppendTask, LogIndex, ReplicaId, Term } from '@millrace/raft-core'
import { invariant } from './invariants/violation.ts'
import { baseOf, type LogBase, LogImage } from './log-image.ts'
import type { Payload, SimEntry, StateImage } from './payload.ts'

export type SimAppendTask = AppendTask<Payload>

export type StorageRequest =
  | {
      readonly kind: 'write'
      readonly entries: readonly SimEntry[]
      readonly ballot?: Ballot
      readonly commit: LogIndex
      readonly clearsUncertain?: boolean
    }
  /** The log is replaced by a base. */
  | { readonly kind: 'reset'; readonly base: LogBase }
  /** The base of the log moves up. */
  | { readonly kind: 'trim'; readonly base: LogBase }

/** The former end of a log that was found shorter than it had been. */
export interface UncertainEnd {
  readonly index: LogIndex
  readonly term: Term
}

export class StorageRecord {
  /** The confirmed term; vote and commit are those confirmed with it. */
  term: Term
  vote: ReplicaId
  commit: LogIndex
  /** Undefined while the end of the log is certain. */
  uncertainUntil: UncertainEnd | undefined
  readonly durable: LogImage
  /** The log as it will be once all requests are durable. */
  view: LogImage
  /** The newest state of the state machine that survives a crash. */
  checkpoint: StateImage
  /**
   * Whether a fault has destroyed a part of the log. A recovery may then find less than was durable, if it reports
   * that.
   */
  isDamaged = false
  /** The log that was opened last. While it has holes, it counts as damaged. */
  openedLog: Pick<GroupLog, 'holes'> | undefined
  /** Whether a bit of the log has flipped or a file is missing. Any later start may find that until it is repaired. */
  hasRot = false
  /** Whether a log store has been found to contain this replica. */
  isCreated = false
  #pending: StorageRequest[] = []
  /** The term that the replica had when its disk was put back. Undefined after the next recovery. */
  #forgottenTerm: Term | undefined

  /** @param ballot term and vote that the replica is created with */
  constructor(base: LogBase, checkpoint: StateImage, ballot: Ballot = { term: base.term, vote: 0 }) {
    this.term = ballot.term
    this.vote = ballot.vote
    this.commit = base.index
    this.durable = new LogImage(base)
    this.view = this.durable.copy()
    this.checkpoint = checkpoint
  }

  /** Whether no request is pending. */
  get idle(): boolean {
    return this.#pending.length === 0
  }

  /** Whether a snapshot is being installed. */
  get installing(): boolean {
    return this.#pending.some(request => request.kind === 'reset')
  }

  /** @returns a function that makes the record describe the disk as it is now, once that has been put back */
  snapshot(): () => void {
    const { term, vote, commit, checkpoint } = this
    const [{ base, entries }, view, pending] = [this.durable.copy(), this.view.copy(), [...this.#pending]]
    return () => {
      this.#forgottenTerm = this.term
      Object.assign(this, { term, vote, commit, checkpoint, view, isDamaged: true })
      Object.assign(this.durable, { base, entries })
      this.#pending = pending
    }
  }

  /** Records a request before it is made. */
  noteRequest(request: StorageRequest): void {
    apply(this.view, request)
    this.#pending.push(request)
  }

  /** Records that a request is durable, and with it all earlier ones. */
  confirm(request: StorageRequest): void {
    const count = this.#pending.indexOf(request) + 1
    for (const done of this.#pending.splice(0, count)) {
      apply(this.durable, done)
      this.#noteDurable(done)
    }
  }

  /**
   * Checks what a new process has recovered against the confirmed requests, and continues from there.
   *
   * @param entries everything in the log that was found
   * @throws Violation if something is missing, or was never requested
   */
  checkRecovered(found: RecoveredLog, entries: readonly SimEntry[]): void {
    const log = new LogImage(baseOf(found.base), entries)
    const carriedOut = this.#checkLog(log, found)
    this.#checkBallot(found, carriedOut)
    this.#pending = []
    this.#forgottenTerm = undefined
    this.isCreated = true
    this.isDamaged = false
    this.uncertainUntil = found.uncertainUntil
    this.durable.base = log.base
    this.durable.entries = log.entries
    this.view = log.copy()
    this.commit = found.commit
  }

  /** Checks the recovered log. @returns the number of pending requests that it contains */
  #checkLog(log: LogImage, found: RecoveredLog): number {
    const expected = this.durable.copy()
    let commit = this.commit
    for (let count = 0; ; count++) {
      if (isSame(expected, log)) {
        const least = Math.min(commit, log.lastIndex)
        invariant(
          found.commit >= least || this.isDamaged || this.hasRot,
          'a commit index survives with the entries it came with',
          () => `recovery found commit ${found.commit}, entries with commit ${least} were durable`,
        )
        return count
      }
      const next = this.#pending[count]
      if (next === undefined) break
      apply(expected, next)
      commit = commitAfter(next, commit)
    }
    this.#checkLoss(log, found)
    return 0
  }

  /** A log may be shorter than what was durable only after damage, and only if the replica knows the former end. */
  #checkLoss(log: LogImage, { uncertainUntil }: RecoveredLog): void {
    const { durable } = this
    const { lastIndex, lastTerm } = log
    const isPrefix = durable.position(lastIndex)?.chain === log.chain && durable.base.index <= log.base.index
    const isNoticed =
      uncertainUntil !== undefined &&
      (uncertainUntil.term > durable.lastTerm ||
        (uncertainUntil.term === durable.lastTerm && uncertainUntil.index >= durable.lastIndex))
    invariant(
      (this.isDamaged || this.hasRot) && isPrefix && isNoticed,
      'what was acknowledged survives',
      () =>
        `recovery found (${log.base.index}, ${lastIndex}] ending in term ${lastTerm}, chain ${log.chain}, ` +
        `${uncertainUntil === undefined ? 'certain' : `uncertain until ${uncertainUntil.index}`}; durable was ` +
        `(${durable.base.index}, ${durable.lastIndex}] ending in term ${durable.lastTerm}, chain ${durable.chain}, ` +
        `with ${this.#pending.length} requests pending${this.isDamaged ? ', and it was damaged' : ''}`,
    )
  }

  /** The vote file is never behind the log: the recovered ballot is at least as new as the recovered entries. */
  #checkBallot(found: RecoveredLog, carriedOut: number): void {
    const { term, vote } = startBallot(found)
    const requested = this.#pending.map(request => (request.kind === 'write' ? request.ballot : undefined))
    const least = requested.slice(0, carriedOut).findLastIndex(ballot => ballot !== undefined)
    const isKept =
      (least < 0 && term === this.term && vote === this.vote) ||
      requested.slice(Math.max(0, least)).some(ballot => ballot?.term === term && ballot.vote === vote)
    // A replica that cannot tell where its damaged last write ended moves to the next term.
    const isUnbounded = this.hasRot && found.uncertainUntil?.index === Number.MAX_SAFE_INTEGER
    const hasMovedOn = isUnbounded && term > this.term && vote === 0
    const isExpected = this.#forgottenTerm === undefined ? isKept || hasMovedOn : term > this.#forgottenTerm
    invariant(
      isExpected,
      'term and vote survive',
      () =>
        `recovery found term ${term} and vote ${vote}; durable were ${this.term} and ${this.vote}, requested ` +
        `${requested.map(ballot => (ballot === undefined ? '-' : `${ballot.term}/${ballot.vote}`)).join(' ')}`,
    )
    this.term = term
    this.vote = vote
  }

  /**
   * The entries that were written where the log now has a hole. They stand in for what the store cannot read.
   *
   * @returns undefined if the ends of the hole do not match any written log
   */
  entriesIn({ before, last }: Hole): readonly SimEntry[] | undefined {
    const holds = ({ index, chain }: LogPosition, log: LogImage): boolean => log.position(index)?.chain === chain
    const log = [this.durable, this.view].find(image => holds(before, image) && holds(last, image))
    return log?.entries.filter(({ index }) => before.index < index && index <= last.index)
  }

  /** The log has been opened. It may have holes, or get some later. */
  opened(log: Pick<GroupLog, 'holes'>): void {
    this.openedLog = log
  }

  #noteDurable(done: StorageRequest): void {
    this.commit = commitAfter(done, this.commit)
    if (done.kind !== 'write') return
    if (done.ballot !== undefined) {
      this.term = done.ballot.term
      this.vote = done.ballot.vote
    }
    if (done.clearsUncertain === true) this.uncertainUntil = undefined
  }
}

/** The term and vote to start with. The last term in the log has begun, even if the vote file is older. */
export function startBallot({ ballot, last }: RecoveredLog): Ballot {
  return ballot.term >= last.term ? ballot : { term: last.term, vote: 0 }
}

/** A commit index is stored only together with entries, and is reset with the log. */
function commitAfter(request: StorageRequest, commit: LogIndex): LogIndex {
  if (request.kind !== 'write') return request.kind === 'reset' ? request.base.index : commit
  return request.entries.length > 0 ? Math.max(commit, request.commit) : commit
}

function apply(log: LogImage, request: StorageRequest): void {
  if (request.kind === 'reset') log.restore(request.base)
  else if (request.kind === 'trim') log.compactTo(request.base)
  else log.append(request.entries)
}

function isSame(a: LogImage, b: LogImage): boolean {
  return (
    a.base.index === b.base.index &&
    a.base.chain === b.base.chain &&
    a.lastIndex === b.lastIndex &&
    a.lastTerm === b.lastTerm &&
    a.chain === b.chain
  )
}
