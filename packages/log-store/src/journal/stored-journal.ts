/** Reads the journal that a stopped process has left, and decides what it adds to each log. Changes nothing. */
import { decodeFrame, FRAME_HEADER_BYTES, type Frame } from '@millrace/record'
import { frameMisfit, positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import { type Disk, listIfExists, readWhole } from '../disk/disk.ts'
import {
  decodeJournalRecord,
  isTornRecord,
  JOURNAL_BLOCK_BYTES,
  JOURNAL_FOLDER,
  JOURNAL_FRAMES_BYTES_MAX,
  parseJournalFileName,
  type StoredClaim,
} from '../files/journal-record.ts'
import type { Mark, MarkEntry } from '../files/mark-file.ts'

const RECORD_ENTRIES_MAX = Math.ceil(JOURNAL_FRAMES_BYTES_MAX / FRAME_HEADER_BYTES)

export interface JournalPosition {
  readonly path: string
  readonly position: number
}

/** The end of a log's segments, without the frames in the journal. */
export interface SegmentsEnd {
  readonly group: number
  readonly replicaId: number
  readonly generation: number
  readonly end: LogPosition
}

export interface Redo {
  /** The journaled frames that continue the segments. */
  readonly frames: readonly (JournalPosition & { readonly frame: Frame })[]
  /** The end of the log including the journaled frames. */
  readonly end: LogPosition
  readonly commit: number
  readonly ballotTerm: number
  /**
   * Whether the journal has writes for the log's current generation. The durable index in the mark file may then be
   * beyond the end of the segments.
   */
  readonly isJournaled: boolean
  /** The log end known to have been durable: from the mark file or the journal, whichever is later. */
  readonly promised: MarkEntry | undefined
}

export class StoredJournal {
  hasFolder = false
  readonly paths: string[] = []
  /** Copies of journal files whose writing was interrupted. */
  readonly unfinishedPaths: string[] = []
  /** Unreadable journal positions that a later record proves to have been durable. */
  readonly damage: JournalPosition[] = []
  /** The highest journal file number and record number in use. */
  lastFile = 0
  lastRecord: number
  /**
   * Upper bound on the entries lost from the journal that cannot be attributed to a Raft group by the mark file or a
   * later record.
   */
  unattributedLoss = 0
  /** Whether the newest record is invalid in a way that a crash does not explain. Its Raft groups are unknown. */
  isLastRecordDamaged = false
  /** The highest journal record number seen in a valid header. */
  #lastBegun = 0
  readonly #mark: Mark | null
  readonly #claims = new Map<number, { readonly path: string; readonly claim: StoredClaim }[]>()

  private constructor(mark: Mark | null) {
    this.#mark = mark
    this.lastRecord = mark?.journalRecord ?? 0
  }

  static async read(disk: Disk, storeFolder: string, mark: Mark | null): Promise<StoredJournal> {
    const journal = new StoredJournal(mark)
    const folder = `${storeFolder}/${JOURNAL_FOLDER}`
    const names = await listIfExists(disk, folder)
    journal.hasFolder = names !== null
    for (const name of names?.toSorted() ?? []) {
      if (name.endsWith('.new')) journal.unfinishedPaths.push(`${folder}/${name}`)
      const file = parseJournalFileName(name)
      const bytes = file && (await readWhole(disk, `${folder}/${name}`))
      if (file === null || bytes === null) continue
      journal.lastFile = file.number
      journal.#scan(`${folder}/${name}`, bytes, file.salt)
    }
    journal.#countUnattributed(journal.#lastBegun - 1)
    return journal
  }

  /** The journal files that mention a Raft group. */
  pathsOf(group: number): readonly string[] {
    return [...new Set(this.#claims.get(group)?.map(({ path }) => path))]
  }

  /** The Raft groups that have readable frames in a journal file. */
  groupsIn(path: string): ReadonlySet<number> {
    const groups = new Set<number>()
    for (const [group, claims] of this.#claims)
      if (claims.some(found => found.path === path && found.claim.frames.length > 0)) groups.add(group)
    return groups
  }

  redo({ group, replicaId, generation, end }: SegmentsEnd): Redo {
    const ofReplica = this.#claims.get(group)?.filter(({ claim }) => claim.replicaId === replicaId) ?? []
    const current = ofReplica.filter(({ claim }) => claim.generation === generation)
    const frames: (JournalPosition & { readonly frame: Frame })[] = []
    let last = end
    let commit = 0
    for (const { path, claim } of current) {
      if (claim.lastIndex <= last.index) continue
      for (const { frame, position } of framesOf(claim)) {
        if (frameMisfit(frame, last, group) !== null) continue
        frames.push({ path, position, frame })
        last = positionAfter(frame)
        commit = claim.commit
      }
    }
    const newest = ofReplica.at(-1)?.claim
    const promised = laterOf(this.#mark?.entries.get(group), newest && { ...newest, position: 0 })
    return { frames, end: last, commit, ballotTerm: newest?.ballotTerm ?? 0, isJournaled: current.length > 0, promised }
  }

  #scan(path: string, bytes: Uint8Array, salt: Uint8Array): void {
    this.paths.push(path)
    let validEnd = 0
    for (let position = 0; position < bytes.length; position = Math.max(validEnd, position + JOURNAL_BLOCK_BYTES)) {
      const record = decodeJournalRecord(bytes, salt, position)
      if (record === null) continue
      // Without a mark file, accept that the oldest journal file does not start at record number 1. Its predecessors
      // may have been deleted normally, so the gap is not counted as a loss.
      if (this.#mark === null && this.#lastBegun === 0)
        this.lastRecord = Math.max(0, record.number - 1 - position / JOURNAL_BLOCK_BYTES)
      this.#lastBegun = Math.max(this.#lastBegun, record.number)
      if (record.claims === null) continue
      if (position > validEnd) this.damage.push({ path, position: validEnd })
      validEnd = record.end
      // Each journal record repeats which logs its predecessor extended. So the Raft groups that lost writes are
      // unknown only for missing records before that predecessor.
      this.#countUnattributed(record.number - 2)
      this.lastRecord = Math.max(this.lastRecord, record.number)
      for (const claim of record.claims) {
        if (!this.#claims.has(claim.group)) this.#claims.set(claim.group, [])
        this.#claims.get(claim.group)!.push({ path, claim })
      }
    }
    const number = decodeJournalRecord(bytes, salt, validEnd)?.number ?? Number.POSITIVE_INFINITY
    const isDamaged = !isTornRecord(bytes, salt, validEnd) && number > (this.#mark?.journalRecord ?? 0)
    // A file without a record says nothing about the one before it.
    if (isDamaged || validEnd > 0) this.isLastRecordDamaged = isDamaged
  }

  #countUnattributed(upToRecord: number): void {
    this.unattributedLoss += Math.max(0, upToRecord - this.lastRecord) * RECORD_ENTRIES_MAX
    this.lastRecord = Math.max(this.lastRecord, upToRecord)
  }
}

/** The frames of a claim, with their positions in the journal file. */
export function* framesOf({
  frames,
  position,
}: StoredClaim): Generator<{ readonly frame: Frame; readonly position: number }> {
  for (let at = 0; at < frames.length; ) {
    const frame = decodeFrame(frames.subarray(at))
    // After an undecodable frame, the log ends below the index that the journal claims, so recovery marks its end as
    // uncertain.
    if (typeof frame === 'string') return
    yield { frame, position: position + at }
    at += frame.bytes.length
  }
}

function laterOf(a: MarkEntry | undefined, b: MarkEntry | undefined): MarkEntry | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return (a.generation - b.generation || a.lastIndex - b.lastIndex) >= 0 ? a : b
}
