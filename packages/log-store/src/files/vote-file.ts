/**
 * The vote file: term and vote of every replica of the node, in two copies in separate blocks. A change is confirmed
 * after both copies were written, each with an fdatasync of its own, so that one copy is valid at any moment.
 *
 * Invariant: a callback runs only when its change, or a newer one of the same Raft group, is in both copies. Changes
 * that arrive during a write are combined in the next one. Layout: docs/internals/log-format.md, "Vote file".
 */
import { LogError } from '../contract/log-error.ts'
import { type Disk, type DiskFile, openIfExists } from '../disk/disk.ts'
import type { FlushScheduler, FlushTask } from '../resources/flush-scheduler.ts'
import type { StorageFaults } from '../resources/storage-faults.ts'
import {
  encodeVoteSlot,
  newerCopy,
  ReplicaState,
  readVoteSlot,
  VOTE_BLOCK_BYTES,
  VOTE_SLOT_BYTES,
  VOTE_SLOTS_PER_BLOCK,
  type VoteSlot,
} from './vote-slot.ts'

export const VOTE_FILE_NAME = 'votes'

/** The mutable fields of a vote file slot. */
export type VoteChange = Partial<Omit<VoteSlot, 'slot' | 'sequence' | 'group'>>

export class VoteFile implements FlushTask {
  /** Vote writes are flushed first, because elections wait for them. */
  readonly urgent = true
  readonly #file: DiskFile
  readonly #path: string
  readonly #faults: StorageFaults
  readonly #scheduler: FlushScheduler
  /** The newest content of each Raft group's slot in the vote file, durable or being written. */
  readonly #slots = new Map<number, VoteSlot>()
  readonly #blocks: Uint8Array[] = []
  /** Unreadable slots of the vote file. They are never reassigned to another Raft group. */
  readonly #unreadable = new Set<number>()
  #changed = new Set<number>()
  #waiting: (() => void)[] = []
  #nextSlot = 0

  private constructor(file: DiskFile, path: string, faults: StorageFaults, scheduler: FlushScheduler) {
    this.#file = file
    this.#path = path
    this.#faults = faults
    this.#scheduler = scheduler
  }

  /** Opens or creates the vote file and reads the newer copy of each replica's slot. Writes no votes yet. */
  static async open(disk: Disk, folder: string, faults: StorageFaults, scheduler: FlushScheduler): Promise<VoteFile> {
    const path = `${folder}/${VOTE_FILE_NAME}`
    const there = await openIfExists(disk, path, 'write')
    const file = there ?? (await disk.open(path, 'create'))
    try {
      if (there === null) await disk.syncFolder(folder)
      const votes = new VoteFile(file, path, faults, scheduler)
      const bytes = new Uint8Array(await file.size())
      await file.read(bytes, 0)
      votes.#load(bytes)
      return votes
    } catch (error) {
      await file.close()
      throw error
    }
  }

  get dirty(): boolean {
    return this.#changed.size > 0
  }

  /** All readable slots of the vote file. */
  slots(): Iterable<VoteSlot> {
    return this.#slots.values()
  }

  slotOf(group: number): VoteSlot | undefined {
    return this.#slots.get(group)
  }

  /**
   * Updates a Raft group's slot in the vote file, assigning one if needed. `done` runs when both copies are durable.
   */
  change(group: number, change: VoteChange, done: () => void): void {
    const before = this.#slots.get(group) ?? this.#newSlot(group)
    this.#slots.set(group, { ...before, ...change, sequence: before.sequence + 1 })
    this.#changed.add(group)
    this.#waiting.push(done)
    this.#scheduler.request(this)
  }

  /** Like {@link change}, and resolves when both copies are durable. */
  write(group: number, change: VoteChange): Promise<void> {
    return new Promise(resolve => this.change(group, change, resolve))
  }

  /**
   * Rewrites both copies of every replica's term and vote, because the values read at startup may have been only in the
   * page cache.
   */
  async rewriteAll(): Promise<void> {
    if (this.#slots.size === 0) return
    for (const group of this.#slots.keys()) this.#changed.add(group)
    await new Promise<void>(resolve => {
      this.#waiting.push(resolve)
      this.#scheduler.request(this)
    })
  }

  async flush(): Promise<void> {
    const groups = this.#changed
    const waiting = this.#waiting
    this.#changed = new Set()
    this.#waiting = []
    const blocks = this.#encode(groups)
    for (const copy of [0, 1]) {
      if (!(await this.#writeCopy(blocks, copy))) return
    }
    for (const done of waiting) if (!this.#faults.halted) done()
  }

  close(): Promise<void> {
    return this.#file.close()
  }

  /**
   * Writes the changed blocks to one of the vote file's two copies, durably.
   * @returns false after a fatal error
   */
  async #writeCopy(blocks: ReadonlySet<number>, copy: number): Promise<boolean> {
    // Write the blocks concurrently: a thousand Raft groups span many blocks, and each await costs an event loop
    // iteration.
    const write = async (): Promise<void> => {
      const writes = [...blocks].map(block =>
        this.#file.writev([this.#blocks[block]!], (2 * block + copy) * VOTE_BLOCK_BYTES),
      )
      const failed = (await Promise.allSettled(writes)).find(result => result.status === 'rejected')
      if (failed !== undefined) throw failed.reason
    }
    if (!(await this.#faults.retryOutOfSpace(this, this.#path, write))) return false
    return this.#faults.sync(this.#path, () => this.#file.datasync())
  }

  #encode(groups: ReadonlySet<number>): ReadonlySet<number> {
    const blocks = new Set<number>()
    for (const group of groups) {
      const slot = this.#slots.get(group)!
      const block = Math.floor(slot.slot / VOTE_SLOTS_PER_BLOCK)
      const at = (slot.slot % VOTE_SLOTS_PER_BLOCK) * VOTE_SLOT_BYTES
      while (this.#blocks.length <= block) this.#blocks.push(new Uint8Array(VOTE_BLOCK_BYTES))
      encodeVoteSlot(slot, this.#blocks[block]!.subarray(at, at + VOTE_SLOT_BYTES))
      blocks.add(block)
    }
    return blocks
  }

  #newSlot(group: number): VoteSlot {
    while (this.#unreadable.has(this.#nextSlot)) this.#nextSlot++
    const slot = this.#nextSlot++
    const nothing = {
      replicaId: 0,
      state: ReplicaState.intended,
      term: 0,
      vote: 0,
      uncertainIndex: 0,
      uncertainTerm: 0,
    }
    return { slot, sequence: 0, group, ...nothing }
  }

  #load(bytes: Uint8Array): void {
    const blocks = Math.ceil(bytes.length / (2 * VOTE_BLOCK_BYTES))
    const padded = new Uint8Array(blocks * 2 * VOTE_BLOCK_BYTES)
    padded.set(bytes)
    for (let slot = 0; slot < blocks * VOTE_SLOTS_PER_BLOCK; slot++) {
      const a = readVoteSlot(padded, slot, 0)
      const b = readVoteSlot(padded, slot, 1)
      if (a === 'never' && b === 'never') continue
      this.#nextSlot = slot + 1
      this.#take(slot, newerCopy(a, b))
    }
    // Keep the vote file's blocks in memory, since they are always written whole. Unreadable slots keep their bytes;
    // the others get the newer of their two copies.
    for (let block = 0; block < blocks; block++) {
      this.#blocks.push(padded.slice(2 * block * VOTE_BLOCK_BYTES, (2 * block + 1) * VOTE_BLOCK_BYTES))
    }
    this.#encode(new Set(this.#slots.keys()))
  }

  #take(slot: number, winner: VoteSlot | null): void {
    if (winner === null) {
      this.#unreadable.add(slot)
      return
    }
    if (this.#slots.has(winner.group)) {
      throw new LogError(
        'DAMAGED',
        `${this.#path}: group ${winner.group} has two slots; restore the node's own copy of the file`,
      )
    }
    this.#slots.set(winner.group, winner)
  }
}
