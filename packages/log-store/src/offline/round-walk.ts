/**
 * Yields the rounds of a segment one by one. Each is verified as a whole, and only one is in memory. A damaged range is
 * yielded too, followed by the next valid round.
 */
import type { Frame } from '@millrace/record'
import type { DiskFile } from '../disk/disk.ts'
import { FileWindow } from '../disk/file-window.ts'
import { decodeRoundRecord, ROUND_RECORD_BYTES, type RoundRecord, roundEnd } from '../files/round-record.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { SegmentGap } from '../segments/segment.ts'
import { scanSegment } from '../segments/segment-scanner.ts'
import { type FileFault, faultOf, headerFrom, readRecord } from './segment-file.ts'

const CHUNK_BYTES = 1_048_576

export type WalkStep =
  | { readonly kind: 'round'; readonly record: RoundRecord; readonly frames: readonly Frame[] }
  /**
   * A damaged part of a segment. `gaps` hold the entries missing before the next valid round record, if there is one.
   */
  | {
      readonly kind: 'fault'
      readonly fault: FileFault
      readonly isTail: boolean
      readonly gaps: readonly SegmentGap[]
    }

export async function* walkRounds(file: DiskFile, header: SegmentHeader): AsyncGenerator<WalkStep, void, undefined> {
  const window = new FileWindow(file, CHUNK_BYTES, await file.size())
  for (let at = header; ; ) {
    const round = await scanOne(window, at)
    if (round.lastRound !== null) {
      const { record, frames } = round.lastRound
      yield { kind: 'round', record, frames }
      at = { ...header, length: round.end, base: round.last }
      continue
    }
    // No complete round starts here, so this scan only classifies the remaining bytes.
    const { stop, gaps } = await scanSegment(file, at, { untilGap: true })
    if (stop.kind === 'end') return
    yield { kind: 'fault', fault: faultOf(stop), isTail: stop.kind === 'incomplete', gaps }
    if (stop.kind !== 'damaged' || gaps.length === 0) return
    at = headerFrom(header, await readRecord(file, stop.nextRecord))
  }
}

/** Scans only the round that follows a segment header, by pretending that the file ends where the round does. */
async function scanOne(window: FileWindow, header: SegmentHeader): ReturnType<typeof scanSegment> {
  const bytes = await window.load(header.length, ROUND_RECORD_BYTES)
  const record = decodeRoundRecord(bytes)
  const end = typeof record === 'string' ? header.length + bytes.length : roundEnd(record)
  return scanSegment(windowFile(window, end), header, { untilGap: true })
}

/** Presents a `FileWindow` as a read-only file of `size` bytes. */
function windowFile(window: FileWindow, size: number): DiskFile {
  const refuse = (): Promise<never> => Promise.reject(new Error('a window is for reading only'))
  return {
    async read(into, position) {
      const bytes = await window.load(position, Math.max(0, Math.min(into.length, size - position)))
      into.set(bytes)
      return bytes.length
    },
    size: async () => size,
    names: async () => 1,
    writev: refuse,
    datasync: refuse,
    close: async () => undefined,
  }
}
