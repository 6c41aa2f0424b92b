/**
 * `MemoryLogStore` is the `LogStore` for unit tests and for brokers without a data folder. It keeps references to
 * frames. Like a disk, it answers later: `done` is never called inside `write`.
 *
 * Invariant: `reopen` shows exactly what was acknowledged, so that tests can restart a node.
 */
import { type Frame, firstWhere, nextOffsetAfter } from '@millrace/record'
import { setImmediate } from '@millrace/record/real-timers'
import { assertJoined, holeAt, positionAfter, repairedRange } from '../contract/frame-sequence.ts'
import { LogDamaged, LogError } from '../contract/log-error.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import type {
  BaseRecord,
  GroupLog,
  LogStore,
  LogStoreStats,
  LogWrite,
  NewReplica,
  RecoveredLog,
  SegmentExtent,
  WriteDone,
} from '../contract/log-store.ts'
import { holeAcross, holesAround, holesWithin, withHole } from './memory-holes.ts'
import { extentsOfFrames } from './memory-segments.ts'
import { endOf, recoveredFrom, type StoredGroup } from './memory-state.ts'

/** Options of `MemoryLogStore`. */
export interface MemoryLogStoreOptions {
  /** Runs a task on a later turn of the event loop. Default: `setImmediate`. A simulator passes its own function. */
  readonly schedule?: (task: () => void) => void
  /** Size at which {@link GroupLog.segments} starts a new segment, bytes of frames. Default 1 MiB. */
  readonly segmentBytesMax?: number
}

interface Operation {
  readonly bytes: number
  /** The in-memory log after this operation, which counts as durable once the operation completes. */
  after: StoredGroup
  readonly done: WriteDone
  /** Called if the log stops before the operation is done. */
  readonly stopped?: (reason: LogError) => void
}

/** A log store in memory, for tests and simulations. */
export class MemoryLogStore implements LogStore {
  readonly acceptsAppends: boolean = true
  readonly acceptsRecords: boolean = true
  readonly #schedule: (task: () => void) => void
  readonly #segmentBytesMax: number
  readonly #groups = new Map<number, MemoryGroupLog>()
  readonly #deadReplicas = new Map<number, Set<number>>()
  #closed = false

  constructor(options: MemoryLogStoreOptions = {}) {
    this.#schedule = options.schedule ?? (task => void setImmediate(task))
    this.#segmentBytesMax = options.segmentBytesMax ?? 1_048_576
  }

  /**
   * A new store with everything that is durable in this one, as after a crash. This store must not be used any more.
   */
  reopen(options: MemoryLogStoreOptions = {}): MemoryLogStore {
    const store = new MemoryLogStore({ schedule: this.#schedule, segmentBytesMax: this.#segmentBytesMax, ...options })
    for (const [group, log] of this.#groups) {
      log.stop()
      store.#groups.set(group, new MemoryGroupLog(group, log.stored, store.#schedule, store.#segmentBytesMax))
    }
    for (const [group, dead] of this.#deadReplicas) store.#deadReplicas.set(group, new Set(dead))
    this.#closed = true
    return store
  }

  /** For tests: makes the entries [first, last] of a Raft group unreadable, like damage on a disk. */
  damage(group: number, first: number, last: number): void {
    const log = this.#groups.get(group)
    if (log === undefined) throw new RangeError(`there is no group ${group}`)
    log.damage(first, last)
  }

  groups(): readonly GroupLog[] {
    return [...this.#groups.values()]
  }

  refused(): readonly { readonly group: number; readonly reason: LogError }[] {
    return []
  }

  async create(group: number, replica: NewReplica): Promise<GroupLog> {
    this.#assertOpen()
    if (this.#groups.has(group)) throw new LogError('EXISTS', `group ${group} already has a replica on this node`)
    if (this.#deadReplicas.get(group)?.has(replica.replicaId)) {
      throw new LogError(
        'REPLICA_LOST',
        `replica ${replica.replicaId} of group ${group} was dropped; use a new replica id`,
      )
    }
    const { base } = replica
    const stored = {
      replicaId: replica.replicaId,
      base,
      ballot: replica.ballot ?? { term: 0, vote: 0 },
      commit: base.index,
      frames: [],
      count: 0,
      holes: [],
    }
    const log = new MemoryGroupLog(group, stored, this.#schedule, this.#segmentBytesMax, true)
    this.#groups.set(group, log)
    await this.#turn()
    return log
  }

  async drop(group: number): Promise<void> {
    this.#assertOpen()
    const log = this.#groups.get(group)
    if (log === undefined) return
    log.stop()
    this.#groups.delete(group)
    const dead = this.#deadReplicas.get(group) ?? new Set()
    this.#deadReplicas.set(group, dead.add(log.stored.replicaId))
    await this.#turn()
  }

  /** Returns constant statistics, since the store has no disk. */
  stats(): LogStoreStats {
    return { fsyncs: 0, fsyncMsTotal: 0, bytesWritten: 0, stuckMs: 0, diskFreeBytes: Number.MAX_SAFE_INTEGER }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#groups.values()].map(log => log.idle()))
    for (const log of this.#groups.values()) log.stop()
    this.#closed = true
  }

  #turn(): Promise<void> {
    return new Promise(resolve => this.#schedule(resolve))
  }

  #assertOpen(): void {
    if (this.#closed) throw new LogError('CLOSED', 'the log store is closed')
  }
}

class MemoryGroupLog implements GroupLog {
  readonly group: number
  readonly recovered: RecoveredLog
  readonly #schedule: (task: () => void) => void
  readonly #segmentBytesMax: number
  #segmentAgeMaxMs = Number.POSITIVE_INFINITY
  readonly #queue: Operation[] = []
  #stored: StoredGroup
  /** The in-memory log as it will be after all queued operations. */
  #next: StoredGroup
  #pendingBytes = 0
  #newborn: boolean
  #scheduled = false
  #stopped = false

  constructor(
    group: number,
    stored: StoredGroup,
    schedule: (task: () => void) => void,
    segmentBytesMax: number,
    newborn = false,
  ) {
    this.group = group
    this.#newborn = newborn
    this.#segmentBytesMax = segmentBytesMax
    this.#stored = stored
    this.#next = stored
    this.#schedule = schedule
    this.recovered = recoveredFrom(stored)
  }

  get stored(): StoredGroup {
    return this.#stored
  }

  get base(): BaseRecord {
    return this.#next.base
  }

  get end(): LogPosition {
    return endOf(this.#next)
  }

  get durable(): LogPosition {
    return endOf(this.#stored)
  }

  get newborn(): boolean {
    return this.#newborn
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  get holes(): readonly Hole[] {
    return this.#next.holes
  }

  segments(): readonly SegmentExtent[] {
    const { frames, count } = this.#stored
    const limits = { bytesMax: this.#segmentBytesMax, ageMaxMs: this.#segmentAgeMaxMs }
    return extentsOfFrames(frames.slice(0, count), limits)
  }

  limitSegmentAge(ageMs: number): void {
    this.#segmentAgeMaxMs = ageMs
  }

  damage(first: number, last: number): void {
    this.#stored = withHole(this.#stored, first, last)
    this.#next = withHole(this.#next, first, last)
    for (const operation of this.#queue) operation.after = withHole(operation.after, first, last)
  }

  write(write: LogWrite, done: WriteDone): void {
    this.#assertOpen()
    const before = this.#next
    let after: StoredGroup = {
      ...before,
      commit: Math.max(before.commit, write.commit),
      ballot: write.ballot ?? before.ballot,
    }
    let bytes = 0
    const [first] = write.frames
    if (first !== undefined) {
      const at = first.header.index - before.base.index - 1
      if (at < 0 || at > before.count) {
        throw new RangeError(
          `frame ${first.header.index} does not continue a log of (${before.base.index}, ${this.end.index}]`,
        )
      }
      const hole = holeAcross(before.holes, first.header.index - 1)
      if (hole !== undefined) throw new LogDamaged(this.group, hole)
      assertJoined(this.group, write.frames, at === 0 ? before.base : positionAfter(before.frames[at - 1]!))
      const kept = at === before.frames.length ? before.frames : before.frames.slice(0, at)
      for (const frame of write.frames) {
        kept.push(frame)
        bytes += frame.bytes.length
      }
      const holes = holesWithin(before.holes, before.base.index, first.header.index - 1)
      after = { ...after, frames: kept, count: kept.length, holes }
    }
    this.#enqueue({ bytes, after, done })
  }

  async read(from: number, to: number, bytesMax: number): Promise<readonly Frame[]> {
    this.#assertOpen()
    if (from <= this.base.index) throw compacted(this.group, `index ${from}`, `index ${this.base.index + 1}`)
    const hole = holeAt(this.holes, from)
    if (hole !== undefined) throw new LogDamaged(this.group, hole)
    const frames = this.readCached(from, to, bytesMax)
    if (frames === null) {
      throw new LogError(
        'OUT_OF_RANGE',
        `group ${this.group} ends at index ${this.end.index}; asked for [${from}, ${to})`,
      )
    }
    return frames
  }

  readCached(from: number, to: number, bytesMax: number): readonly Frame[] | null {
    const { base, frames, count, holes } = this.#next
    if (holeAt(holes, from) !== undefined) return null
    const nextHole = holes.find(({ before }) => before.index >= from)?.before.index ?? Number.POSITIVE_INFINITY
    const first = from - base.index - 1
    const stop = Math.min(to - base.index - 1, count, nextHole - base.index)
    if (first < 0 || first >= stop) return null
    let end = first
    for (let bytes = 0; end < stop; end++) {
      bytes += frames[end]!.bytes.length
      if (bytes > bytesMax && end > first) break
    }
    return frames.slice(first, end)
  }

  async indexOfOffset(offset: number): Promise<number> {
    return this.#indexOfOffset(offset)
  }

  async frameOfOffset(offset: number): Promise<Frame | undefined> {
    const { base, frames, count } = this.#next
    const at = this.#indexOfOffset(offset) - base.index - 1
    return at < count ? frames[at] : undefined
  }

  #indexOfOffset(offset: number): number {
    this.#assertOpen()
    const { base, frames, count } = this.#next
    if (offset < base.nextOffset) throw compacted(this.group, `offset ${offset}`, `offset ${base.nextOffset}`)
    return this.#outsideHoles(base.index + 1 + firstWhere(0, count, at => nextOffsetAfter(frames[at]!.header) > offset))
  }

  async offsetAtTime(timestamp: number): Promise<number> {
    this.#assertOpen()
    const { base, frames, count } = this.#next
    let at = count
    while (at > 0 && frames[at - 1]!.header.timestamp >= timestamp) at--
    this.#outsideHoles(base.index + 1 + at)
    return at < count ? frames[at]!.header.baseOffset : this.end.nextOffset
  }

  /** @throws LogDamaged if the entry at `index` is unreadable */
  #outsideHoles(index: number): number {
    const hole = holeAt(this.holes, index)
    if (hole !== undefined) throw new LogDamaged(this.group, hole)
    return index
  }

  trimPrefix(base: BaseRecord): Promise<void> {
    this.#assertOpen()
    const before = this.#next
    const hole = holeAcross(before.holes, base.index)
    if (hole !== undefined) return Promise.reject(new LogDamaged(this.group, hole))
    if (base.index <= before.base.index) return this.idle()
    const at = base.index - before.base.index
    if (at > before.count) throw new RangeError(`cannot trim to ${base.index}, the log ends at ${this.end.index}`)
    if (before.frames[at - 1]!.header.chain !== base.chain) {
      throw new RangeError(`the base record at ${base.index} does not belong to this log: its chain differs`)
    }
    const frames = before.frames.slice(at, before.count)
    const moved = { ...base, voidBelow: before.base.voidBelow }
    const commit = Math.max(before.commit, base.index)
    const holes = holesWithin(before.holes, base.index, Number.POSITIVE_INFINITY)
    const after = { ...before, base: moved, commit, frames, count: frames.length, holes }
    return new Promise((done, stopped) => this.#enqueue({ bytes: 0, after, done, stopped }))
  }

  reset(base: BaseRecord): Promise<void> {
    this.#assertOpen()
    const after = { ...this.#next, base, commit: base.index, frames: [], count: 0, holes: [] }
    return new Promise(resolve => this.#enqueue({ bytes: 0, after, done: resolve }))
  }

  async patch(frames: readonly Frame[], upTo?: LogPosition, after?: LogPosition): Promise<boolean> {
    this.#assertOpen()
    await this.idle()
    this.#assertOpen()
    const before = this.#next
    const range = repairedRange(this.group, before.holes, { frames, upTo, after })
    if (range === undefined) return false
    const patched = before.frames.slice(0, before.count)
    for (const frame of frames) patched[frame.header.index - before.base.index - 1] = frame
    const holes = before.holes.flatMap(hole => holesAround(hole, range))
    return new Promise((resolve, stopped) =>
      this.#enqueue({ bytes: 0, after: { ...before, frames: patched, holes }, done: () => resolve(true), stopped }),
    )
  }

  /** Resolves when everything that is queued now is durable, or never will be. */
  idle(): Promise<void> {
    return new Promise(done => this.#enqueue({ bytes: 0, after: this.#next, done, stopped: () => done() }))
  }

  /** Drops the queued log operations. Writes and resets never end; trims and patches fail. */
  stop(): void {
    this.#stopped = true
    this.#discard(this.#queue.splice(0))
  }

  #discard(operations: readonly Operation[]): void {
    for (const { stopped } of operations) stopped?.(new LogError('CLOSED', `the log of group ${this.group} is closed`))
  }

  #enqueue(operation: Operation): void {
    this.#newborn = false
    this.#next = operation.after
    this.#pendingBytes += operation.bytes
    this.#queue.push(operation)
    if (this.#scheduled) return
    this.#scheduled = true
    this.#schedule(() => this.#flush())
  }

  #flush(): void {
    this.#scheduled = false
    for (const operation of this.#queue.splice(0)) {
      if (this.#stopped) {
        this.#discard([operation])
        continue
      }
      this.#stored = operation.after
      this.#pendingBytes -= operation.bytes
      operation.done()
    }
  }

  #assertOpen(): void {
    if (this.#stopped) throw new LogError('CLOSED', `the log of group ${this.group} is closed`)
  }
}

function compacted(group: number, asked: string, first: string): LogError {
  return new LogError('COMPACTED', `group ${group} no longer holds ${asked}; its log starts at ${first}`)
}
