/**
 * Reads a segment from front to back and verifies every record and every frame. Where no complete round starts, it
 * searches for a valid record further on. The frames before that which are not intact are gaps, and the scan continues
 * there. This module only reports what it finds; recovery-table.ts decides what that means.
 */
import { decodeFrame, decodeFrameHeader, FRAME_HEADER_BYTES, type Frame, FrameKind, frameBytes } from '@millrace/record'
import { frameMisfit, positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import { type DiskFile, SECTOR_BYTES } from '../disk/disk.ts'
import { FileWindow } from '../disk/file-window.ts'
import { alignToSector, allZero } from '../files/format.ts'
import {
  decodeRoundRecord,
  lastIndexOf,
  positionBefore,
  ROUND_RECORD_BYTES,
  type RoundRecord,
  roundEnd,
} from '../files/round-record.ts'
import { isRecordOf, type SegmentHeader } from '../files/segment-header.ts'
import { type IntactFrame, intactFramesIn } from './intact-frames.ts'
import { type DamagedWrite, damagedWriteAt } from './last-write.ts'
import type { SegmentGap } from './segment.ts'
import { SegmentIndex } from './segment-index.ts'

const CHUNK_BYTES = 1_048_576

/** Why a segment scan stopped, and at which file position. */
export type ScanStop =
  /** The clean end of the segment: only zeroes, stale content of a reused file, or nothing follows. */
  | { readonly kind: 'end'; readonly position: number }
  /** An incomplete round with no valid round record after it. It is torn, unless `damagedWrite` is set. */
  | {
      readonly kind: 'incomplete'
      readonly position: number
      readonly detail: string
      readonly damagedWrite?: DamagedWrite
    }
  /**
   * An incomplete round, followed by a valid round record at `nextRecord` that does not continue the entries read so
   * far.
   */
  | { readonly kind: 'damaged'; readonly position: number; readonly detail: string; readonly nextRecord: number }

type DamagedStop = Extract<ScanStop, { readonly kind: 'damaged' }>

export interface CompleteRound {
  readonly record: RoundRecord
  readonly frames: readonly Frame[]
  /**
   * The end of the log before this round, and where the frame of that entry ends in this file (0: it is not in this
   * file).
   */
  readonly before: LogPosition
  readonly framesEndBefore: number
}

export interface SegmentScan {
  readonly stop: ScanStop
  /** The file position after the last complete round, where the next one would start. */
  readonly end: number
  /**
   * The position of the log after the last complete round, or after the last unreadable range if no complete round
   * follows it.
   */
  readonly last: LogPosition
  /**
   * File position after the last complete round's frames. If an unreadable range comes last, the position of the next
   * round; 0 if there is neither.
   */
  readonly framesEnd: number
  /** The last complete round, or null if none follows the last damaged range. */
  readonly lastRound: CompleteRound | null
  readonly index: SegmentIndex
  /** Copies of all Raft configuration frames that the segment scan found, in order. */
  readonly configurations: readonly Frame[]
  /** Unreadable ranges in order, including entries missing at the end of a sealed segment. */
  readonly gaps: readonly SegmentGap[]
  /**
   * The log position after the entry at the scan option `limit`; null without that option, or if the scan ended
   * earlier.
   */
  readonly atLimit: LogPosition | null
  /** Round record of the newest complete round, or of the round after the last unreadable range if that is newer. */
  readonly newest: RoundRecord | null
  /** Numbers of complete rounds and of frames that the segment scan found. */
  readonly rounds: number
  readonly frames: number
  /** The highest index at which an unreadable range may contain a configuration entry, or 0. */
  readonly unreadConfiguration: number
}

export interface ScanOptions {
  /** Where the scan starts. Default: the segment's first round. */
  readonly start?: ScanStart
  /** Number of bytes of the file to scan. Default: all. */
  readonly size?: number
  /** Index of the segment's last live entry. */
  readonly limit?: number
  /**
   * The log position at which the segment ends, if the next segment's header gives it. Entries missing up to there
   * count as unreadable.
   */
  readonly sealedBy?: LogPosition
  /** Ends the scan after the first damaged rounds. The result's `stop` gives the position at which to resume. */
  readonly untilGap?: boolean
  /** Bytes of the segment file that are read and verified at a time. Default 1 MiB. */
  readonly chunkBytes?: number
  /**
   * In a segment written over an older file, how far past the apparent end to search for further rounds. Default: to
   * the end of the file.
   */
  readonly lookAhead?: LookAhead
}

/**
 * Limits how far a segment scan searches for further rounds: `bytes` past the apparent end, or past `durableEnd` if
 * that is later. Rounds are known to exist up to `durableEnd`.
 */
export interface LookAhead {
  readonly bytes: number
  readonly durableEnd: number
  /**
   * Whether nothing was written after the known durable end, so that a scan that ends there need not search for further
   * rounds.
   */
  readonly isWhole: boolean
}

/** A round in the middle of a segment at which a scan may start, and everything known about the part before it. */
export interface ScanStart {
  /** The valid round record at which the scan starts. */
  readonly record: RoundRecord
  /** File position after the last frame that precedes the scan's first round. */
  readonly framesEnd: number
  /** The sparse index of the frames that precede the scan's first round. The scan extends it. */
  readonly index: SegmentIndex
  /** Raft configuration frames that precede the scan's first round, in order. */
  readonly configurations: readonly Frame[]
}

/** Scans a segment from its first round, or from `start`. */
export async function scanSegment(
  file: DiskFile,
  header: SegmentHeader,
  options: ScanOptions = {},
): Promise<SegmentScan> {
  const scanner = new SegmentScanner(file, header, options.size ?? (await file.size()), options)
  for (;;) {
    const fault = await scanner.nextRound()
    if (fault === null) continue
    const stop = await scanner.classify(fault)
    const continues = stop.kind === 'damaged' && (await scanner.skipDamage(stop)) && options.untilGap !== true
    if (!continues) return await scanner.result(stop)
  }
}

/** A round with a valid header but incomplete frames, and its frames before the first invalid one. */
interface BrokenRound {
  readonly record: RoundRecord
  readonly frames: readonly Frame[]
}

type Damage = Pick<SegmentGap, 'position' | 'detail'>

class SegmentScanner {
  readonly #size: number
  readonly #header: SegmentHeader
  readonly #options: ScanOptions
  readonly #window: FileWindow
  readonly #index: SegmentIndex
  readonly #configurations: Frame[]
  readonly #gaps: SegmentGap[] = []
  #position: number
  #last: LogPosition
  #framesEnd: number
  #lastRound: CompleteRound | null = null
  /** Set when the current round has a valid header that continues the log, but incomplete frames. */
  #broken: BrokenRound | null = null
  #atLimit: LogPosition | null
  #newest: RoundRecord | null = null
  #unreadConfiguration = 0
  #rounds = 0
  #frames = 0
  /** Number of the newest known round. */
  #number = 0

  constructor(file: DiskFile, header: SegmentHeader, size: number, options: ScanOptions) {
    const { start } = options
    this.#size = size
    this.#header = header
    this.#options = options
    this.#window = new FileWindow(file, options.chunkBytes ?? CHUNK_BYTES, size)
    this.#position = start?.record.position ?? header.length
    this.#last = start === undefined ? header.base : positionBefore(start.record)
    this.#framesEnd = start?.framesEnd ?? 0
    this.#index = start?.index ?? new SegmentIndex()
    this.#configurations = [...(start?.configurations ?? [])]
    this.#atLimit = this.#last.index === options.limit ? this.#last : null
  }

  /** Reads one complete round. @returns the reason if there is none */
  async nextRound(): Promise<string | null> {
    this.#broken = null
    const record = decodeRoundRecord(await this.#window.load(this.#position, ROUND_RECORD_BYTES))
    if (typeof record === 'string') return `round record: ${record}`
    const mismatch = this.#mismatchOf(record)
    if (mismatch !== null) return `round record: ${mismatch}`
    this.#number = record.number
    const frames: Frame[] = []
    const fault = await this.#readFrames(record, frames)
    if (fault === null) this.#take(record, frames)
    else this.#broken = { record, frames }
    return fault
  }

  async classify(detail: string): Promise<ScanStop> {
    const position = this.#position
    let usedEnd = position
    for (let at = position; at < this.#searchEnd(); at += SECTOR_BYTES) {
      const sector = await this.#window.load(at, SECTOR_BYTES)
      if (sector.length === 0) break
      if (!allZero(sector)) usedEnd = at + SECTOR_BYTES
      if (this.#isRecordAt(sector, at) && !(at === position && this.#broken !== null)) {
        return { kind: 'damaged', position, detail, nextRecord: at }
      }
    }
    const isStale = position < this.#header.recycledBytes
    if (usedEnd === position || isStale) return { kind: 'end', position }
    const damagedWrite = await damagedWriteAt(this.#window, this.#size, { position, broken: this.#broken, usedEnd })
    return { kind: 'incomplete', position, detail, ...(damagedWrite && { damagedWrite }) }
  }

  /** The file position up to which to search for a round record that would prove that the log continues. */
  #searchEnd(): number {
    const { lookAhead, sealedBy } = this.#options
    if (this.#position >= this.#header.recycledBytes) return this.#size
    if (sealedBy !== undefined && this.#last.index >= sealedBy.index) return this.#position
    if (lookAhead === undefined) return this.#size
    const { bytes, durableEnd, isWhole } = lookAhead
    if (isWhole && this.#position === durableEnd) return this.#position
    return Math.min(this.#size, Math.max(this.#position, durableEnd) + bytes)
  }

  /**
   * Skips damage by resuming at a later round record, if that is consistent with the entries read so far. The skipped
   * entries that are not intact become gaps.
   */
  async skipDamage({ position, detail, nextRecord }: DamagedStop): Promise<boolean> {
    const record = decodeRoundRecord(await this.#window.load(nextRecord, ROUND_RECORD_BYTES))
    if (typeof record === 'string' || nextRecord === position || !this.#mayFollow(record)) return false
    const last = positionBefore(record)
    if (!leadsTo(this.#last, last)) return false
    const known = this.#gaps.length
    const rest = await this.#takeIntact(last, nextRecord, { position, detail })
    const isJoined = this.#last.index === last.index && alignToSector(this.#framesEnd) === nextRecord
    if (!isJoined || this.#gaps.length === known) {
      this.#gap(last, { ...rest, resumeAt: nextRecord })
      this.#framesEnd = nextRecord
    }
    for (const gap of this.#gaps.slice(known)) {
      const suspect = Math.min(record.configurationIndex, gap.last.index)
      if (gap.before.index < suspect) this.#unreadConfiguration = suspect
    }
    this.#newest = record
    this.#position = nextRecord
    this.#lastRound = null
    this.#number = record.number - 1
    return true
  }

  async result(stop: ScanStop): Promise<SegmentScan> {
    if (stop.kind !== 'damaged') await this.#seal(stop)
    return {
      stop,
      end: this.#position,
      last: this.#last,
      framesEnd: this.#framesEnd,
      lastRound: this.#lastRound,
      index: this.#index,
      configurations: this.#configurations,
      gaps: this.#gaps,
      atLimit: this.#atLimit,
      newest: this.#newest,
      unreadConfiguration: this.#unreadConfiguration,
      rounds: this.#rounds,
      frames: this.#frames,
    }
  }

  /** Records the entries missing at the end of a sealed segment as an unreadable range. */
  async #seal(stop: Exclude<ScanStop, DamagedStop>): Promise<void> {
    const { sealedBy } = this.#options
    if (sealedBy === undefined || this.#last.index >= sealedBy.index) return
    const detail = stop.kind === 'end' ? 'it ends there' : stop.detail
    const rest = await this.#takeIntact(sealedBy, this.#size, { position: stop.position, detail })
    if (this.#last.index < sealedBy.index) this.#gap(sealedBy, { ...rest, resumeAt: null })
  }

  #gap(last: LogPosition, found: Pick<SegmentGap, 'position' | 'detail' | 'resumeAt'>): void {
    this.#gaps.push({ before: this.#last, last, ...found })
    this.#reach(last)
  }

  /**
   * Keeps the intact frames between the current round and file position `end`, and records the gaps before them.
   *
   * @param last a position that the log is known to have reached by `end`
   * @returns the damage at which a gap after these frames would start
   */
  async #takeIntact(last: LogPosition, end: number, first: Damage): Promise<Damage> {
    let damage: Damage | undefined = first
    let next = this.#broken === null ? this.#position : this.#position + ROUND_RECORD_BYTES
    const further = (): Damage => ({ position: next, detail: 'further damage' })
    for (const { frame, position, roundPosition, before } of await this.#intactFrames(last, end)) {
      if (position !== next) {
        this.#gap(before, { ...(damage ?? further()), resumeAt: position })
        damage = undefined
      }
      next = this.#takeFrame(frame, position, roundPosition)
      this.#framesEnd = next
    }
    return damage ?? further()
  }

  /** The intact frames of the current round and of later ones without a valid record; none if they contradict `last`. */
  async #intactFrames(last: LogPosition, end: number): Promise<readonly IntactFrame[]> {
    const { group } = this.#header
    const record = this.#broken?.record
    let found: readonly IntactFrame[] = []
    const reached = (): LogPosition => (found.length === 0 ? this.#last : positionAfter(found.at(-1)!.frame))
    if (record !== undefined) {
      found = await intactFramesIn(this.#window, {
        group,
        position: record.position,
        end: record.position + ROUND_RECORD_BYTES + record.framesLength,
        before: this.#last,
        last: { index: lastIndexOf(record), chain: record.chainAfter },
        isEndExact: true,
      })
    }
    if (record === undefined || lastIndexOf(record) < last.index) {
      const position = record === undefined ? this.#position : roundEnd(record)
      const part = { group, position, end, before: reached(), last, isEndExact: false }
      found = found.concat(await intactFramesIn(this.#window, part))
    }
    found = found.filter(({ frame }) => frame.header.index <= last.index)
    return leadsTo(reached(), last) ? found : []
  }

  /** Whether a round record found after damage is consistent with the rounds read so far. */
  #mayFollow(record: RoundRecord): boolean {
    if (record.number <= this.#number) return false
    if (this.#broken === null) return true
    const broken = this.#broken.record
    const missing = record.firstIndex - lastIndexOf(broken) - 1
    if (record.number > broken.number + 1) return missing > 0
    return missing === 0 && record.previousPosition === broken.position && record.chainBefore === broken.chainAfter
  }

  #reach(position: LogPosition): void {
    this.#last = position
    if (position.index === this.#options.limit) this.#atLimit = position
  }

  #isRecordAt(sector: Uint8Array, position: number): boolean {
    const record = decodeRoundRecord(sector)
    return typeof record !== 'string' && isRecordOf(this.#header, record, position)
  }

  #mismatchOf(record: RoundRecord): string | null {
    const last = this.#last
    const previous = this.#lastRound?.record
    if (!isRecordOf(this.#header, record, this.#position)) return 'of another segment or position'
    if (previous !== undefined && record.number !== previous.number + 1) return 'round number'
    if (previous !== undefined && record.previousPosition !== previous.position) return 'position of the round before'
    if (record.firstIndex !== last.index + 1) return 'first index'
    if (record.chainBefore !== last.chain) return 'chain'
    if (record.previousTerm !== last.term || record.previousTimestamp !== last.timestamp) return 'entry before'
    return record.nextOffset === last.nextOffset && record.frameCount > 0 ? null : 'next offset'
  }

  /**
   * Reads the frames of a round into `frames`, up to the first invalid one. @returns what is wrong with the round, or
   * null
   */
  async #readFrames(record: RoundRecord, frames: Frame[]): Promise<string | null> {
    let position = record.position + ROUND_RECORD_BYTES
    const end = position + record.framesLength
    let previous = this.#last
    while (position < end) {
      const frame = await this.#frameAt(position)
      if (typeof frame === 'string') return `frame at ${position}: ${frame}`
      const mismatch = frameMisfit(frame, previous, record.group)
      if (mismatch !== null) return `frame at ${position}: ${mismatch}`
      frames.push(frame)
      previous = positionAfter(frame)
      position += frame.bytes.length
    }
    if (position !== end || frames.length !== record.frameCount) return 'the frames do not end where the record says'
    if (previous.chain !== record.chainAfter) return 'the frames do not end with the chain in the record'
    const padding = alignToSector(end) - end
    const rest = await this.#window.load(end, padding)
    return rest.length === padding && allZero(rest) ? null : 'padding of the round'
  }

  async #frameAt(position: number): Promise<Frame | string> {
    const header = decodeFrameHeader(await this.#window.load(position, FRAME_HEADER_BYTES))
    if (typeof header === 'string') return header
    return decodeFrame(await this.#window.load(position, frameBytes(header.payloadLength)))
  }

  #take(record: RoundRecord, frames: readonly Frame[]): void {
    const before = this.#last
    const framesEndBefore = this.#framesEnd
    this.#framesEnd = record.position + ROUND_RECORD_BYTES
    for (const frame of frames) this.#framesEnd = this.#takeFrame(frame, this.#framesEnd, record.position)
    this.#lastRound = { record, frames, before, framesEndBefore }
    this.#newest = record
    this.#position = roundEnd(record)
    this.#rounds++
    if (lastIndexOf(record) !== this.#last.index) throw new RangeError(`round at ${record.position} counted wrongly`)
  }

  /**
   * Indexes a frame and advances the scan.
   * @returns the file position after it
   */
  #takeFrame(frame: Frame, position: number, roundPosition: number): number {
    this.#frames++
    this.#index.offer(frame, position, this.#last.chain, roundPosition)
    if (frame.header.kind === FrameKind.configuration) this.#configurations.push(copyOf(frame))
    this.#reach(positionAfter(frame))
    return position + frame.bytes.length
  }
}

/** Whether log position `to` equals `from`, or could come later in the same log. */
function leadsTo(from: LogPosition, to: LogPosition): boolean {
  if (from.index === to.index) return from.chain === to.chain
  const rises = from.term <= to.term && from.nextOffset <= to.nextOffset
  return from.index < to.index && rises
}

/** Copies a frame, so that a retained configuration does not keep its 1 MiB read buffer alive. */
export function copyOf(frame: Frame): Frame {
  const copy = decodeFrame(new Uint8Array(frame.bytes))
  if (typeof copy === 'string') throw new RangeError(`the copy of a valid frame is not valid: ${copy}`)
  return copy
}
