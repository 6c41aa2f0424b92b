/**
 * The access of one replica to its log: seals new entries, writes, installs snapshots, trims and fetches. Every request
 * is noted in the {@link StorageRecord}, which the invariants check, before it is made and when it is durable.
 */
import { type GroupLog, LogError, type LogWrite } from '@millrace/log-store'
import type { FetchRequest, LogIndex } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import { invariant, Violation } from './invariants/violation.ts'
import { baseOf, type LogBase, recordOf } from './log-image.ts'
import { frameOf, imageOf, type SimSnapshot, type StateImage, seal } from './payload.ts'
import type { Replica } from './replica.ts'
import type { SimAppendTask, StorageRecord, StorageRequest } from './storage-record.ts'
import type { World } from './world.ts'

const BASES_KEPT = 4
/** Writes per check of the disk. A check costs as much as a write. */
const WRITES_PER_CHECK = 4

type WriteRequest = Extract<StorageRequest, { kind: 'write' }>

export class ReplicaStorage {
  readonly #world: World
  readonly #replica: Replica
  readonly #log: GroupLog
  readonly #record: StorageRecord
  /** Recent bases of the log in this process, by index. The core may still refer to the previous one. */
  readonly #bases: Map<LogIndex, LogBase> = new Map()
  /** Term, vote and commit index in the newest output of the core. */
  #term: number
  #vote: number
  #commit: LogIndex
  #writes = 0

  constructor(world: World, replica: Replica, log: GroupLog) {
    this.#world = world
    this.#replica = replica
    this.#log = log
    this.#record = replica.disk
    this.#term = replica.disk.term
    this.#vote = replica.disk.vote
    this.#commit = replica.disk.commit
    this.#noteBase(this.#record.view.base)
  }

  /** Seals the new entries of a leader, before they are written or sent. */
  seal({ entries, snapshot }: SimAppendTask): void {
    const first = entries[0]
    if (first === undefined) return
    const { view } = this.#record
    let before = snapshot === undefined ? view.position(first.index - 1) : imageOf(snapshot).base
    for (const entry of entries) {
      invariant(
        before !== undefined,
        'writes join the log',
        () => `${this.#replica.name} writes entry ${entry.index} after ${view.lastIndex}`,
      )
      seal(entry, this.#replica.group.id, before, this.#replica.node.stampMs)
      const { header } = frameOf(entry)
      before = { ...header, nextOffset: header.baseOffset + header.recordCount }
    }
  }

  /** Stores a task: hard state, then snapshot, then entries. Its responses are sent once all of it is durable. */
  store(task: SimAppendTask): void {
    const { hardState, snapshot, entries } = task
    const voted = hardState !== undefined && (hardState.term !== this.#term || hardState.vote !== this.#vote)
    if (hardState !== undefined) {
      this.#term = hardState.term
      this.#vote = hardState.vote
      this.#commit = hardState.commit
    }
    let ballot = voted ? { term: this.#term, vote: this.#vote } : undefined
    if (snapshot !== undefined) {
      if (ballot !== undefined) this.#write({ kind: 'write', entries: [], ballot, commit: this.#commit }, () => {})
      ballot = undefined
      this.#install(snapshot)
    }
    if (snapshot === undefined && entries.length === 0 && ballot === undefined && this.#record.idle) {
      this.#replica.written(task)
      return
    }
    const request: WriteRequest = { kind: 'write', entries, commit: this.#commit, ...(ballot && { ballot }) }
    this.#write(request, () => this.#replica.written(task))
  }

  /** Stores that the end of the log is certain: it has matched the log of a leader. */
  clearUncertain(): void {
    this.#write({ kind: 'write', entries: [], commit: this.#commit, clearsUncertain: true }, () => {})
  }

  trim(base: LogBase): void {
    this.#noteBase(base)
    const request: StorageRequest = { kind: 'trim', base }
    this.#record.noteRequest(request)
    this.#log.trimPrefix(recordOf(base)).then(
      () => {
        this.#record.confirm(request)
        this.#guarded(() => this.#replica.trimmed(base.index, base.term))
      },
      error => this.#refused(error),
    )
  }

  /** A snapshot of the log's base with a state. */
  snapshotAt(base: LogBase, state: StateImage): SimSnapshot {
    const { index, term, configuration, configurationIndex } = base
    return { index, term, configuration, configurationIndex, payload: { state, base: recordOf(base) } }
  }

  /** Adds base and state to a snapshot that the core has created from the base of its log. */
  fill(snapshot: SimSnapshot, state: StateImage): void {
    if (snapshot.payload !== null) return
    const base = this.#bases.get(snapshot.index)
    if (base === undefined)
      throw new Error(`${this.#replica.name} sends a snapshot of ${snapshot.index}, which is not a base`)
    snapshot.payload = { state, base: recordOf(base) }
  }

  fetch(
    { from, to, bytesMax }: FetchRequest,
    fetched: (frames: readonly Frame[]) => void,
    failed: (reason: 'io' | 'damaged' | 'compacted') => void,
  ): void {
    const bytes = Math.max(1, bytesMax)
    const cached = this.#log.readCached(from, to, bytes)
    if (cached !== null) {
      fetched(cached)
      return
    }
    this.#log.read(from, to, bytes).then(fetched, (error: unknown) => {
      if (!(error instanceof LogError)) this.#world.fail(error)
      else failed(error.code === 'COMPACTED' ? 'compacted' : error.code === 'DAMAGED' ? 'damaged' : 'io')
    })
  }

  #install(snapshot: SimSnapshot): void {
    const { state, base: record } = imageOf(snapshot)
    const base = baseOf(record)
    this.#noteBase(base)
    // The state before the base of the log: in between, the state may be ahead of the log, but never behind.
    if (state.index > this.#record.checkpoint.index) this.#record.checkpoint = state
    this.#record.noteRequest({ kind: 'reset', base })
    this.#log.reset(record).catch((error: unknown) => this.#refused(error))
  }

  #write(request: WriteRequest, done: () => void): void {
    const { entries, ballot, commit, clearsUncertain } = request
    this.#record.noteRequest(request)
    const write: LogWrite = {
      frames: entries.map(frameOf),
      commit,
      ...(ballot && { ballot }),
      ...(clearsUncertain && { clearsUncertain }),
    }
    try {
      this.#log.write(write, () => {
        this.#record.confirm(request)
        this.#guarded(() => {
          if (entries.length > 0 && ++this.#writes % WRITES_PER_CHECK === 0)
            this.#checkSynced(write.frames.at(-1)!.bytes)
          done()
        })
      })
    } catch (error) {
      this.#refused(error)
    }
  }

  /** What the store has confirmed must survive a power loss. */
  #checkSynced(frame: Uint8Array): void {
    const { group, node } = this.#replica
    invariant(
      // A checkpoint may be under way when the journal confirms a write.
      node.disk.isNewestSegmentDurable(`log/groups/${group.id}`) || node.disk.isDurableInJournal(frame),
      'a write is confirmed only after its sync',
      () => `${this.#replica.name} was told that ${this.#record.durable.lastIndex} is durable`,
    )
  }

  /**
   * The node removes a group whose log is damaged, and dropping a removed replica's log ends its pending requests. The
   * store must not refuse for any other reason.
   */
  #refused(error: unknown): void {
    const { group, id } = this.#replica
    const code = error instanceof LogError ? error.code : undefined
    if (code === 'DAMAGED' || (code === 'CLOSED' && !group.replicas.has(id))) return
    this.#world.fail(
      new Violation('the store accepts what continues the log', `${this.#replica.name}: ${String(error)}`),
    )
  }

  #noteBase(base: LogBase): void {
    this.#bases.set(base.index, base)
    for (const index of this.#bases.keys()) if (this.#bases.size > BASES_KEPT) this.#bases.delete(index)
  }

  /**
   * Runs a callback of the store. A violation goes to the simulation: to the store it would look like a failed write.
   */
  #guarded(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.#world.fail(error)
    }
  }
}
