/**
 * The file-backed log of one Raft group: a write queue, the newest frames in memory, and segments on disk. When a flush
 * slot is free, the queue is written as one round. While the journal is open, small appends go there instead.
 *
 * Invariant: operations become durable and complete in call order. Term and vote are in both copies of the vote file
 * before the frames of the same write, or of a later one, are written.
 */
import type { Frame } from '@millrace/record'
import { assertJoined, positionAfter } from '../contract/frame-sequence.ts'
import { asError, LogDamaged, LogError } from '../contract/log-error.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import type {
  Ballot,
  BaseRecord,
  GroupLog,
  LogWrite,
  RecoveredLog,
  SegmentExtent,
  WriteDone,
} from '../contract/log-store.ts'
import { CERTAIN } from '../files/vote-slot.ts'
import type { FlushTask } from '../resources/flush-scheduler.ts'
import type { GroupTail } from '../segments/group-tail.ts'
import { extentsOf } from '../segments/segment-extents.ts'
import { JournaledWrites } from './journaled-writes.ts'
import { LogReader } from './log-reader.ts'
import type { LogRepair } from './log-repair.ts'
import type { RecoveredGroup } from './log-state.ts'
import { LogWriter } from './log-writer.ts'
import {
  changesSegments,
  firstQueuedIndex,
  isReady,
  nextRound,
  type QueuedChange,
  type QueuedWrite,
  takeReadyWithoutFrames,
} from './queued-writes.ts'
import type { StoreContext } from './store-context.ts'

export class SegmentedGroupLog implements GroupLog, FlushTask {
  readonly group: number
  readonly recovered: RecoveredLog
  readonly #context: StoreContext
  readonly #writer: LogWriter
  readonly #reader: LogReader
  readonly tail: GroupTail
  readonly #queue: (QueuedWrite | QueuedChange)[] = []
  readonly #journaled: JournaledWrites
  #isWritingQueue = false
  #base: BaseRecord
  #end: LogPosition
  /** Number of queued resets, which discard the log and restart it at a snapshot. */
  #resets = 0
  /** Term and vote of the newest durable write. */
  #ballot: Ballot
  #commit: number
  #pendingBytes = 0
  #newborn: boolean
  /** Incremented whenever readable entries are replaced, which makes reads in flight restart. */
  #epoch = 0
  #closed = false
  isAbandoned = false
  #flushing: Promise<void> = Promise.resolve()
  /** Damage found by a write. Once set, nothing more is written or acknowledged. */
  #failure: LogError | null = null

  constructor(context: StoreContext, group: RecoveredGroup) {
    const { state } = group
    this.group = state.group
    this.recovered = group.recovered
    this.#context = context
    this.#writer = new LogWriter(context, this, state)
    this.tail = context.tails.newTail()
    this.#base = state.base
    this.#end = state.end
    this.#ballot = state.ballot
    this.#commit = state.commit
    this.#newborn = group.newborn === true
    this.#reader = new LogReader(this, context.reader)
    this.#journaled = new JournaledWrites(context, {
      group: state.group,
      replicaId: state.replicaId,
      writer: this.#writer,
      queue: this.#queue,
      tail: this.tail,
      answer: writes => this.#answer(writes),
      changed: () => this.#dispatch(),
      checkpointed: () => this.#unpinWritten(),
    })
  }

  get base(): BaseRecord {
    // A trim takes effect as soon as it is durable, so that the segments it removes are not mistaken for damage.
    const { base } = this.#writer
    return base.index > this.#base.index ? base : this.#base
  }

  get storedBase(): LogPosition | undefined {
    return this.#writer.segments[0]?.header.base
  }

  get end(): LogPosition {
    return this.#end
  }

  get durable(): LogPosition {
    return this.#writer.acknowledged
  }

  get repair(): LogRepair {
    return this.#writer.repair
  }

  get holes(): readonly Hole[] {
    if (this.#resets > 0) return []
    const { holes } = this.repair
    if (holes.length === 0) return holes
    const keptUpTo = firstQueuedIndex(this.#queue) - 1
    return holes.filter(({ before }) => before.index < keptUpTo)
  }

  segments(): readonly SegmentExtent[] {
    return this.#resets > 0 ? [] : extentsOf(this.repair, this.durable, this.#journaled.storedBytes)
  }

  limitSegmentAge(ageMs: number): void {
    this.#writer.segmentAgeMaxMs = Math.min(ageMs, this.#context.limits.segmentAgeMaxMs)
  }

  get epoch(): number {
    return this.#epoch
  }

  get newborn(): boolean {
    return this.#newborn
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  get dirty(): boolean {
    const [head] = this.#queue
    const isQueueReady = head !== undefined && isReady(head) && !this.#journaled.hasPending
    return (isQueueReady || this.#journaled.isCheckpointDue) && this.#isRunning
  }

  get #isRunning(): boolean {
    return !this.#closed && this.#failure === null && !this.#context.faults.halted
  }

  /**
   * Rewrites the last round after recovery, because it may have reached only the page cache.
   * @returns false after a fatal error
   */
  async rewrite(frames: readonly Frame[]): Promise<boolean> {
    if (!(await this.#writer.append(frames, this.#ballot, this.#commit))) return false
    this.#end = this.#writer.end
    return true
  }

  write(write: LogWrite, done: WriteDone): void {
    this.assertOpen()
    const bytes = this.#addToMemory(write.frames)
    const queued: QueuedWrite = { kind: 'write', write, bytes, done, ballotDurable: true }
    this.#pendingBytes += bytes
    this.#context.space.queue(bytes)
    const { ballot, clearsUncertain } = write
    if (ballot !== undefined || clearsUncertain === true) {
      queued.ballotDurable = false
      const certain = clearsUncertain === true ? CERTAIN : {}
      this.#context.votes.change(this.group, { ...ballot, ...certain }, () => {
        queued.ballotDurable = true
        this.#context.mark.witnesses.changed()
        this.#dispatch()
      })
    }
    this.#enqueue(queued)
  }

  read(from: number, to: number, bytesMax: number): Promise<readonly Frame[]> {
    return this.#reader.read(from, to, bytesMax)
  }

  readCached(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    return from <= this.base.index ? null : this.tail.slice(from, to, bytesMax)
  }

  indexOfOffset(offset: number): Promise<number> {
    return this.#reader.indexOfOffset(offset)
  }

  frameOfOffset(offset: number): Promise<Frame | undefined> {
    return this.#reader.frameOfOffset(offset)
  }

  offsetAtTime(timestamp: number): Promise<number> {
    return this.#reader.offsetAtTime(timestamp)
  }

  trimPrefix(base: BaseRecord): Promise<void> {
    this.assertOpen()
    if (base.index > this.#end.index) {
      return Promise.reject(new RangeError(`cannot trim to ${base.index}, the log ends at ${this.#end.index}`))
    }
    return this.#change(async () => {
      if (base.index <= this.#writer.base.index) return true
      const { chain } = await this.repair.positionOf(base.index)
      if (chain !== base.chain)
        throw new RangeError(`the base record at ${base.index} does not belong to this log: its chain differs`)
      if (!(await this.#writer.trim(base))) return false
      if (this.#base.index < base.index) this.#base = this.#writer.base
      return true
    })
  }

  reset(base: BaseRecord): Promise<void> {
    this.assertOpen()
    this.#base = base
    this.#end = base
    this.#epoch++
    this.#resets++
    this.#journaled.detachFromTail()
    this.tail.clear()
    return this.#change(async () => {
      if (!(await this.#writer.reset(base))) return false
      this.#resets--
      this.#commit = base.index
      if (this.#base.index === base.index) this.#base = this.#writer.base
      return true
    }, 'never ends')
  }

  patch(frames: readonly Frame[], upTo?: LogPosition, after?: LogPosition): Promise<boolean> {
    this.assertOpen()
    let isTaken = false
    const patched = this.#change(async () => {
      const written = await this.#writer.patch({ frames, upTo, after }, this.#ballot, this.#commit)
      isTaken = written === true
      return written !== null
    })
    return patched.then(() => isTaken)
  }

  flush(): Promise<void> {
    this.#flushing = this.isAbandoned ? Promise.resolve() : this.#flushOrFail()
    return this.#flushing
  }

  async #flushOrFail(): Promise<void> {
    try {
      await this.#flush()
    } catch (error) {
      const cause = asError(error)
      if (cause instanceof LogError && cause.code === 'DAMAGED') {
        // Only this Raft group is affected. It stops as if its disk were stuck; other groups continue.
        this.#failure = cause
        this.#context.refuse(this.group, cause)
        this.#stopChanges()
        return
      }
      const what = `group ${this.group}: a write could not be finished (${cause.message}); nothing is acknowledged any more`
      this.#context.faults.raise(cause instanceof LogError ? cause : new LogError('IO', what, cause))
    }
  }

  /** Resolves when everything in the queue is durable, or never will be. */
  async idle(): Promise<void> {
    if (this.#queue.length === 0 || this.#failure !== null || this.#context.faults.halted) return
    await this.#change(async () => true, 'resolves')
  }

  /**
   * Stops the log of a dropped replica: nothing more is written or acknowledged, and nothing waits for disk space.
   * Resolves when no write is in flight.
   */
  async abandon(): Promise<void> {
    this.#failure ??= new LogError('CLOSED', `the replica of group ${this.group} was dropped`)
    this.isAbandoned = true
    await this.#flushing
    this.#stopChanges()
  }

  async close(): Promise<void> {
    this.#subtractPending(this.#pendingBytes)
    this.#closed = true
    this.#journaled.close()
    this.tail.clear()
    this.repair.close()
    await this.#writer.close()
    // Evict cached files: a new replica of this Raft group would reuse their names.
    const sources = [...this.repair.segments, ...this.repair.patches.map(({ source }) => source)]
    for (const source of sources) await this.#context.reader.forget(source)
  }

  async #flush(): Promise<void> {
    // While this flush waited to start, the journal may have opened, or may already have taken the queued writes.
    this.#offerToJournal()
    if (!this.dirty) return
    const journaled = this.#journaled
    if (journaled.isCheckpointDue || (journaled.storedBytes > 0 && this.#queue.some(changesSegments))) {
      await journaled.writeCheckpoint(this.#ballot, this.#commit)
      return
    }
    this.#isWritingQueue = true
    await this.#writeQueue()
    this.#isWritingQueue = false
    this.#dispatch()
  }

  async #writeQueue(): Promise<void> {
    const [head] = this.#queue
    if (head?.kind === 'change') {
      if (!(await head.run())) return
      this.#queue.shift()
      head.done()
      return
    }
    const batch = nextRound(this.#queue, this.#context.limits.roundBytesMax)
    const frames = batch.length === 1 ? batch[0]!.write.frames : batch.flatMap(queued => queued.write.frames)
    let ballot = this.#ballot
    let commit = this.#commit
    for (const { write } of batch) {
      ballot = write.ballot ?? ballot
      commit = Math.max(commit, write.commit)
    }
    if (frames.length === 0) await new Promise<void>(resolve => this.#context.clock.later(resolve))
    else if (!(await this.#writer.append(frames, ballot, commit))) return
    this.#queue.splice(0, batch.length)
    const bytes = batch.reduce((sum, queued) => sum + queued.bytes, 0)
    this.#unpinWritten()
    if (frames.length > 0) this.#journaled.noteRound(bytes)
    // Writes without frames that became ready during this round need no round of their own.
    this.#answer([...batch, ...takeReadyWithoutFrames(this.#queue)])
  }

  #answer(writes: readonly QueuedWrite[]): void {
    for (const { write, bytes, done } of writes) {
      this.#ballot = write.ballot ?? this.#ballot
      this.#commit = Math.max(this.#commit, write.commit)
      this.#subtractPending(bytes)
      if (bytes > 0) this.#context.tails.release(this.tail, write.frames)
      if (this.#isRunning) done()
    }
  }

  /** Reduces the count of bytes waiting to be written. For a closed log, `close` has already subtracted everything. */
  #subtractPending(bytes: number): void {
    if (this.#closed) return
    this.#pendingBytes -= bytes
    this.#context.space.unqueue(bytes)
  }

  /**
   * Adds frames to the tail cache and immediately advances the log end.
   * @returns their size in bytes
   */
  #addToMemory(frames: readonly Frame[]): number {
    const [first] = frames
    if (first === undefined) return 0
    const { index } = first.header
    if (index <= this.#base.index || index > this.#end.index + 1) {
      throw new RangeError(`frame ${index} does not continue a log of (${this.#base.index}, ${this.#end.index}]`)
    }
    const hole = this.holes.find(({ before, last }) => before.index < index - 1 && index - 1 < last.index)
    if (hole !== undefined) throw new LogDamaged(this.group, hole)
    assertJoined(this.group, frames, this.#knownPosition(index - 1))
    if (index <= this.#end.index) {
      this.#epoch++
      this.#journaled.detachFromTail()
    }
    this.tail.append(frames)
    this.tail.pinFrom(Math.min(index, this.tail.pinnedFrom))
    this.#end = positionAfter(frames.at(-1)!)
    return frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
  }

  /** The position of the log at `index`, if it is in memory. */
  #knownPosition(index: number): LogPosition | undefined {
    if (index === this.#end.index) return this.#end
    if (index === this.#base.index) return this.#base
    const frame = this.tail.at(index)
    return frame === undefined ? undefined : positionAfter(frame)
  }

  /** Lets the tail cache evict frames that are already in the segments. */
  #unpinWritten(): void {
    this.tail.pinFrom(Math.min(this.#journaled.firstIndex, firstQueuedIndex(this.#queue)))
  }

  /** Ends the waits for queued changes. A caller may hold something that other Raft groups need, such as their turn to trim. */
  #stopChanges(): void {
    for (const operation of this.#queue) if (operation.kind === 'change') operation.stopped(this.#failure!)
  }

  /** @param ifStopped what the promise does if the replica is dropped or refused first */
  #change(run: () => Promise<boolean>, ifStopped: 'rejects' | 'resolves' | 'never ends' = 'rejects'): Promise<void> {
    return new Promise((resolve, reject) => {
      const guarded = async (): Promise<boolean> => {
        try {
          return await run()
        } catch (error) {
          // A trim's new base does not belong to this log, or is in a hole. Nothing was changed, so only this operation
          // fails.
          if (!(error instanceof RangeError) && !(error instanceof LogDamaged)) throw error
          reject(error)
          return true
        }
      }
      const stopped = { rejects: reject, resolves: () => resolve(), 'never ends': () => undefined }[ifStopped]
      this.#enqueue({ kind: 'change', run: guarded, done: resolve, stopped })
    })
  }

  #enqueue(operation: QueuedWrite | QueuedChange): void {
    this.#newborn = false
    this.#queue.push(operation)
    this.#dispatch()
  }

  #offerToJournal(): void {
    if (this.#isRunning && !this.#isWritingQueue) this.#journaled.takeQueue(this.#ballot, this.#commit)
  }

  #dispatch(): void {
    this.#offerToJournal()
    if (this.dirty) this.#context.scheduler.request(this)
  }

  assertOpen(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.#closed) throw new LogError('CLOSED', `the log of group ${this.group} is closed`)
  }
}
