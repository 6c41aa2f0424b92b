/**
 * The writes of one Raft group that are in the journal but not yet in its segments. They precede everything in the
 * group's queue. Their frames stay in the tail cache, whose ring buffer reduces garbage collection.
 *
 * Invariant: they continue the newest segment, and no other operation changes the segments before they are written
 * there.
 */
import { type Frame, FrameKind } from '@millrace/record'
import { assertJoined, positionAfter } from '../contract/frame-sequence.ts'
import type { Ballot } from '../contract/log-store.ts'
import type { JournalUser, Submission } from '../journal/journal-writer.ts'
import type { GroupTail } from '../segments/group-tail.ts'
import type { LogWriter } from './log-writer.ts'
import type { QueuedChange, QueuedWrite } from './queued-writes.ts'
import type { StoreContext } from './store-context.ts'

/** Maximum size of a journaled write. A larger round is worth its own synced write. */
const SMALL_BYTES_MAX = 65_536
/**
 * Once a log has this many bytes in the journal, they are written to its segments without waiting for the journal to
 * rotate.
 */
const CHECKPOINT_BYTES = 524_288

export interface JournaledOwner {
  readonly group: number
  readonly replicaId: number
  readonly writer: LogWriter
  readonly queue: (QueuedWrite | QueuedChange)[]
  readonly tail: GroupTail
  readonly answer: (writes: readonly QueuedWrite[]) => void
  /** Called when the log may have something to flush. */
  readonly changed: () => void
  /** Called after journaled frames were written to the segments. */
  readonly checkpointed: () => void
}

export class JournaledWrites implements JournalUser {
  readonly #context: StoreContext
  readonly #owner: JournaledOwner
  readonly #pending: (Submission & { readonly writes: readonly QueuedWrite[] })[] = []
  #pendingBytes = 0
  /**
   * Frames that are in the journal but not yet in a segment. Normally they are read from the tail cache; this copy is
   * taken before a log truncation overwrites them there.
   */
  #detached: Frame[] | undefined
  #storedBytes = 0
  /** A pending journal checkpoint, which completes when the log's segments reach this index. */
  #wanted: { readonly index: number; readonly reached: () => void } | undefined
  /**
   * Whether the last round was large. If so, the journal is bypassed, because another large round would wait for
   * journaled frames to reach the segments.
   */
  #isBulk = false
  #isClosed = false

  constructor(context: StoreContext, owner: JournaledOwner) {
    this.#context = context
    this.#owner = owner
  }

  get hasPending(): boolean {
    return this.#pending.length > 0
  }

  /** The length of the frames that are durable in the journal alone. */
  get storedBytes(): number {
    return this.#storedBytes
  }

  get isCheckpointDue(): boolean {
    return this.#wanted !== undefined || this.#storedBytes >= CHECKPOINT_BYTES
  }

  /**
   * Index of the first journaled frame that is not yet in the segments, and so can be read only from memory. Infinity
   * if there is none.
   */
  get firstIndex(): number {
    return this.#isEmpty ? Number.POSITIVE_INFINITY : this.#owner.writer.end.index + 1
  }

  /**
   * Must be called before the tail cache replaces frames, because journaled frames must reach the segments before their
   * replacements.
   */
  detachFromTail(): void {
    this.#detached = this.#storedFrames()
  }

  /**
   * Moves a log's whole write queue to the journal if it consists of small appends. No flush may be working on the
   * queue.
   */
  takeQueue(ballot: Ballot, knownCommit: number): void {
    const { journal, limits } = this.#context
    const { group, replicaId, queue, writer } = this.#owner
    if (!journal.hasCapacity || this.#isBulk) return
    const appends = smallAppends(queue, this.#pending.at(-1)?.claim.lastIndex ?? writer.acknowledged.index)
    const heldBytes = this.#storedBytes + this.#pendingBytes
    if (
      appends === undefined ||
      heldBytes + appends.bytes > limits.roundBytesMax ||
      !writer.continuesSegment(heldBytes)
    )
      return
    const { frames, bytes } = appends
    const writes = queue.splice(0) as QueuedWrite[]
    const { index: lastIndex, term: lastTerm } = frames.at(-1)!.header
    const commit = writes.reduce((highest, { write }) => Math.max(highest, write.commit), knownCommit)
    const claim = {
      group,
      replicaId,
      generation: writer.generation,
      lastIndex,
      lastTerm,
      ballotTerm: ballot.term,
      commit,
    }
    const submission = { user: this, claim, frames, bytes, writes }
    if (this.#isEmpty) this.#detached = undefined
    this.#pending.push(submission)
    this.#pendingBytes += bytes
    journal.submit(submission)
  }

  /** Notes a round that bypassed the journal. */
  noteRound(bytes: number): void {
    this.#isBulk = bytes > SMALL_BYTES_MAX
    if (!this.#isBulk) this.#context.journal.noteSmallWrite()
  }

  /** Writes the journaled frames to the segments as one round. Only a flush of the log may call this. */
  async writeCheckpoint(ballot: Ballot, commit: number): Promise<void> {
    const { group, writer, checkpointed } = this.#owner
    const frames = this.#storedFrames()
    assertJoined(group, frames, writer.end)
    const bytes = this.#storedBytes
    if (!(await writer.append(frames, ballot, commit)) || this.#isClosed) return
    this.#detached = this.#detached?.filter(({ header }) => header.index > writer.end.index)
    this.#storedBytes -= bytes
    this.#context.space.unqueue(bytes)
    checkpointed()
    if (writer.end.index < (this.#wanted?.index ?? 0)) return
    this.#wanted?.reached()
    this.#wanted = undefined
  }

  stored(): void {
    if (this.#isClosed) return
    const { frames, bytes, writes } = this.#pending.shift()!
    this.#detached?.push(...frames)
    this.#pendingBytes -= bytes
    this.#storedBytes += bytes
    this.#owner.writer.noteJournaled(positionAfter(frames.at(-1)!))
    this.#context.space.queue(bytes)
    this.#owner.answer(writes)
    this.#owner.changed()
  }

  returned(): void {
    this.#owner.queue.unshift(...this.#pending.splice(0).flatMap(({ writes }) => writes))
    this.#pendingBytes = 0
    this.#owner.changed()
  }

  async checkpoint(): Promise<void> {
    if (this.#storedBytes === 0) return
    const { index } = this.#owner.writer.acknowledged
    await new Promise<void>(reached => {
      this.#wanted = { index, reached }
      this.#owner.changed()
    })
  }

  /** Lets the journal discard this log's frames without writing them to the segments. */
  close(): void {
    this.#isClosed = true
    this.#context.space.unqueue(this.#storedBytes)
    this.#detached = undefined
    this.#storedBytes = 0
    this.#wanted?.reached()
  }

  get #isEmpty(): boolean {
    return this.#storedBytes === 0 && !this.hasPending
  }

  #storedFrames(): Frame[] {
    const { tail, writer } = this.#owner
    const [from, to] = [writer.end.index + 1, writer.acknowledged.index + 1]
    return [...(this.#detached ?? tail.slice(from, to, Number.POSITIVE_INFINITY) ?? [])]
  }
}

/**
 * Collects the queued frames for the journal. Returns undefined unless the queue only appends a few bytes after
 * `lastIndex`, without votes, configurations or purges.
 */
function smallAppends(
  queue: readonly (QueuedWrite | QueuedChange)[],
  lastIndex: number,
): { readonly frames: readonly Frame[]; readonly bytes: number } | undefined {
  const frames: Frame[] = []
  let bytes = 0
  for (const queued of queue) {
    if (queued.kind !== 'write' || queued.write.ballot !== undefined || !queued.ballotDurable) return undefined
    bytes += queued.bytes
    if (bytes > SMALL_BYTES_MAX) return undefined
    for (const frame of queued.write.frames) {
      const { index, kind } = frame.header
      if (index !== lastIndex + frames.push(frame) || kind === FrameKind.configuration || kind === FrameKind.purge)
        return undefined
    }
  }
  return frames.length === 0 ? undefined : { frames, bytes }
}
