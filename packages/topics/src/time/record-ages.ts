/**
 * The age of the records on this node, for retention and for reads by time. A wrong clock never makes a record look
 * older than it is. Combines the time that was observed to pass ({@link ObservedTime}) with the arrival times of
 * records whose timestamps lie in the future ({@link ArrivalMarks}).
 *
 * The time in a backup does not count. A node cannot know how long that was, so it counts no time between the last
 * segment before a restore and the first one after it, except for the time since it has learnt of the restore.
 *
 * These notes are saved beside the log and survive a restart. When they are lost, records are kept for longer.
 */
import type { SegmentExtent } from '@millrace/log-store'
import type { NodeEvent } from '@millrace/raft-node'
import type { TimelineStart } from '@millrace/record'
import { type ArrivalMark, ArrivalMarks } from './arrival-marks.ts'
import { isNear, type NodeClocks } from './cluster-time.ts'
import { type Gap, ObservedTime } from './observed-time.ts'

/** A small file that is always replaced as a whole. */
export interface NotesFile {
  /** @returns undefined if the file does not exist */
  load(): Promise<string | undefined>
  save(text: string): Promise<void>
}

interface Notes {
  readonly wallMs: number
  readonly gaps: readonly Gap[]
  readonly arrivals: Readonly<Record<string, readonly ArrivalMark[]>>
  readonly restore?: NoticedRestore | undefined
}

/** The newest restore or recovery of the cluster, and when this node has first seen it. */
interface NoticedRestore {
  readonly timeline: number
  readonly atMs: number
}

/**
 * The file that determines record ages is saved this often even without changes, to record that the node still runs.
 */
const SAVE_EVERY_MS = 600_000

export class RecordAges {
  readonly #clocks: NodeClocks
  readonly #startedMs: { readonly wallMs: number; readonly uptimeMs: number }
  readonly #file: NotesFile | undefined
  readonly #log: (event: NodeEvent) => void
  /** Arrival times of records with future timestamps, by Raft group. */
  readonly #arrivals = new Map<number, ArrivalMarks>()
  #time: ObservedTime | undefined
  #restore: NoticedRestore | undefined
  #wallMs = 0
  #savedMs = 0
  #isDirty = false
  #failure = ''
  #saving: Promise<void> = Promise.resolve()

  /** @param clocks read immediately, so that every later clock jump is detected */
  constructor(clocks: NodeClocks, file: NotesFile | undefined, log: (event: NodeEvent) => void) {
    this.#clocks = clocks
    this.#startedMs = { wallMs: clocks.wallMs(), uptimeMs: this.#uptimeMs() }
    this.#file = file
    this.#log = log
  }

  /**
   * Must be called before the ages of records are used.
   *
   * @param wallMs time of day
   * @param isConfirmed whether another node agrees with it
   * @returns how far the time of day has jumped since the last call, in milliseconds
   */
  async pass(wallMs: number, isConfirmed: boolean): Promise<number> {
    this.#time ??= await this.#begin()
    this.#wallMs = wallMs
    return this.#time.pass(wallMs, this.#uptimeMs(), isConfirmed)
  }

  /**
   * Samples the high watermark against the local clock while the log has timestamps in the future. Retention cannot
   * derive ages from those, and uses these arrival times instead. Uncommitted records are excluded, because they may be
   * replaced.
   */
  noteArrivals(group: number, newestTimestamp: number, logStart: number, highWatermark: number): void {
    const marks = this.#arrivals.get(group)
    marks?.forgetBelow(logStart)
    if (!this.#isAhead(newestTimestamp)) {
      if (marks?.all.length === 0) this.#arrivals.delete(group)
      return
    }
    const noted = marks ?? new ArrivalMarks()
    this.#arrivals.set(group, noted)
    if (noted.note(highWatermark, this.#wallMs)) this.#isDirty = true
  }

  /** @param restores the restores and recoveries of a partition, the oldest first */
  noteRestores(restores: readonly TimelineStart[]): void {
    const timeline = restores.at(-1)?.id
    if (timeline === undefined || timeline === this.#restore?.timeline) return
    this.#restore = { timeline, atMs: this.#wallMs }
    this.#isDirty = true
  }

  /**
   * The same segments, with `newestTimestamp` replaced so that it gives the known age of the newest record.
   *
   * @param restores as in {@link noteRestores}
   */
  datedByAge(
    group: number,
    segments: readonly SegmentExtent[],
    restores: readonly TimelineStart[],
  ): readonly SegmentExtent[] {
    const restore = this.#restore?.timeline === restores.at(-1)?.id ? this.#restore : undefined
    const sinceRestoreMs = restore === undefined ? 0 : this.#ageOf(restore.atMs)
    const dated: SegmentExtent[] = []
    let elapsedMs = 0
    let ageMs = 0
    for (let at = segments.length - 1; at >= 0; at--) {
      const segment = segments[at]!
      const laterElapsedMs = elapsedMs
      // Records arrive in log order, so a record is at least as old as every later one.
      elapsedMs = Math.max(elapsedMs, this.#ageOfNewest(group, segment))
      const precedesRestore = restores.some(({ offset }) => mayBeLastBefore(offset, segments, at))
      if (precedesRestore) ageMs = Math.max(ageMs, Math.min(elapsedMs, sinceRestoreMs))
      else ageMs += elapsedMs - laterElapsedMs
      dated.push({ ...segment, newestTimestamp: this.#wallMs - ageMs })
    }
    return dated.reverse()
  }

  /** An offset below which every record arrived before `timeMs`, whatever its timestamp is. */
  reachedBefore(group: number, timeMs: number): number {
    return this.#arrivals.get(group)?.reachedBefore(timeMs) ?? 0
  }

  /**
   * Saves the clock jumps and record arrival times from which retention computes ages, if they have changed. Forgets
   * Raft groups that are not in `groups`. Never rejects: when saving fails, records may be kept for longer after a
   * restart.
   */
  async save(groups: ReadonlySet<number>): Promise<void> {
    for (const group of this.#arrivals.keys()) if (!groups.has(group)) this.#arrivals.delete(group)
    const isDue = this.#isDirty || Math.abs(this.#wallMs - this.#savedMs) >= SAVE_EVERY_MS
    if (isDue) await this.#save()
  }

  /** Saves the time at shutdown, so that retention counts the period since the last save towards the age of records. */
  async close(): Promise<void> {
    if (this.#time !== undefined) await this.#save()
  }

  #isAhead(timestamp: number): boolean {
    return timestamp > this.#wallMs && !isNear(timestamp, this.#wallMs)
  }

  #ageOfNewest(group: number, { newestTimestamp, nextOffset }: SegmentExtent): number {
    const arrivedMs = this.#arrivals.get(group)?.arrivedBy(nextOffset) ?? this.#wallMs
    const stampedMs = this.#isAhead(newestTimestamp) ? this.#wallMs : newestTimestamp
    return Math.max(this.#ageOf(stampedMs), this.#ageOf(arrivedMs))
  }

  #ageOf(timestamp: number): number {
    return this.#time?.ageMs(timestamp, this.#wallMs) ?? 0
  }

  async #begin(): Promise<ObservedTime> {
    const notes = await this.#load()
    for (const [group, marks] of Object.entries(notes?.arrivals ?? {})) {
      this.#arrivals.set(Number(group), new ArrivalMarks(marks))
    }
    this.#restore = notes?.restore
    return new ObservedTime(this.#startedMs.wallMs, this.#startedMs.uptimeMs, notes)
  }

  #uptimeMs(): number {
    return this.#clocks.uptimeMs?.() ?? this.#clocks.monotonicMs()
  }

  async #load(): Promise<Notes | undefined> {
    try {
      const text = await this.#file?.load()
      return text === undefined ? undefined : notesOf(JSON.parse(text))
    } catch (error) {
      this.#log({ level: 'warn', message: `the notes about the age of records cannot be read: ${String(error)}` })
      return undefined
    }
  }

  /** Serialises writes of the file with record ages, since shutdown and a pass of retention may both save it. */
  #save(): Promise<void> {
    this.#saving = this.#saving.then(() => this.#write())
    return this.#saving
  }

  async #write(): Promise<void> {
    if (this.#file === undefined || this.#time === undefined) return
    const arrivals = Object.fromEntries(Array.from(this.#arrivals, ([group, marks]) => [group, marks.all]))
    const notes: Notes = { ...this.#time.saved, arrivals, restore: this.#restore }
    try {
      await this.#file.save(`${JSON.stringify(notes)}\n`)
      this.#savedMs = this.#wallMs
      this.#isDirty = false
      this.#failure = ''
    } catch (error) {
      const failure = String(error)
      if (failure === this.#failure) return
      this.#failure = failure
      const message = `the notes about the age of records cannot be saved: ${failure}; after a restart records may be kept for longer than retentionMs`
      this.#log({ level: 'warn', message })
    }
  }
}

/**
 * Whether a restore at `offset` may lie between the timestamps of the segment at `at` and of the next one. Offsets do not
 * tell exactly: an entry without records may date a segment, and a compacted range ends with a gap.
 */
function mayBeLastBefore(offset: number, segments: readonly SegmentExtent[], at: number): boolean {
  const firstOffset = segments[at - 1]?.nextOffset ?? 0
  const laterOffset = segments[at + 1]?.nextOffset ?? Number.POSITIVE_INFINITY
  const mayBeEarlier = firstOffset < offset || segments[at]!.nextOffset === offset
  return mayBeEarlier && offset <= laterOffset
}

/** @throws TypeError if the saved clock jumps and arrival times are malformed */
function notesOf(value: unknown): Notes {
  const { wallMs, gaps, arrivals, restore } = value as Partial<Notes>
  const areMarks = Object.values(arrivals ?? {}).every(marks =>
    marks.every(({ offset, atMs }) => Number.isFinite(offset) && Number.isFinite(atMs)),
  )
  const areGaps = gaps?.every(({ fromMs, toMs }) => Number.isFinite(fromMs) && Number.isFinite(toMs))
  const isRestore = restore === undefined || Number.isFinite(restore.atMs)
  if (!Number.isFinite(wallMs) || areGaps !== true || arrivals === undefined || !areMarks || !isRestore) {
    throw new TypeError('unexpected format')
  }
  return value as Notes
}
