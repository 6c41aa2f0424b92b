/**
 * Decodes read responses into runs of records, from either raw frames (verified here) or records that the broker has
 * decoded. Offsets must be contiguous, except in a read by key or in a range that the node reports as compacted.
 */
import { decodeHeaders, type ReadRecord } from '@millrace/proto'
import {
  decodeFrame,
  type FlowName,
  FrameKind,
  framePayload,
  MillraceError,
  type RecordHeader,
  RecordSetReader,
} from '@millrace/record'
import type { RecordColumns } from './received-record.ts'
import type { RecordRun } from './record-list.ts'

/** The new records of one read response. */
export interface OpenedMessage {
  readonly runs: readonly RecordRun[]
  /** Offset of the first record. */
  readonly baseOffset: number
  readonly nextOffset: number
  readonly byteLength: number
}

/**
 * Verifies and decodes consecutive frames.
 *
 * @param next the first wanted offset; earlier records are skipped
 * @param end the first unwanted offset. It was a high watermark, so no frame straddles it
 * @param where the partition in error messages, e.g. `orders/2`
 * @throws CORRUPT_BATCH if a checksum is wrong; OFFSET_OUT_OF_RANGE if records are missing
 */
export function openFrames(frames: Uint8Array, next: number, end: number, where: string): OpenedMessage {
  const runs: RecordRun[] = []
  let nextOffset = next
  for (let at = 0; at < frames.length; ) {
    const frame = decodeFrame(frames, at)
    if (typeof frame === 'string') throw badFrame(frame, nextOffset, where)
    at += frame.bytes.length
    const { kind, baseOffset, recordCount, timestamp } = frame.header
    if (kind !== FrameKind.records || baseOffset + recordCount <= nextOffset || baseOffset >= end) continue
    checkNoGap(nextOffset, baseOffset, where)
    const columns = new RecordSetReader(framePayload(frame))
    if (columns.count !== recordCount) throw badFrame('record count', nextOffset, where)
    runs.push({ columns, first: nextOffset - baseOffset, end: recordCount, baseOffset, timestamp })
    nextOffset = baseOffset + recordCount
  }
  return { runs, baseOffset: next, nextOffset, byteLength: frames.length }
}

/** Wraps records that the broker has decoded, and checks their offsets for gaps like {@link openFrames}. */
export function openRecords(given: readonly ReadRecord[], next: number, end: number, where: string): OpenedMessage {
  const records = given.filter(({ offset }) => offset < end)
  const runs: RecordRun[] = []
  let nextOffset = next
  let byteLength = 0
  for (let i = 0; i < records.length; ) {
    const baseOffset = Number(records[i]!.offset)
    const { timestamp } = records[i]!
    const first = i++
    while (records[i]?.timestamp === timestamp) i++
    const columns = new DecodedColumns(records.slice(first, i))
    byteLength += columns.byteLength
    if (baseOffset + columns.count <= nextOffset) continue
    checkNoGap(nextOffset, baseOffset, where)
    runs.push({ columns, first: nextOffset - baseOffset, end: columns.count, baseOffset, timestamp: Number(timestamp) })
    nextOffset = baseOffset + columns.count
  }
  return { runs, baseOffset: next, nextOffset, byteLength }
}

/** Wraps records that the broker has decoded. Unlike {@link openRecords}, allows gaps in the offsets. */
export function openKeyRecords(given: readonly ReadRecord[], next: number, end: number): OpenedMessage {
  const records = given.filter(({ offset }) => offset >= next && offset < end)
  let byteLength = 0
  const runs = records.map((record): RecordRun => {
    const columns = new DecodedColumns([record])
    byteLength += columns.byteLength
    return { columns, first: 0, end: 1, baseOffset: Number(record.offset), timestamp: Number(record.timestamp) }
  })
  const nextOffset = (runs.at(-1)?.baseOffset ?? next - 1) + 1
  return { runs, baseOffset: runs[0]?.baseOffset ?? next, nextOffset, byteLength }
}

/** Filters out the control records of streams, and narrows the offset range to the remaining records, if any. */
export function withoutControl(message: OpenedMessage): OpenedMessage {
  if (!message.runs.some(({ columns }) => columns.mayHaveControl)) return message
  const runs = message.runs.flatMap(dataRuns)
  const [first, last] = [runs[0], runs.at(-1)]
  if (first === undefined || last === undefined) return { ...message, runs }
  return { ...message, runs, baseOffset: first.baseOffset + first.first, nextOffset: last.baseOffset + last.end }
}

function dataRuns(run: RecordRun): RecordRun[] {
  const runs: RecordRun[] = []
  let { first } = run
  for (let i = first; i <= run.end; i++) {
    if (i < run.end && !run.columns.isControl(i)) continue
    if (i > first) runs.push({ ...run, first, end: i })
    first = i + 1
  }
  return runs
}

/** Throws on a gap in the offsets, so that records are never skipped silently. */
function checkNoGap(next: number, baseOffset: number, where: string): void {
  if (baseOffset <= next) return
  throw new MillraceError(
    'OFFSET_OUT_OF_RANGE',
    `${where}: records ${next} to ${baseOffset - 1} are not there any more; the next one is ${baseOffset}`,
    { details: { offset: next, nextOffset: baseOffset } },
  )
}

function badFrame(fault: string, offset: number, where: string): MillraceError {
  return new MillraceError('CORRUPT_BATCH', `${where} at offset ${offset}: a frame is damaged (${fault})`, {
    details: { offset, fault },
  })
}

/** Records that the broker has decoded. */
export class DecodedColumns implements RecordColumns {
  readonly count: number
  readonly #records: readonly ReadRecord[]

  constructor(records: readonly ReadRecord[]) {
    this.#records = records
    this.count = records.length
  }

  get byteLength(): number {
    return this.#records.reduce((sum, { key, value }) => sum + (key?.length ?? 0) + (value?.length ?? 0) + 32, 0)
  }

  get mayHaveControl(): boolean {
    return this.#records.some(({ isControl }) => isControl)
  }

  isControl(i: number): boolean {
    return this.#records[i]!.isControl
  }

  key(i: number): Uint8Array | null {
    return this.#records[i]!.key ?? null
  }

  value(i: number): Uint8Array | null {
    return this.#records[i]!.value ?? null
  }

  headers(i: number): readonly RecordHeader[] {
    return decodeHeaders(this.#records[i]!)
  }

  contentType(i: number): string {
    return this.#records[i]!.contentType
  }

  createTime(i: number): number {
    return Number(this.#records[i]!.createTime)
  }

  scheduledFor(i: number): number | undefined {
    const { scheduledFor } = this.#records[i]!
    return scheduledFor === undefined ? undefined : Number(scheduledFor)
  }

  id(i: number): string | undefined {
    return this.#records[i]!.id
  }

  partOf(i: number): FlowName | undefined {
    return this.#records[i]!.partOf
  }
}
