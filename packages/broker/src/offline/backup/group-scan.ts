/**
 * Reads all backup files of a Raft group and verifies checksums, chain, order and counts, and that replaying the frames
 * yields the stored state. The results form the manifest, or are compared with it. Holds the group's state and one
 * chunk or kept file in memory.
 */
import { createHash, type Hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import type { BaseRecord, LogPosition } from '@millrace/log-store'
import { isSamePosition } from '@millrace/log-store/offline'
import { type Frame, FrameKind, framePayload } from '@millrace/record'
import {
  type CopiedResults,
  copiedResults,
  type ForgottenFlow,
  forgottenIn,
  GroupReplay,
  isReplayable,
  type LostFork,
  lostForksIn,
  type MovedRecord,
  movedIn,
  readState,
  scanArchive,
  type TopicEnds,
} from '@millrace/topics/offline'
import { isMissing } from '../../base/support/durable-file.ts'
import { FrameScanner } from './frame-scanner.ts'
import { type BackupGroup, groupFiles } from './manifest.ts'

const CHUNK_BYTES = 1_048_576

/** The log range and state hash that a Raft group's backup files must have. */
export interface GroupExtent {
  readonly group: number
  readonly base: BaseRecord
  readonly point: LogPosition
  readonly stateHash: number
  readonly hasKept?: boolean
  /** If set, the backup scan lists the flows whose state was dropped at or after this time. */
  readonly forgottenSinceMs?: number
  /** If set, the backup scan lists the stream forks that inherit records beyond these partition end offsets. */
  readonly topicEnds?: TopicEnds
}

/** A damaged file of a backup. */
export interface BackupDamage {
  /** Path relative to the backup. */
  readonly file: string
  /** A readable description of the damage. */
  readonly what: string
}

export interface GroupScan extends Pick<BackupGroup, 'frames' | 'state' | 'kept' | 'configuration'> {
  readonly damage: readonly BackupDamage[]
  /** Released scheduled records that moved here from another partition. */
  readonly moved: readonly MovedRecord[]
  readonly results: CopiedResults | undefined
  readonly forgotten: readonly ForgottenFlow[]
  readonly lostForks: readonly LostFork[]
}

/** @param onBytes called with the number of bytes read since the last call */
export async function scanGroup(
  dir: string,
  extent: GroupExtent,
  onBytes: (bytes: number) => void = () => undefined,
): Promise<GroupScan> {
  const damage: BackupDamage[] = []
  const { state, results } = await scanState(dir, extent, damage, onBytes)
  const keptForks: LostFork[] = []
  const kept =
    extent.hasKept === true ? await scanKept(dir, extent, { damage, lostForks: keptForks }, onBytes) : undefined
  const scan = new FramesScan(extent, kept?.end ?? 0)
  const file = groupFiles(extent.group).frames
  const hash = createHash('sha256')
  try {
    for await (const chunk of chunksOf(join(dir, file), hash, onBytes)) scan.push(chunk)
    for (const what of scan.end()) damage.push({ file, what })
  } catch (error) {
    damage.push({ file, what: unreadable(error) })
  }
  const { bytes, count, records, configuration, moved, forgotten, lostForks } = scan
  return {
    state,
    ...(kept && { kept }),
    frames: { bytes, sha256: hash.digest('hex'), count, records },
    configuration,
    damage,
    moved,
    results,
    forgotten,
    lostForks: [...keptForks, ...lostForks],
  }
}

/** Reads a file in chunks, and updates `hash` with them. */
export async function* chunksOf(
  path: string,
  hash: Hash,
  onBytes: (bytes: number) => void = () => undefined,
): AsyncGenerator<Buffer> {
  for await (const chunk of createReadStream(path, { highWaterMark: CHUNK_BYTES }) as AsyncIterable<Buffer>) {
    hash.update(chunk)
    onBytes(chunk.length)
    yield chunk
  }
}

async function scanKept(
  dir: string,
  { group, topicEnds }: GroupExtent,
  { damage, lostForks }: { readonly damage: BackupDamage[]; readonly lostForks: LostFork[] },
  onBytes: (bytes: number) => void,
): Promise<NonNullable<GroupScan['kept']>> {
  const file = groupFiles(group).kept
  const hash = createHash('sha256')
  const found = { bytes: 0, records: 0, start: 0, end: 0 }
  const counted = (length: number): void => {
    found.bytes += length
    onBytes(length)
  }
  try {
    const { start, end, files } = await scanArchive(chunksOf(join(dir, file), hash, counted), frames => {
      if (topicEnds !== undefined) lostForks.push(...frames.flatMap(frame => lostForksIn(frame, topicEnds)))
    })
    Object.assign(found, { start, end, records: files.reduce((sum, { records }) => sum + records, 0) })
  } catch (error) {
    damage.push({ file, what: unreadable(error) })
  }
  return { ...found, sha256: hash.digest('hex') }
}

async function scanState(
  dir: string,
  { group, point, stateHash }: GroupExtent,
  damage: BackupDamage[],
  onBytes: (bytes: number) => void,
): Promise<Pick<GroupScan, 'state' | 'results'>> {
  const file = groupFiles(group).state
  const hash = createHash('sha256')
  let bytes = 0
  const counted = (length: number): void => {
    bytes += length
    onBytes(length)
  }
  const found = { entries: 0, hash: 0 }
  let results: CopiedResults | undefined
  try {
    const read = await readState(chunksOf(join(dir, file), hash, counted))
    found.entries = read.stored.entries.length
    found.hash = read.hash
    const { index, term } = read.stored.applied
    if (index !== point.index || term !== point.term)
      damage.push({ file, what: `it is the state at entry ${index} of term ${term}, not at the point` })
    if (read.hash !== stateHash) damage.push({ file, what: 'the state does not match its hash' })
    if (group !== 0) results = copiedResults(read.stored.entries)
  } catch (error) {
    damage.push({ file, what: unreadable(error) })
  }
  return { state: { bytes, sha256: hash.digest('hex'), ...found }, results }
}

class FramesScan {
  readonly #extent: GroupExtent
  /** The log may still have the records below this offset, but the kept files replace them. */
  readonly #keptEnd: number
  readonly #scanner: FrameScanner
  #replay: GroupReplay | undefined
  #replayFault: string | undefined
  bytes = 0
  count = 0
  records = 0
  configuration: BackupGroup['configuration']
  readonly moved: MovedRecord[] = []
  readonly forgotten: ForgottenFlow[] = []
  readonly lostForks: LostFork[] = []

  constructor(extent: GroupExtent, keptEnd: number) {
    const { group, base } = extent
    this.#extent = extent
    this.#keptEnd = keptEnd
    this.#scanner = new FrameScanner(group, base)
    this.#replay = isReplayable(base) ? new GroupReplay(group, base) : undefined
    this.configuration = { index: base.configurationIndex, bytes: base64(base.configuration) }
  }

  push(chunk: Buffer): void {
    this.bytes += chunk.length
    const frames = this.#scanner.push(chunk)
    for (const frame of frames) this.#count(frame)
    if (this.#replayFault !== undefined || frames.length === 0) return
    try {
      this.#replay?.apply(frames)
    } catch (error) {
      this.#replayFault = unreadable(error)
    }
  }

  /**
   * Returns descriptions of the damage found in a backup's frames file. Must be called after the whole file was
   * scanned.
   */
  end(): string[] {
    const { point, stateHash } = this.#extent
    this.#scanner.end()
    const { fault, at } = this.#scanner
    if (fault !== undefined) return [fault]
    if (!isSamePosition(at, point)) {
      return [
        `it ends at entry ${at.index} of term ${at.term}, offset ${at.nextOffset}; the point is ${describe(point)}`,
      ]
    }
    if (this.#replayFault !== undefined) return [this.#replayFault]
    if (this.#replay !== undefined && this.#replay.stateHash() !== stateHash)
      return ['replaying its entries does not result in the state of the group']
    return []
  }

  #count(frame: Frame): void {
    const { kind, recordCount, index, timestamp, baseOffset } = frame.header
    const { group, topicEnds, forgottenSinceMs = Number.POSITIVE_INFINITY } = this.#extent
    this.count++
    this.records += recordCount
    this.moved.push(...movedIn(frame))
    if (group !== 0 && timestamp >= forgottenSinceMs) this.forgotten.push(...forgottenIn(frame))
    if (topicEnds !== undefined && baseOffset >= this.#keptEnd) this.lostForks.push(...lostForksIn(frame, topicEnds))
    // Skip the replay check: the stored state excludes entries that an operator abandoned, so a replay would differ.
    if (kind === FrameKind.lostRange) this.#replay = this.#replayFault = undefined
    if (kind === FrameKind.configuration) this.configuration = { index, bytes: base64(framePayload(frame)) }
  }
}

function describe({ index, term, nextOffset }: LogPosition): string {
  return `entry ${index} of term ${term}, offset ${nextOffset}`
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
}

function unreadable(error: unknown): string {
  if (isMissing(error)) return 'the file is missing'
  return error instanceof Error ? error.message : String(error)
}
