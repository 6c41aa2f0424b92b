/**
 * Compares an index file with a scan of its segment: its entries must be the first ones that the scan produces. A
 * missing or shorter file is normal, because indexes are saved only from time to time and can be rebuilt. They are
 * never flushed, so after a crash an unreadable one is an unfinished write, and no damage.
 */
import { isDeepStrictEqual } from 'node:util'
import { readWhole } from '../disk/disk.ts'
import { indexFileName } from '../files/segment-header.ts'
import { type IndexOwner, SegmentIndex } from '../segments/segment-index.ts'
import type { SegmentScan } from '../segments/segment-scanner.ts'
import type { VerifyContext } from './verify-context.ts'

const HEADER_BYTES = 64
const ENTRY_BYTES = 64
const HARMLESS = 'The log does not need it: delete the file, and it is created again'

/** Verifies a segment's index file, up to the first damage in the segment. */
export async function verifyIndex(
  { disk, findings }: VerifyContext,
  folder: string,
  owner: IndexOwner,
  scan: SegmentScan,
  cleanStop: boolean,
): Promise<void> {
  const path = `${folder}/${indexFileName(owner)}`
  const bytes = await readWhole(disk, path)
  if (bytes === null) return findings.note(path, 'there is no index file; it is created when it is needed')
  findings.counts.indexFiles++
  const unreadable = (position: number, what: string): void =>
    cleanStop
      ? findings.damaged(path, position, `${what}. ${HARMLESS}`)
      : findings.note(path, `byte ${position}: ${what}; an unfinished write, which the log does not need`)
  const index = await SegmentIndex.load(disk, folder, owner, Number.POSITIVE_INFINITY)
  const firstGap = scan.gaps[0]?.before.index ?? Number.POSITIVE_INFINITY
  if (index === null && firstGap === owner.base)
    return findings.note(path, 'it is not used: it does not begin with the first entry, which is damaged')
  if (index === null) return unreadable(0, 'it is not the index of this segment')
  const entries = Math.floor((bytes.length - HEADER_BYTES) / ENTRY_BYTES)
  for (let at = 0; at < entries; at++) {
    const stored = index.entries[at]
    const found = scan.index.entries[at]
    if ((found === undefined && scan.stop.kind !== 'end') || (stored?.index ?? found?.index ?? 0) > firstGap) return
    const position = HEADER_BYTES + at * ENTRY_BYTES
    if (stored === undefined) return unreadable(position, 'index entry: checksum or order')
    if (!isDeepStrictEqual(stored, found)) {
      const what = `the index entry of entry ${stored.index} does not match the segment`
      return findings.damaged(path, position, `${what}. ${HARMLESS}`)
    }
  }
  if (HEADER_BYTES + entries * ENTRY_BYTES < bytes.length) findings.note(path, 'it ends inside an index entry')
}
