/** How many files the Raft groups of a process keep open for writing. Most file descriptors are left for other uses. */
import { filesLimit } from '../disk/files-limit.ts'

/** Each recently written Raft group keeps one file open, because reopening it takes as long as a write. */
const WRITE_FILES_MAX = 2_048
/**
 * Fraction of the open file limit used for log writes. The remainder is for connections, reads and `O_DIRECT`
 * descriptors.
 */
const SHARE = 1 / 4

/** @param limit how many files this process may have open */
export function writeFilesLimit(limit: number = filesLimit()): number {
  return Math.min(WRITE_FILES_MAX, Math.floor(limit * SHARE))
}
