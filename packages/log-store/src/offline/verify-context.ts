/** State shared by all steps of a data folder verification. */

import type { Disk } from '../disk/disk.ts'
import type { Mark } from '../files/mark-file.ts'
import type { VoteSlot } from '../files/vote-slot.ts'
import type { StoredJournal } from '../journal/stored-journal.ts'
import type { Findings } from './findings.ts'

export interface VerifyContext {
  /** A read-only disk. */
  readonly disk: Disk
  readonly logDir: string
  readonly findings: Findings
}

/** The node-wide files that each Raft group's log is checked against: mark file, journal and vote file. */
export interface NodeEvidence {
  /** The newer valid copy of the mark file, or null. */
  readonly mark: Mark | null
  readonly journal: StoredJournal
  /** The newer of the two copies of each Raft group's slot in the vote file. */
  readonly slots: ReadonlyMap<number, VoteSlot>
}

export const DAMAGED_LAST_WRITE = 'the last write is damaged, and may have been acknowledged'

/** Whether the next start takes a damaged last write for a doubt: after a crash, from feature level 21 on. */
export function doubtsLastWrite(mark: Mark | null): boolean {
  return mark?.trailer !== undefined && !mark.clean
}
