/** Produces the recycled segments that earlier versions wrote, and that this version still reads and appends to. */
import { decodeSegmentHeader, encodeSegmentHeader } from '../files/segment-header.ts'

/** @returns the content that the file `segment` would have if it had been written over the longer file `older` */
export function writtenOver(older: Uint8Array, segment: Uint8Array): Uint8Array {
  const header = decodeSegmentHeader(segment)
  if (typeof header === 'string') throw new RangeError(`the segment's header cannot be decoded: ${header}`)
  const bytes = Uint8Array.from(older)
  bytes.set(segment)
  bytes.set(encodeSegmentHeader({ ...header, recycledBytes: older.length }))
  return bytes
}
