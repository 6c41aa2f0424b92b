/**
 * Writes the log of one Raft group: rounds, new segments, replacements of entries, and trims.
 *
 * Only one flush calls it at a time. Methods return false if they could not make their change durable. Then the store
 * is halted or closing, and the state of this object no longer matters. Invariant: a recovery would find at least
 * everything up to `end`.
 */

import { type Frame, FrameKind } from '@millrace/record'
import { lastUnreadable, type PatchFrames } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { Ballot, BaseRecord } from '../contract/log-store.ts'
import { type DiskFile, lacksSpace } from '../disk/disk.ts'
import { writeBaseFile } from '../files/base-file.ts'
import { zeroesAfter } from '../files/prepared-space.ts'
import { buildRound, type Round, type RoundContent } from '../files/round.ts'
import { SALT_BYTES, type UnreadRange } from '../files/round-record.ts'
import { decodeSegmentHeader, encodeSegmentHeader, type SegmentPredecessor } from '../files/segment-header.ts'
import type { FlushTask } from '../resources/flush-scheduler.ts'
import { NO_GAPS, nameOf, ownerOf, type Segment, segmentOf, segmentPath } from '../segments/segment.ts'
import { SegmentIndex } from '../segments/segment-index.ts'
import { LogRepair } from './log-repair.ts'
import type { LogState } from './log-state.ts'
import { createSegmentFile } from './new-segment.ts'
import { discardSegment } from './segment-trash.ts'
import type { StoreContext } from './store-context.ts'

/** The segment index is saved after this many new entries: about once per MiB of log. */
const INDEX_SAVE_ENTRIES = 64
/** How far a segment's creation time may be in the future. Normal clock corrections are smaller. */
const CREATED_AHEAD_MS = 60_000
const NO_ZEROES: Uint8Array = new Uint8Array(0)

export class LogWriter {
  readonly #context: StoreContext
  readonly #task: FlushTask
  readonly #state: LogState
  readonly repair: LogRepair
  /** The log rolls to a new segment at this age. */
  segmentAgeMaxMs: number
  #base: BaseRecord
  #segments: Segment[]
  #end: LogPosition
  /** The end of the entries that are durable in the journal alone. */
  #journaledEnd: LogPosition | undefined
  #configurations: readonly Frame[]
  #unreadConfiguration: number
  #generation: number
  #roundNumber: number
  #closed: boolean
  /** End of the preallocated space in the newest segment file. */
  #preparedEnd = 0
  #savingIndex: Promise<void> = Promise.resolve()

  constructor(context: StoreContext, task: FlushTask, state: LogState) {
    this.#context = context
    this.#task = task
    this.#state = state
    this.#base = state.base
    this.#segments = state.segments
    this.#end = state.end
    this.#configurations = state.configurations
    this.#unreadConfiguration = state.unreadConfiguration
    this.#generation = state.generation
    this.#roundNumber = state.roundNumber
    this.#closed = state.closedByRecovery
    this.segmentAgeMaxMs = context.limits.segmentAgeMaxMs
    this.repair = new LogRepair(context, state, this, state.patches)
  }

  get base(): BaseRecord {
    return this.#base
  }

  get end(): LogPosition {
    return this.#end
  }

  /** The end of the entries that are durable in segments. An alias of `end` that {@link LogParts} requires. */
  get durable(): LogPosition {
    return this.#end
  }

  /** The end of what is durable, in segments or in the journal. */
  get acknowledged(): LogPosition {
    return this.#journaledEnd ?? this.#end
  }

  get generation(): number {
    return this.#generation
  }

  /** Live segments, in order. */
  get segments(): readonly Segment[] {
    return this.#segments
  }

  /** Whether the newest segment could still take an append after growing by `bytes`, without rolling to a new one. */
  continuesSegment(bytes: number): boolean {
    const last = this.#segments.at(-1)
    if (last === undefined || this.#closed || last.isGone === true) return false
    if (last.end + bytes >= this.#context.limits.segmentBytesMax) return false
    if (this.#isHeaderIncomplete(last)) return false
    const ageMs = this.#context.clock.wallMs() - last.header.createdMs
    // Also roll a segment whose creation time is in the future because a clock was ahead. It would otherwise stay
    // active until that time.
    return ageMs < this.segmentAgeMaxMs && ageMs >= -CREATED_AHEAD_MS
  }

  /**
   * Whether a segment's header lacks an earlier Raft configuration, which was in a hole when the header was written.
   * Recovery relies on the newest header, so the log must roll before its rounds stop pointing to that hole.
   */
  #isHeaderIncomplete({ header: { base, configurations } }: Segment): boolean {
    return this.#configurations.some(
      ({ header: { index } }) => index <= base.index && !configurations.some(({ header }) => header.index === index),
    )
  }

  noteJournaled(end: LogPosition): void {
    this.#journaledEnd = end
    this.#updateMark()
  }

  /**
   * Writes frames as one round, except that an entry that begins a purge starts a new segment. Frames at or below the
   * log end replace everything from there on.
   */
  async append(frames: readonly Frame[], ballot: Ballot, commit: number): Promise<boolean> {
    const purgeAt = frames.findLastIndex(({ header }) => header.kind === FrameKind.purge)
    if (purgeAt > 0)
      return (
        (await this.append(frames.slice(0, purgeAt), ballot, commit)) &&
        (await this.append(frames.slice(purgeAt), ballot, commit))
      )
    const first = frames[0]!.header.index
    const truncates = first <= this.#end.index
    const before = truncates ? await this.repair.positionOf(first - 1) : this.#end
    const configurations = this.#configurationsWith(frames, before.index, commit)
    const unread = this.#stillUnread(configurations, before.index, commit)
    const newest = configurations.at(-1)?.header.index ?? this.#base.configurationIndex
    const configurationIndex = Math.max(newest, unread?.last ?? 0)
    const content: RoundContent = { frames, before, configurationIndex, unread, ballot, commit }
    const written =
      purgeAt === 0 || this.#needsSegment(truncates)
        ? await this.#appendInNewSegment(content, truncates || this.#closed)
        : await this.#appendInPlace(content)
    if (!written) return false
    this.#configurations = configurations
    this.#unreadConfiguration = unread?.last ?? 0
    if (this.#end.index === this.#journaledEnd?.index) this.#journaledEnd = undefined
    this.#updateMark()
    return true
  }

  /** The entries up to `end` among which a hole may hide the Raft configuration in force, if any. */
  #stillUnread(configurations: readonly Frame[], end: number, commit: number): UnreadRange | undefined {
    if (this.#unreadConfiguration === 0) return undefined
    const inForce = configurations.findLast(({ header }) => header.index <= commit)?.header.index ?? 0
    const { holes } = this.repair
    const last = lastUnreadable(holes, inForce, Math.min(this.#unreadConfiguration, end))
    return last === 0 ? undefined : { first: holes.find(hole => hole.last.index > inForce)!.before.index + 1, last }
  }

  /**
   * Writes frames that repair a hole.
   * @returns true if durable, false if they fill no hole, null if the store is halted or closing
   */
  async patch(patch: PatchFrames, ballot: Ballot, commit: number): Promise<boolean | null> {
    const generation = Math.max(1, this.#generation)
    const configurations = patch.frames.filter(frame => frame.header.kind === FrameKind.configuration)
    const configurationIndex = configurations.at(-1)?.header.index ?? 0
    const patched = await this.repair.patch(this.#task, patch, { ballot, commit, configurationIndex, generation })
    if (patched !== true) return patched
    const known = this.#configurations.filter(
      ({ header }) => !configurations.some(c => c.header.index === header.index),
    )
    this.#configurations = [...known, ...configurations].sort((a, b) => a.header.index - b.header.index)
    return true
  }

  /** Advances the log's base, and moves segments that are wholly below it to the trash. */
  async trim(base: BaseRecord): Promise<boolean> {
    const moved = { ...base, voidBelow: this.#base.voidBelow }
    if (!(await this.#writeBase(moved))) return false
    this.#configurations = this.#configurations.filter(frame => frame.header.index > base.index)
    const last = this.#segments.at(-1)
    const below = this.#segments.filter(segment => segment !== last && segment.limit <= base.index)
    this.#segments = this.#segments.filter(segment => !below.includes(segment))
    await this.repair.dropBelow(base.index)
    return this.#discard(below)
  }

  /** Discards the log and starts again at `base`. */
  async reset(base: BaseRecord): Promise<boolean> {
    const voidBelow = this.#generation + 1
    if (!(await this.#writeBase({ ...base, voidBelow }))) return false
    const all = this.#segments
    await this.#closeFile()
    this.#segments = []
    this.#configurations = []
    this.#unreadConfiguration = 0
    await this.repair.voidAbove(0)
    this.#generation = voidBelow
    this.#end = this.#base
    this.#closed = false
    this.#updateMark()
    return this.#discard(all)
  }

  async close(): Promise<void> {
    await this.#closeFile()
  }

  #needsSegment(truncates: boolean): boolean {
    // Frames copied from the journal go into the newest segment, unless its file is gone. Retention was already told
    // that they belong to it, so a new segment would shift the boundaries that it relies on.
    if (this.#journaledEnd !== undefined) return this.#segments.at(-1)!.isGone === true
    return truncates || !this.continuesSegment(0)
  }

  async #appendInPlace(content: RoundContent): Promise<boolean> {
    const { faults, limits, writeFiles } = this.#context
    const segment = this.#segments.at(-1)!
    const file = writeFiles.take(segment.path) ?? (await this.#openFile(segment))
    const { generation, salt, group } = segment.header
    const location = { generation, salt, group, number: ++this.#roundNumber, position: segment.end }
    const round = buildRound({ ...location, previousPosition: segment.lastRound }, content)
    const { segmentBytesMax } = limits
    const preparedEnd = this.#preparedEnd
    const extent = { start: segment.end, end: round.end, segmentBytesMax, preparedEnd }
    let zeroes = faults.hasReserve ? zeroesAfter(extent) : NO_ZEROES
    const write = async (): Promise<void> => {
      if (zeroes.length > 0) {
        try {
          await file.writev([...round.buffers, zeroes], segment.end)
          this.#preparedEnd = Math.max(preparedEnd, round.end + zeroes.length)
          return
        } catch (error) {
          // There is no space for preallocation, so retry immediately with the round alone.
          if (!lacksSpace(error)) throw error
          zeroes = NO_ZEROES
        }
      }
      await file.writev(round.buffers, segment.end)
    }
    const isDurable = await faults.writeThrough(this.#task, segment.path, write)
    writeFiles.keep(segment.path, file)
    if (!isDurable) return false
    this.#recordRound(segment, segment.end, round, content)
    return true
  }

  /** Opens the newest segment for writes that are durable when they return. */
  async #openFile(segment: Segment): Promise<DiskFile> {
    const file = await this.#context.disk.open(segment.path, 'writeThrough')
    // Bytes after the end of the log are preallocated space.
    this.#preparedEnd = await file.size()
    return file
  }

  /**
   * Writes header and round under a temporary name, makes them durable, and then renames the file. After a crash,
   * either all of it exists or nothing.
   */
  async #appendInNewSegment(content: RoundContent, nextGeneration: boolean): Promise<boolean> {
    const { clock, random } = this.#context
    const { group, folder } = this.#state
    const { before } = content
    const generation = Math.max(1, this.#generation + (nextGeneration ? 1 : 0))
    const salt = new Uint8Array(SALT_BYTES)
    random(salt)
    const predecessor = await this.#predecessorOf(before.index)
    const configurations = this.#configurations.filter(frame => frame.header.index <= before.index)
    const createdMs = clock.wallMs()
    const path = segmentPath(folder, before.index, generation)
    const chained = { generation, salt, group, base: before, predecessor }
    const head = encodeSegmentHeader({ ...chained, createdMs, recycledBytes: 0, configurations })
    const location = {
      generation,
      salt,
      group,
      number: ++this.#roundNumber,
      position: head.length,
      previousPosition: 0,
    }
    const round = buildRound(location, content)
    const buffers = [head, ...round.buffers]
    if (!(await createSegmentFile(this.#context, this.#task, { folder, path, buffers }))) return false
    await this.#closeFile()
    this.#generation = generation
    this.#closed = false
    const header = decodeSegmentHeader(head)
    if (typeof header === 'string') throw new RangeError(`a new segment header cannot be decoded: ${header}`)
    return this.#addSegment(
      { header, path, limit: 0, end: 0, lastRound: 0, framesEnd: 0, index: new SegmentIndex(), gaps: NO_GAPS },
      round,
      content,
    )
  }

  /** Adds a new segment, and removes the segments that it supersedes. */
  async #addSegment(segment: Segment, round: Round, content: RoundContent): Promise<boolean> {
    const base = content.before.index
    const previous = this.#segments.at(-1)
    if (previous !== undefined) {
      previous.index?.cutAbove(base)
      await this.#saveIndex(previous)
      previous.index = null
    }
    for (const old of this.#segments) {
      if (old.limit <= base) continue
      old.limit = base
      await this.#context.reader.forget(old)
    }
    await this.repair.voidAbove(base)
    const isLive = (old: Segment): boolean => old.header.base.index < old.limit && old.limit > this.#base.index
    const dead = this.#segments.filter(old => !isLive(old))
    this.#segments = [...this.#segments.filter(isLive), segment]
    this.#recordRound(segment, segment.header.length, round, content)
    return this.#discard(dead)
  }

  /** Updates the segment's sparse index and the log's end after a round has become durable. */
  #recordRound(segment: Segment, position: number, round: Round, content: RoundContent): void {
    let chain = content.before.chain
    let at = round.framesEnd - content.frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    for (const frame of content.frames) {
      segment.index!.offer(frame, at, chain, position)
      chain = frame.header.chain
      at += frame.bytes.length
    }
    segment.lastRound = position
    segment.end = round.end
    segment.framesEnd = round.framesEnd
    segment.limit = round.after.index
    this.#end = round.after
    this.#context.counters.bytesWritten += round.end - position
    this.#context.space.wrote(round.end - position)
    if (segment.index!.unsaved >= INDEX_SAVE_ENTRIES) void this.#saveIndex(segment)
  }

  async #predecessorOf(index: number): Promise<SegmentPredecessor | null> {
    if (index === this.#base.index) return null
    const segment = segmentOf(this.#segments, index)
    if (segment === undefined) throw new RangeError(`group ${this.#state.group} has no segment with entry ${index}`)
    const isLast = segment === this.#segments.at(-1) && index === segment.limit
    const end = isLast ? segment.framesEnd : await this.repair.endOf(segment, index)
    const { base, generation } = nameOf(segment, index)
    return { base, generation, end }
  }

  /**
   * The configuration frames to remember after `frames` are written behind entry `keptUpTo`: the newest committed one
   * and all later ones.
   */
  #configurationsWith(frames: readonly Frame[], keptUpTo: number, commit: number): readonly Frame[] {
    const fresh = frames.filter(frame => frame.header.kind === FrameKind.configuration)
    const kept = this.#configurations.filter(frame => frame.header.index <= keptUpTo)
    if (fresh.length === 0 && kept.length === this.#configurations.length) return this.#configurations
    const all = [...kept, ...fresh]
    const inForce = all.findLastIndex(frame => frame.header.index <= commit)
    return inForce > 0 ? all.slice(inForce) : all
  }

  async #writeBase(base: BaseRecord): Promise<boolean> {
    const { faults, disk } = this.#context
    const { group, replicaId, folder } = this.#state
    const file = { group, replicaId, base }
    const write = (): Promise<void> => writeBaseFile(disk, folder, file)
    if (!(await faults.retryOutOfSpace(this.#task, `${folder}/base`, write))) return false
    this.#base = base
    return true
  }

  /**
   * Moves segments to the trash, oldest first, so that the remaining ones always form a log. A segment that cannot be
   * moved is still ignored, because it is superseded or below the base. The next start tries again.
   */
  async #discard(segments: readonly Segment[]): Promise<boolean> {
    for (const segment of segments) {
      await this.#context.reader.forget(segment)
      await discardSegment(this.#context, this.#state.group, segment.path)
    }
    return !this.#context.faults.halted
  }

  #updateMark(): void {
    const last = this.#segments.at(-1)
    this.#context.mark.note(this.#state.group, {
      generation: this.#generation,
      position: last?.end ?? 0,
      lastIndex: this.acknowledged.index,
      lastTerm: this.acknowledged.term,
    })
  }

  /**
   * Appends new entries to a segment's index file, one write at a time. After a failure, the segment is rescanned when
   * its index is needed.
   */
  #saveIndex(segment: Segment): Promise<void> {
    const { index } = segment
    if (index === null || index.unsaved === 0) return this.#savingIndex
    const { disk, onProblem } = this.#context
    this.#savingIndex = this.#savingIndex
      .then(() => index.save(disk, this.#state.folder, ownerOf(segment)))
      .catch((error: Error) => onProblem(error))
    return this.#savingIndex
  }

  async #closeFile(): Promise<void> {
    const last = this.#segments.at(-1)
    if (last === undefined) return
    await this.#saveIndex(last)
    await this.#context.writeFiles.take(last.path)?.close()
  }
}
