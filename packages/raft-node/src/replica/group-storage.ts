/**
 * One replica's log I/O: encodes a leader's new entries as frames, submits writes, and fetches entries that the core no
 * longer has in memory.
 *
 * Invariant: frames enter the log in index order with a continuous chain. A task's responses are released when its
 * write completes, or immediately if it has nothing to write and no write is in flight.
 */
import { LogDamaged, LogError, type LogWrite } from '@millrace/log-store'
import type {
  AppendTask,
  Entry,
  FetchRequest,
  LogIndex,
  Message,
  ReplicaId,
  SnapshotMeta,
  Term,
} from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'
import type { GroupOpening } from '../consensus/group-opening.ts'
import type { LogTail } from '../consensus/log-tail.ts'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import { type EntryPayload, entriesOfFrames, isSealed } from '../group/entry-frame.ts'
import { endsInFiller, withWholeRuns } from '../group/filler-frames.ts'
import { AppendedCredit } from '../snapshots/appended-credit.ts'
import type { GroupReplica } from './group-replica.ts'

export type Responses = readonly Message<EntryPayload>[]

/** A learner that is at most this far behind bypasses the rate limit, so that it does not wait for other transfers. */
const CAUGHT_UP_BYTES_MAX = 256 * 1024

export class GroupStorage {
  /** The log's base index as the Raft core knows it. */
  baseIndex: LogIndex
  readonly #replica: GroupReplica
  readonly #tail: LogTail
  readonly #isLearner: (replica: ReplicaId) => boolean
  readonly #appendedCredit = new AppendedCredit()
  /** The hard state last submitted to the log, which may not be durable yet. */
  #term: Term
  #vote: ReplicaId
  #commit: LogIndex
  /** The commit index of the last completed log write. */
  #writtenCommit: LogIndex
  #writesOutstanding = 0
  /** Number of term and vote writes in flight. */
  #ballotsOutstanding = 0
  /** Estimated time until which other nodes may still be persisting their votes. */
  #votesUntilMs = Number.NEGATIVE_INFINITY
  /** Bytes of frames received from peers in the write being assembled. */
  #inboundBytes = 0
  /** Writes queued behind a snapshot installation, in order. Undefined if none is in progress. */
  #held: (() => void)[] | undefined

  constructor(replica: GroupReplica, { tail, initial }: GroupOpening, isLearner: (replica: ReplicaId) => boolean) {
    this.#replica = replica
    this.#isLearner = isLearner
    this.#tail = tail
    this.baseIndex = initial.base.index
    this.#term = initial.hardState.term
    this.#vote = initial.hardState.vote
    this.#commit = initial.hardState.commit
    this.#writtenCommit = this.#commit
  }

  /** The last term that the core has output for storage. */
  get term(): Term {
    return this.#term
  }

  get commit(): LogIndex {
    return this.#commit
  }

  get storedCommit(): LogIndex {
    return this.idle ? this.#commit : this.#writtenCommit
  }

  get idle(): boolean {
    return this.#writesOutstanding === 0
  }

  /** Whether a term or vote is being written locally or, judging by the local write time, probably on other nodes. */
  get awaitsVotes(): boolean {
    return this.#ballotsOutstanding > 0 || this.#replica.services.clock.monotonicMs() < this.#votesUntilMs
  }

  /**
   * Carries out an append task.
   *
   * @returns responses that may be delivered now, because nothing has to be written for them
   */
  store(task: AppendTask<EntryPayload>): Responses {
    const { snapshot } = task
    if (snapshot !== undefined) this.#tail.restart(this.#replica.snapshots.positionOf(snapshot))
    const frames = this.#frames(task.entries)
    const { hardState } = task
    const voted = hardState !== undefined && (hardState.term !== this.#term || hardState.vote !== this.#vote)
    // Writes that precede a snapshot's log reset must use the old commit index, because the new one does not describe
    // the old log.
    const commitBefore = this.#commit
    if (hardState !== undefined) {
      this.#term = hardState.term
      this.#vote = hardState.vote
      this.#commit = hardState.commit
      this.#tail.committed(hardState.commit)
    }
    const ballot = voted ? { ballot: { term: this.#term, vote: this.#vote } } : undefined
    if (snapshot !== undefined) {
      if (voted) this.#write({ frames: [], commit: commitBefore, ...ballot }, [])
      this.#install(snapshot, frames.length === 0 ? task.responses : [])
      if (frames.length > 0) this.#write({ frames, commit: this.#commit }, task.responses)
      return []
    }
    if (frames.length === 0 && !voted && this.#writesOutstanding === 0) return task.responses
    this.#write({ frames, commit: this.#commit, ...ballot }, task.responses)
    return []
  }

  /**
   * Durably clears the log's uncertain end once the log has matched a leader's. Otherwise every restart would suspend
   * voting again.
   */
  certain(): void {
    this.#write({ frames: [], commit: this.#commit, clearsUncertain: true }, [])
  }

  /** Serves the core's request for entries, from the cache if possible. */
  fetch(request: FetchRequest): void {
    const log = this.#replica.storedLog
    const bytesMax = Math.max(1, request.bytesMax)
    const cached = log.readCached(request.from, request.to, bytesMax)
    if (cached !== null) this.#read(request, cached)
    else {
      log.read(request.from, request.to, bytesMax).then(
        frames => this.#read(request, frames),
        (error: unknown) => this.#fetchFailed(request, error),
      )
    }
  }

  #frames(entries: readonly Entry<EntryPayload>[]): readonly Frame[] {
    if (entries.length === 0) return []
    const { places, services } = this.#replica
    const time = services.entryTime()
    return entries.map(entry => {
      const { payload } = entry
      let frame: Frame
      if (isSealed(payload)) {
        frame = payload
        this.#inboundBytes += frame.bytes.length
        this.#tail.append(frame)
      } else {
        frame = this.#tail.seal(entry, time, configuration => places.describe(configuration))
      }
      if (frame.header.kind === FrameKind.configuration) {
        places.learn(decodeGroupConfiguration(framePayload(frame)))
        this.#appendedCredit.reset()
      }
      this.#appendedCredit.appended(frame.bytes.length)
      return frame
    })
  }

  #write(write: LogWrite, responses: Responses): void {
    const { credit, storedLog, inbox, services } = this.#replica
    const startedMs = services.clock.monotonicMs()
    const inboundBytes = this.#inboundBytes
    this.#inboundBytes = 0
    this.#writesOutstanding += 1
    if (write.ballot !== undefined) this.#ballotsOutstanding += 1
    credit.hold(inboundBytes)
    const start = (): void => {
      storedLog.write(write, () => {
        this.#writesOutstanding -= 1
        this.#writtenCommit = write.commit
        if (write.ballot !== undefined) this.#ballotDurable(startedMs)
        credit.release(inboundBytes)
        inbox.release(responses)
      })
    }
    if (this.#held === undefined) start()
    else this.#held.push(start)
  }

  #ballotDurable(startedMs: number): void {
    const nowMs = this.#replica.services.clock.monotonicMs()
    this.#ballotsOutstanding -= 1
    this.#votesUntilMs = nowMs + (nowMs - startedMs)
  }

  /** Installs a snapshot after all earlier writes were submitted. Later writes wait for it. */
  #install(snapshot: SnapshotMeta<EntryPayload>, responses: Responses): void {
    this.#writesOutstanding += 1
    const run = (): void => {
      const held: (() => void)[] = []
      this.#held = held
      this.baseIndex = snapshot.index
      this.#replica.snapshots.install(snapshot).then(
        () => {
          this.#writesOutstanding -= 1
          this.#replica.inbox.release(responses)
          this.#resume(held)
        },
        // The installation failed and the replica has halted, so queued writes and their responses are dropped.
        () => undefined,
      )
    }
    if (this.#held === undefined) run()
    else this.#held.push(run)
  }

  /** Resumes the writes queued behind a snapshot, up to the next snapshot. */
  #resume(held: (() => void)[]): void {
    this.#held = undefined
    while (held.length > 0 && this.#held === undefined) held.shift()!()
    if (this.#held !== undefined) (this.#held as (() => void)[]).push(...held)
  }

  #read(request: FetchRequest, frames: readonly Frame[]): void {
    if (request.purpose !== 'send' || !endsInFiller(frames)) this.#fetched(request, frames)
    else {
      withWholeRuns(this.#replica.storedLog, frames).then(
        whole => this.#fetched(request, whole),
        (error: unknown) => this.#fetchFailed(request, error),
      )
    }
  }

  #fetched(request: FetchRequest, frames: readonly Frame[]): void {
    const bytes = frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    const isBacklog = bytes > CAUGHT_UP_BYTES_MAX || frames.length < request.to - request.from
    // Rate-limit a learner's backlog, which may be large, so that it does not delay client appends.
    const isCopy = isBacklog && request.purpose === 'send' && this.#isLearner(request.peer)
    if (isCopy && !this.#appendedCredit.spend(request.peer, bytes))
      this.#replica.services.snapshots.rate.after(bytes, () => this.#handOver(request, frames))
    else this.#handOver(request, frames)
  }

  #handOver(request: FetchRequest, frames: readonly Frame[]): void {
    try {
      this.#replica.inbox.input({ type: 'entriesFetched', request, entries: entriesOfFrames(frames) })
    } catch (error) {
      this.#fetchFailed(request, error)
    }
  }

  #fetchFailed(request: FetchRequest, error: unknown): void {
    const code = error instanceof LogError ? error.code : 'IO'
    const reason = code === 'COMPACTED' ? 'compacted' : code === 'DAMAGED' ? 'damaged' : 'io'
    // The repair logs the damage once, so it is not logged here.
    if (error instanceof LogDamaged) this.#replica.repair.missed()
    else {
      const message = `cannot read entries ${request.from}–${request.to - 1} to ${request.purpose} them: ${String(error)}`
      this.#replica.report(reason === 'compacted' ? 'warn' : 'error', message)
    }
    this.#replica.inbox.input({ type: 'fetchFailed', request, reason })
  }
}
