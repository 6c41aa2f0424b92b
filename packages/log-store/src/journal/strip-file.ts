/** Removes the frames of some Raft groups from a journal file, without I/O. */
import {
  decodeJournalRecord,
  encodeJournalRecord,
  JOURNAL_BLOCK_BYTES,
  type JournalWrite,
  type StoredClaim,
} from '../files/journal-record.ts'
import { framesOf } from './stored-journal.ts'

/** At least the size of a claim without frames, so that padding never exceeds the missing blocks. */
const CLAIM_BYTES_MAX = 64

/**
 * Returns a journal file that has the same records in the same places, with the same claims, but only the frames of the
 * `kept` Raft groups. Unreadable parts may hold frames of any group, so they become zeroes.
 */
export function stripFile(file: Uint8Array, salt: Uint8Array, kept: ReadonlySet<number>): Uint8Array {
  const stripped = new Uint8Array(file.length + JOURNAL_BLOCK_BYTES)
  for (let position = 0; position < file.length; ) {
    const record = decodeJournalRecord(file, salt, position)
    if (record?.claims == null) {
      position += JOURNAL_BLOCK_BYTES
      continue
    }
    const writes = record.claims.map(claim => writeOf(claim, kept.has(claim.group)))
    stripped.set(encodePadded({ number: record.number, salt, position }, writes, record.end - position), position)
    position = record.end
  }
  return stripped.subarray(0, file.length)
}

function writeOf(claim: StoredClaim, keepsFrames: boolean): JournalWrite {
  const frames = keepsFrames ? Array.from(framesOf(claim), ({ frame }) => frame) : []
  return { claim, frames, bytes: frames.reduce((sum, frame) => sum + frame.bytes.length, 0) }
}

/** Repeats the first claim until the record fills its former blocks, because recovery takes a gap for damage. */
function encodePadded(
  place: Parameters<typeof encodeJournalRecord>[0],
  writes: readonly JournalWrite[],
  length: number,
): Uint8Array {
  const [first] = writes
  let record = encodeJournalRecord(place, [], writes)
  for (let repeats = 0; first !== undefined && record.length < length; ) {
    repeats += Math.floor((length - record.length) / CLAIM_BYTES_MAX)
    record = encodeJournalRecord(place, Array(repeats).fill(first.claim), writes)
  }
  return record
}
