/**
 * Verifies both copies of the mark file (the durable log ends). A damaged copy loses only its latest updates, but is
 * still reported.
 */
import { readWhole } from '../disk/disk.ts'
import { Magic, openStructure } from '../files/format.ts'
import { decodeMark, MARK_FILE_NAMES, MARK_HEADER_BYTES, type Mark } from '../files/mark-file.ts'
import type { VerifyContext } from './verify-context.ts'

/** @returns the newer valid copy of the mark file, or null if there is none */
export async function verifyMark({ disk, logDir, findings }: VerifyContext): Promise<Mark | null> {
  let newest: Mark | null = null
  for (const name of MARK_FILE_NAMES) {
    const path = `${logDir}/${name}`
    const bytes = await readWhole(disk, path)
    if (bytes === null) {
      findings.damaged(path, 0, 'the file is missing; the other copy is used')
      continue
    }
    // The two mark files are written alternately, so one is empty until the second write.
    if (bytes.length === 0) continue
    const mark = decodeMark(bytes)
    if (mark === null) {
      const { position, what } = faultOf(bytes)
      findings.damaged(
        path,
        position,
        `${what}. The other copy is used. A crash while this one was being written can cause this`,
      )
    } else if (newest === null || mark.sequence > newest.sequence) {
      newest = mark
    }
  }
  return newest
}

function faultOf(bytes: Uint8Array): { readonly position: number; readonly what: string } {
  const header = openStructure(bytes.subarray(0, MARK_HEADER_BYTES), MARK_HEADER_BYTES, Magic.mark)
  if (typeof header === 'string') return { position: 0, what: `header of the mark: ${header}` }
  return { position: MARK_HEADER_BYTES, what: 'entries of the mark: checksum' }
}
