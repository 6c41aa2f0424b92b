/**
 * Finds the intact frames in a damaged part of a segment that is known to have been durable.
 *
 * A payload may imitate frames, so checksums alone prove nothing. A header counts only if an unbroken run of headers
 * ties it to the entry before the part, or to the part's last entry. Frames between two bad headers are therefore lost.
 */
import {
  chainBefore,
  decodeFrame,
  decodeFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  type Frame,
  frameBytes,
} from '@millrace/record'
import { frameMisfit, positionAfter } from '../contract/frame-sequence.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { FileWindow } from '../disk/file-window.ts'
import { alignToSector } from '../files/format.ts'
import { ROUND_RECORD_BYTES } from '../files/round-record.ts'

const SEARCH_BYTES = 1_048_576

export interface DamagedPart {
  readonly group: number
  /** File position of the part's first round. */
  readonly position: number
  /** No frame of the part extends beyond this file position. */
  readonly end: number
  /** The last entry before the part that is known. */
  readonly before: LogPosition
  readonly last: Pick<LogPosition, 'index' | 'chain'>
  /** Whether the frame of `last` ends exactly at `end`. */
  readonly isEndExact: boolean
}

export interface IntactFrame {
  readonly frame: Frame
  readonly position: number
  readonly roundPosition: number
  /** The entry before the frame. If its header is bad, the timestamp is that of this frame. */
  readonly before: LogPosition
}

/** A valid frame header. `bytes` are those of the header only. */
interface Head extends Frame {
  readonly position: number
  readonly end: number
}

/** @returns the frames in log order */
export async function intactFramesIn(window: FileWindow, part: DamagedPart): Promise<readonly IntactFrame[]> {
  const front = await runFromStart(window, part)
  const known = front.length === 0 ? part.before : positionAfter(front.at(-1)!)
  const from = front.at(-1)?.end ?? part.position
  // The entry after `known` has the bad header, so a valid one with its index is an imitation.
  const later = known.index + 1 < part.last.index ? await headsIn(window, from, part, known.index + 2) : []
  const intact: IntactFrame[] = []
  let previous = part.before
  for (const head of [...front, ...runToEnd(later, part)]) {
    const before = head.header.index === previous.index + 1 ? previous : entryBefore(head, previous)
    const frame = decodeFrame(await window.load(head.position, head.end - head.position))
    if (before !== undefined && typeof frame !== 'string')
      intact.push({ frame, position: head.position, roundPosition: part.position, before })
    previous = positionAfter(head)
  }
  return intact
}

/** The headers that continue the log from the start of the part, whatever their payloads. */
async function runFromStart(window: FileWindow, part: DamagedPart): Promise<readonly Head[]> {
  const run: Head[] = []
  let position = part.position + ROUND_RECORD_BYTES
  for (let at = part.before; at.index < part.last.index; ) {
    const head = headAt(await window.load(position, FRAME_HEADER_BYTES), position)
    if (head === undefined || head.end > part.end || frameMisfit(head, at, part.group) !== null) break
    run.push(head)
    position = head.end
    at = positionAfter(head)
  }
  return run
}

/** All valid headers from file position `from` on that claim an index of at least `first`. */
async function headsIn(window: FileWindow, from: number, part: DamagedPart, first: number): Promise<readonly Head[]> {
  const heads: Head[] = []
  for (let start = from; start < part.end; start += SEARCH_BYTES) {
    const bytes = await window.load(start, Math.min(SEARCH_BYTES + FRAME_HEADER_BYTES, part.end - start))
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let at = 0; at < SEARCH_BYTES && at + FRAME_HEADER_BYTES <= bytes.length; at += 8) {
      const head = view.getUint32(at, true) === FRAME_MAGIC ? headAt(bytes.subarray(at), start + at) : undefined
      if (head?.header.group === part.group && head.header.index >= first && head.end <= part.end) heads.push(head)
    }
  }
  return heads
}

/** Follows the chain backwards from the part's last entry, for as long as exactly one header fits. */
function runToEnd(heads: readonly Head[], { last, end, isEndExact }: DamagedPart): readonly Head[] {
  const byIndex = Map.groupBy(heads, ({ header }) => header.index)
  const run: Head[] = []
  const fits = (head: Head): boolean => {
    const next = run.at(-1)
    if (next === undefined) return head.header.chain === last.chain && (!isEndExact || head.end === end)
    const isAdjacent = next.position === head.end || next.position === alignToSector(head.end) + ROUND_RECORD_BYTES
    return isAdjacent && frameMisfit(next, positionAfter(head), head.header.group) === null
  }
  for (let index = last.index; ; index--) {
    const [head, rival] = byIndex.get(index)?.filter(fits) ?? []
    if (head === undefined || rival !== undefined) return run.reverse()
    run.push(head)
  }
}

/** Derives the entry before a header that follows a bad one. Undefined if its term is unknown. */
function entryBefore({ header, bytes }: Head, known: LogPosition): LogPosition | undefined {
  const { index, term, timestamp, baseOffset } = header
  if (term !== known.term || baseOffset < known.nextOffset) return undefined
  return { index: index - 1, term, chain: chainBefore(bytes, header.chain), timestamp, nextOffset: baseOffset }
}

function headAt(from: Uint8Array, position: number): Head | undefined {
  // Copy the header, so that it does not keep the read buffer alive.
  const bytes = Uint8Array.from(from.subarray(0, FRAME_HEADER_BYTES))
  const header = decodeFrameHeader(bytes)
  if (typeof header === 'string') return undefined
  return { header, bytes, position, end: position + frameBytes(header.payloadLength) }
}
