/**
 * The mark file records how far each log is known to be durable. Recovery compares every log with this lower bound. Two
 * copies are written alternately, so that one is always valid. Normal appends never wait for the mark file.
 *
 * Invariant: an entry is recorded only after the fdatasync that made it durable has returned.
 */
import { crc32 } from '@millrace/record'
import type { Clock, Timer } from '../disk/clock.ts'
import { type Disk, type DiskFile, openIfExists, readWhole } from '../disk/disk.ts'
import type { FlushScheduler, FlushTask } from '../resources/flush-scheduler.ts'
import type { StorageFaults } from '../resources/storage-faults.ts'
import {
  COUNTER_MAX,
  getU64,
  hasSafeNumbers,
  Magic,
  openStructure,
  sealStructure,
  setU64,
  startStructure,
  viewOf,
} from './format.ts'
import { decodeTrailer, encodeTrailer, type MarkTrailer } from './mark-trailer.ts'
import { WitnessLedger } from './witness-ledger.ts'

export const MARK_HEADER_BYTES = 64
const ENTRY_BYTES = 40
const INTERVAL_MS = 1_000
export const MARK_FILE_NAMES = ['mark-a', 'mark-b'] as const

export interface MarkEntry {
  /** Generation of the newest segment, or 0 if the log has no segment yet. */
  readonly generation: number
  /** Where the next round starts in the newest segment. */
  readonly position: number
  readonly lastIndex: number
  readonly lastTerm: number
}

export interface Mark {
  readonly sequence: number
  readonly clean: boolean
  /** Number of the last journal record that the recorded log ends cover. */
  readonly journalRecord: number
  readonly entries: ReadonlyMap<number, MarkEntry>
  readonly trailer?: MarkTrailer | undefined
}

/** The result of reading both copies of the mark file. */
export interface FoundMark extends Mark {
  /** Whether a copy with a later trailer may be unreadable. */
  readonly isTrailerInDoubt: boolean
}

export class MarkFile implements FlushTask {
  /**
   * Number of the last journal record that the mark file covers. Must be updated atomically with the recorded log ends.
   */
  journalRecord: number
  readonly witnesses: WitnessLedger
  readonly #files: readonly DiskFile[]
  readonly #folder: string
  readonly #clock: Clock
  readonly #scheduler: FlushScheduler
  readonly #faults: StorageFaults
  readonly #entries: Map<number, MarkEntry>
  #sequence: number
  #timer: Timer | null = null
  #due = false
  #clean = false
  #isClosed = false
  #written: (() => void)[] = []

  private constructor(
    files: readonly DiskFile[],
    folder: string,
    found: FoundMark | null,
    clock: Clock,
    scheduler: FlushScheduler,
    faults: StorageFaults,
    hasWitnesses: boolean,
  ) {
    this.#files = files
    this.#folder = folder
    this.#clock = clock
    this.#scheduler = scheduler
    this.#faults = faults
    this.#entries = new Map(found?.entries)
    this.#sequence = found?.sequence ?? 0
    this.journalRecord = found?.journalRecord ?? 0
    const mayBeOld = found?.isTrailerInDoubt ?? false
    this.witnesses = new WitnessLedger(found?.trailer, mayBeOld, hasWitnesses, () => this.#writeSoon())
  }

  /**
   * Opens or creates both copies of the mark file, continuing the sequence number of `found` (from {@link readMark}).
   */
  static async open(
    disk: Disk,
    folder: string,
    found: FoundMark | null,
    clock: Clock,
    scheduler: FlushScheduler,
    faults: StorageFaults,
    hasWitnesses = false,
  ): Promise<MarkFile> {
    const files: DiskFile[] = []
    try {
      for (const name of MARK_FILE_NAMES) {
        const path = `${folder}/${name}`
        files.push((await openIfExists(disk, path, 'write')) ?? (await disk.open(path, 'create')))
      }
      await disk.syncFolder(folder)
    } catch (error) {
      for (const file of files) await file.close()
      throw error
    }
    return new MarkFile(files, folder, found, clock, scheduler, faults, hasWitnesses)
  }

  get dirty(): boolean {
    return this.#due
  }

  /** Records the durable end of a Raft group's log. Written to disk within a second. */
  note(group: number, entry: MarkEntry): void {
    this.#entries.set(group, entry)
    this.witnesses.changed()
    this.#writeSoon()
  }

  #writeSoon(): void {
    if (this.#isClosed) return
    this.#timer ??= this.#clock.after(INTERVAL_MS, () => {
      this.#timer = null
      this.#due = true
      this.#scheduler.request(this)
    })
  }

  forget(group: number): void {
    this.#entries.delete(group)
  }

  /** Writes the mark file now, durably. `clean` records a clean shutdown. */
  write(clean: boolean): Promise<void> {
    this.#timer?.cancel()
    this.#timer = null
    this.#clean = clean
    this.#due = true
    return new Promise(resolve => {
      this.#written.push(resolve)
      this.#scheduler.request(this)
    })
  }

  /** Writes both copies of the mark file, so that damage to one cannot bring back an older state. */
  async writeBothCopies(): Promise<void> {
    await this.write(false)
    await this.write(false)
  }

  async flush(): Promise<void> {
    this.#due = false
    const written = this.#written
    this.#written = []
    this.#sequence++
    const copy = this.#sequence % 2
    const trailer = this.witnesses.nextTrailer()
    const { journalRecord } = this
    const mark = { sequence: this.#sequence, clean: this.#clean, journalRecord, entries: this.#entries, trailer }
    const bytes = encodeMark(mark, this.#clock.wallMs())
    const path = `${this.#folder}/${MARK_FILE_NAMES[copy]}`
    const file = this.#files[copy]!
    if (!(await this.#faults.retryOutOfSpace(this, path, () => file.writev([bytes], 0)))) return
    if (!(await this.#faults.sync(path, () => file.datasync()))) return
    if (trailer !== undefined) this.witnesses.written(trailer)
    for (const done of written) done()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = null
    for (const file of this.#files) await file.close()
  }
}

/** Reads the newer valid copy of the mark file, or returns null if there is none. */
export async function readMark(disk: Disk, folder: string): Promise<FoundMark | null> {
  const valid: Mark[] = []
  for (const name of MARK_FILE_NAMES) {
    const bytes = await readWhole(disk, `${folder}/${name}`)
    const mark = bytes === null ? null : decodeMark(bytes)
    if (mark !== null) valid.push(mark)
  }
  const [newest, older] = valid.sort((a, b) => b.sequence - a.sequence)
  if (newest === undefined) return null
  const isTrailerInDoubt = older === undefined || newest.trailer === undefined
  return { ...newest, trailer: newest.trailer ?? older?.trailer, isTrailerInDoubt }
}

export function encodeMark(mark: Mark, timeMs: number): Uint8Array {
  const groups = [...mark.entries].sort(([a], [b]) => a - b)
  const bytes = new Uint8Array(MARK_HEADER_BYTES + groups.length * ENTRY_BYTES)
  const all = viewOf(bytes)
  for (const [at, [group, entry]] of groups.entries()) {
    const start = MARK_HEADER_BYTES + at * ENTRY_BYTES
    setU64(all, start, group)
    all.setUint32(start + 8, entry.generation, true)
    setU64(all, start + 16, entry.position)
    setU64(all, start + 24, entry.lastIndex)
    setU64(all, start + 32, entry.lastTerm)
  }
  const header = bytes.subarray(0, MARK_HEADER_BYTES)
  const view = startStructure(header, Magic.mark)
  view.setUint8(6, mark.clean ? 1 : 0)
  view.setUint32(8, groups.length, true)
  setU64(view, 16, mark.sequence)
  setU64(view, 24, timeMs)
  setU64(view, 32, mark.journalRecord)
  view.setUint32(56, crc32(bytes.subarray(MARK_HEADER_BYTES)), true)
  sealStructure(header)
  return mark.trailer === undefined ? bytes : Buffer.concat([bytes, encodeTrailer(mark.trailer, mark.sequence)])
}

/** Decodes a mark file, or returns null if it is invalid. Ignores trailing bytes left by an older, longer version. */
export function decodeMark(bytes: Uint8Array): Mark | null {
  const view = openStructure(bytes.subarray(0, MARK_HEADER_BYTES), MARK_HEADER_BYTES, Magic.mark)
  if (typeof view === 'string') return null
  const count = view.getUint32(8, true)
  const end = MARK_HEADER_BYTES + count * ENTRY_BYTES
  if (bytes.length < end || crc32(bytes.subarray(MARK_HEADER_BYTES, end)) !== view.getUint32(56, true)) return null
  const all = viewOf(bytes)
  const entries = new Map<number, MarkEntry>()
  for (let start = MARK_HEADER_BYTES; start < end; start += ENTRY_BYTES) {
    entries.set(getU64(all, start), {
      generation: all.getUint32(start + 8, true),
      position: getU64(all, start + 16),
      lastIndex: getU64(all, start + 24),
      lastTerm: getU64(all, start + 32),
    })
  }
  const [sequence, journalRecord] = [getU64(view, 16), getU64(view, 32)]
  if (!(sequence < COUNTER_MAX && journalRecord < COUNTER_MAX && hasSafeNumbers([...entries]))) return null
  const trailer = decodeTrailer(bytes.subarray(end), sequence)
  return { sequence, clean: view.getUint8(6) === 1, journalRecord, entries, ...(trailer && { trailer }) }
}
