/** Planted defects, each with the row of the table that must find it. */
import type { Defect } from '../defects/defect.ts'

export interface MeetingDefect extends Defect {
  readonly row: string
}

export const MEETING_DEFECTS: readonly MeetingDefect[] = [
  {
    name: 'restore-forgets-the-state',
    row: 'a backup is made under load and restored',
    edits: [
      {
        file: 'broker/offline/backup/restore-backup.ts',
        from: 'puts: stored.entries, deletes',
        to: 'puts: group === 0 ? stored.entries : stored.entries.slice(0, 1), deletes',
      },
    ],
  },
  {
    name: 'retention-removes-one-segment-more',
    row: 'retention or a trim removes records',
    edits: [
      {
        file: 'topics/retention/retention-decision.ts',
        from: 'segments.length : firstKept',
        to: 'segments.length : firstKept + 1',
      },
    ],
  },
  {
    name: 'stop-fails-open-writes',
    row: 'a node stops in order',
    edits: [
      {
        file: 'broker/core/cluster/open-writes.ts',
        from: 'let begun: number',
        to: 'this.#cutOff(); let begun: number',
      },
    ],
  },
]
