/** What all parts of a verification share. */

import type { Disk } from '../disk/disk.ts'
import type { Mark } from '../files/mark-file.ts'
import type { VoteSlot } from '../files/vote-slot.ts'
import type { StoredJournal } from '../journal/stored-journal.ts'
import type { Findings } from './findings.ts'

export interface VerifyContext {
  /** Refuses all changes. */
  readonly disk: Disk
  readonly logDir: string
  readonly findings: Findings
}

/** What the files of the node say about its groups. */
export interface NodeEvidence {
  /** The newer valid copy; null if there is none. */
  readonly mark: Mark | null
  readonly journal: StoredJournal
  /** The newer copy of each group's slot. */
  readonly slots: ReadonlyMap<number, VoteSlot>
}
