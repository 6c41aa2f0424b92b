/**
 * Tracks the unreadable entries of one log, and the patch files that replace them. When a read hits damage, this class
 * determines its extent. It also writes new patches.
 *
 * Damaged files are never changed. A hole remains until its patch is durable, and only then is the patch read.
 */
import { isSamePosition, type PatchFrames, positionAfter, repairedRange } from '../contract/frame-sequence.ts'
import { LogDamaged, LogError } from '../contract/log-error.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import { errnoOf } from '../disk/disk.ts'
import type { RoundContent } from '../files/round.ts'
import { SALT_BYTES } from '../files/round-record.ts'
import type { FlushTask } from '../resources/flush-scheduler.ts'
import { damaged, FILE_MISSING } from '../segments/live-segments.ts'
import { allRanges, holesOf, type LogParts, type LogRange, type Patch, rangeAt } from '../segments/log-ranges.ts'
import { encodePatch, openPatch, patchFileName, writeTemporaryPatch } from '../segments/patch-file.ts'
import type { Segment, SegmentGap } from '../segments/segment.ts'
import type { SegmentReader } from '../segments/segment-reader.ts'
import type { ScanOptions, SegmentScan } from '../segments/segment-scanner.ts'
import { discardSegment } from './segment-trash.ts'
import type { StoreContext } from './store-context.ts'

/** Fields for the round record of a patch file. */
export type PatchContent = Pick<RoundContent, 'ballot' | 'commit' | 'configurationIndex'> & {
  readonly generation: number
}

type Located = Awaited<ReturnType<SegmentReader['locate']>>
type Scan = (options: ScanOptions) => Promise<SegmentScan>
export type ReadableRange = LogRange & { readonly source: Segment }

export class LogRepair implements LogParts {
  readonly #context: StoreContext
  readonly #group: number
  readonly #folder: string
  readonly #log: Omit<LogParts, 'patches'>
  #patches: readonly Patch[]
  #closed = false
  /** Damage scans in progress, by segment. */
  readonly #scans = new Map<Segment, Promise<boolean>>()

  constructor(
    context: StoreContext,
    location: { readonly group: number; readonly folder: string },
    log: Omit<LogParts, 'patches'>,
    patches: readonly Patch[],
  ) {
    this.#context = context
    this.#group = location.group
    this.#folder = location.folder
    this.#log = log
    this.#patches = patches
  }

  get base(): LogPosition {
    return this.#log.base
  }

  get segments(): readonly Segment[] {
    return this.#log.segments
  }

  get durable(): LogPosition {
    return this.#log.durable
  }

  get patches(): readonly Patch[] {
    return this.#patches
  }

  get holes(): readonly Hole[] {
    return holesOf(this)
  }

  /** The log's readable ranges and holes, from the base to the durable end. */
  get ranges(): readonly LogRange[] {
    return allRanges(this)
  }

  /**
   * The log range that contains an entry, or undefined if no segment has it.
   * @throws LogDamaged if the entry is in a hole
   */
  readableRangeAt(index: number): ReadableRange | undefined {
    const range = rangeAt(this, index)
    return range && this.readable(range)
  }

  /** @throws LogDamaged if the log range is unreadable */
  readable({ before, last, source }: LogRange): ReadableRange {
    if (source !== null) return { before, last, source }
    throw new LogDamaged(this.#group, { before: before.index < this.base.index ? this.base : before, last })
  }

  /** The position of the log after a durable entry, which must not be below the base. */
  async positionOf(index: number): Promise<LogPosition> {
    const rangeOf = (): LogRange => {
      const range = rangeAt(this, index)
      if (range === undefined) throw new RangeError(`group ${this.#group} has no durable entry ${index}`)
      return range
    }
    if (index === this.base.index) return this.base
    const sourceOf = (range: LogRange): Segment | null =>
      range.last.index === index ? null : this.readable(range).source
    const found = await this.#locate(index, () => sourceOf(rangeOf()))
    return found === null ? rangeOf().last : positionAfter(found.frame)
  }

  /**
   * The file position in a segment after an entry's frame or, if that frame is unreadable, the position at which
   * reading resumes.
   */
  async endOf(segment: Segment, index: number): Promise<number> {
    const gap = (): SegmentGap | undefined =>
      segment.gaps.find(({ before, last }) => before.index < index && index <= last.index)
    const found = await this.#locate(index, () => (gap() === undefined ? segment : null))
    return found?.end ?? gap()?.resumeAt ?? segment.end
  }

  /**
   * Reads an entry from the segment or patch that `choose` selects, and selects again if the read finds damage. Returns
   * null if nothing is selected.
   */
  async #locate(index: number, choose: () => Segment | null): Promise<Located | null> {
    for (;;) {
      const source = choose()
      if (source === null) return null
      const { gaps } = source
      try {
        return await this.#context.reader.locate(source, index)
      } catch (error) {
        if (!(await this.examineDamage(source, gaps, error))) throw error
      }
    }
  }

  /** Marks the log as closed, so that missing files no longer count as damage. */
  close(): void {
    this.#closed = true
  }

  isLive(source: Segment): boolean {
    if (this.#closed) return false
    return this.segments.includes(source) || this.#patches.some(patch => patch.source === source)
  }

  /**
   * Examines a segment in which a read met damage. `gaps` are the known gaps from before the read.
   *
   * @returns whether something new is known, so that the read is worth another attempt
   */
  async examineDamage(source: Segment, gaps: readonly SegmentGap[], error: unknown): Promise<boolean> {
    const isMissing = errnoOf(error) === 'ENOENT'
    const isDamage = error instanceof LogError && error.code === 'DAMAGED' && !(error instanceof LogDamaged)
    if (!isMissing && !isDamage) return false
    if (!this.isLive(source) || source.gaps !== gaps) return true
    if (this.#dropPatch(source, error as Error)) return true
    const scan: Scan = options => this.#context.reader.scan(source, options)
    const running = this.#scans.get(source) ?? this.#scanForGaps(source, scan)
    this.#scans.set(source, running)
    try {
      return await running
    } finally {
      this.#scans.delete(source)
    }
  }

  /** Stops using a patch that cannot be read; its entries are a hole again. @returns whether `source` is a patch */
  #dropPatch(source: Segment, error: Error): boolean {
    const patch = this.#patches.find(each => each.source === source)
    if (patch === undefined) return false
    this.#patches = this.#patches.filter(each => each !== patch)
    this.#context.onProblem(error)
    return true
  }

  /**
   * Verifies a whole segment or patch for the background check.
   *
   * @param scan reads its file
   * @returns the number of new holes
   * @throws LogError `DAMAGED` if valid parts of the file contradict each other
   */
  async check(source: Segment, scan: Scan): Promise<number> {
    if (!this.isLive(source)) return 0
    const known = this.holes
    if (this.segments.includes(source)) await this.#scanForGaps(source, scan)
    else await this.#checkPatch(source, scan)
    return newHoles(known, this.holes).length
  }

  async #checkPatch(source: Segment, scan: Scan): Promise<void> {
    const fault = await scan({}).then(
      ({ stop, gaps, last }) => (stop.kind === 'end' && gaps.length === 0 && last.index >= source.limit ? null : stop),
      (error: unknown) => {
        if (errnoOf(error) === 'ENOENT') return FILE_MISSING
        throw error
      },
    )
    if (fault === null || !this.isLive(source)) return
    const what = typeof fault === 'string' ? fault : `it is damaged at byte ${fault.position}`
    this.#dropPatch(
      source,
      new LogError('DAMAGED', `${source.path}: ${what}; the entries that it repaired are a hole again`),
    )
  }

  async #scanForGaps(segment: Segment, read: Scan): Promise<boolean> {
    const at = this.segments.indexOf(segment)
    const sealedBy = this.segments[at + 1]?.header.base ?? this.durable
    const { end: size, limit } = segment
    const found = await gapsIn(segment, read, { size, limit, sealedBy })
    // The segment was replaced or trimmed during the scan, which may have read another file.
    if (!this.isLive(segment) || segment.limit < limit) return true
    if (isSameDamage(segment.gaps, found)) return false
    const known = this.holes
    segment.gaps = found
    for (const hole of newHoles(known, this.holes)) this.#context.onProblem(new LogDamaged(this.#group, hole))
    return true
  }

  /**
   * Writes the frames of a hole.
   *
   * @returns true: the patch is durable and will be read from now on; false: the frames fill no hole; null: the store
   *   is halted or closing
   */
  async patch(task: FlushTask, repair: PatchFrames, content: PatchContent): Promise<boolean | null> {
    const range = repairedRange(this.#group, this.holes, repair)
    if (range === undefined) return false
    const { before, last } = range
    const { disk, random, faults } = this.#context
    const salt = new Uint8Array(SALT_BYTES)
    random(salt)
    const name = { first: before.index + 1, last: last.index }
    const path = `${this.#folder}/${patchFileName(name)}`
    const owner = { group: this.#group, generation: content.generation, salt }
    const buffers = encodePatch(owner, { ...content, frames: repair.frames, before })
    if (!(await this.#makeDurable(task, path, buffers))) return null
    // Windows does not replace a file that is open.
    await this.#context.reader.forgetFile(path)
    if (!(await faults.retryOutOfSpace(task, path, () => disk.rename(`${path}.new`, path)))) return null
    if (!(await faults.sync(this.#folder, () => disk.syncFolder(this.#folder)))) return null
    await this.#context.reader.forgetFile(path)
    const patch = await openPatch(disk, path, this.#group, name)
    if (typeof patch === 'string')
      throw new LogError('IO', `${path} cannot be read back after it was written: ${patch}`)
    this.#patches = [...this.#patches, patch]
    return true
  }

  async #makeDurable(task: FlushTask, path: string, buffers: readonly Uint8Array[]): Promise<boolean> {
    const { disk, faults } = this.#context
    const temporaryPath = `${path}.new`
    let file: Awaited<ReturnType<typeof writeTemporaryPatch>> | undefined
    const write = async (): Promise<void> => {
      file = await writeTemporaryPatch(disk, temporaryPath, buffers)
    }
    if (!(await faults.retryOutOfSpace(task, temporaryPath, write))) return false
    const isDurable = await faults.sync(temporaryPath, () => file!.datasync())
    await file!.close()
    return isDurable
  }

  /** Invalidates patched entries above `index`, because a new segment replaces the log from there. */
  async voidAbove(index: number): Promise<void> {
    for (const { source } of this.#patches) source.limit = Math.min(source.limit, index)
    await this.dropBelow(this.base.index)
  }

  /** Moves patch files to the trash if they are superseded or wholly at or below the base. */
  async dropBelow(baseIndex: number): Promise<void> {
    const isLive = ({ source: { limit, header } }: Patch): boolean => limit > Math.max(baseIndex, header.base.index)
    const dead = this.#patches.filter(patch => !isLive(patch))
    this.#patches = this.#patches.filter(isLive)
    for (const { source } of dead) {
      await this.#context.reader.forget(source)
      await discardSegment(this.#context, this.#group, source.path)
    }
  }
}

/** @throws LogError `DAMAGED` if valid parts of the file contradict each other or the next segment */
async function gapsIn(
  segment: Segment,
  read: Scan,
  extent: { readonly size: number; readonly limit: number; readonly sealedBy: LogPosition },
): Promise<readonly SegmentGap[]> {
  const { size, limit, sealedBy } = extent
  try {
    const { stop, atLimit, gaps } = await read(extent)
    if (stop.kind === 'damaged') throw damaged(segment.path, `byte ${stop.position}: ${stop.detail}`)
    if (limit === sealedBy.index && atLimit !== null && atLimit.chain !== sealedBy.chain)
      throw damaged(segment.path, `entry ${limit} is not the one that the log continues`)
    return gaps.map(gap => (gap.resumeAt === null ? { ...gap, resumeAt: size } : gap))
  } catch (error) {
    if (errnoOf(error) !== 'ENOENT') throw error
    // Stop appending to this segment: data written to a deleted file is lost when the process ends.
    segment.isGone = true
    return [{ before: segment.header.base, last: sealedBy, resumeAt: size, position: 0, detail: FILE_MISSING }]
  }
}

function newHoles(known: readonly Hole[], holes: readonly Hole[]): readonly Hole[] {
  return holes.filter(
    hole => !known.some(({ before, last }) => before.index === hole.before.index && last.index === hole.last.index),
  )
}

function isSameDamage(some: readonly SegmentGap[], others: readonly SegmentGap[]): boolean {
  return (
    some.length === others.length &&
    some.every(
      (gap, at) => isSamePosition(gap.before, others[at]!.before) && isSamePosition(gap.last, others[at]!.last),
    )
  )
}
