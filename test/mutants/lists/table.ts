/** Defects that a row of the table must find. They show that its events and checks can fail. */
import { CONSUMERS } from './consumers.ts'
import type { Mutant } from './mutant.ts'
import { RESULTS } from './results.ts'

/** A mutant of the partition simulator, for a row. */
function inRow(name: string, row: string): Mutant {
  const { description, edits } = [...CONSUMERS, ...RESULTS].find(one => one.name === name)!
  return { name: `${name}-in-the-table`, description, edits, row }
}

export const TABLE: readonly Mutant[] = [
  {
    name: 'restore-forgets-the-state',
    description: 'a restored partition has its records, but not its groups and schedules',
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
    name: 'purged-record-frees-its-key',
    description: 'a new leader takes a purged record whose handler still runs for one without a key',
    row: 'a key is erased while its handler runs',
    edits: [
      {
        file: 'topics/features/groups/dispatch/key-queues.ts',
        from: 'key === undefined && this.#countsWithoutKey(offset)',
        to: 'false',
      },
    ],
  },
  {
    name: 'cut-at-the-end-of-each-copy',
    description: 'a backup ends each partition where its copy ends, as without a cut',
    row: 'a backup has the records that were acknowledged between its copy and its cut',
    edits: [
      {
        file: 'broker/offline/backup/create/cutter.ts',
        from: 'const until = commits.get(plan.group)',
        to: 'const until = (plan.group > 0 && copies.get(plan.group)?.end) || commits.get(plan.group)',
      },
    ],
  },
  {
    name: 'retention-removes-one-segment-more',
    description: 'retention removes the first segment that it has to keep',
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
    description: 'a node that stops fails appends that are stored',
    row: 'a node stops in order',
    edits: [
      {
        file: 'broker/core/cluster/open-writes.ts',
        from: 'let begun: number',
        to: 'this.#cutOff(); let begun: number',
      },
    ],
  },
  {
    name: 'writes-are-not-flushed',
    description: 'a record is acknowledged from the page cache',
    row: 'all nodes lose their power',
    edits: [{ file: 'log-store/disk/node-disk.ts', from: 'O_RDWR | O_DSYNC', to: 'O_RDWR' }],
  },
  {
    name: 'cut-off-node-keeps-leading',
    description: 'a node keeps its leaderships beside a broken link',
    row: 'a broken link to the leader of the catalogue',
    edits: [{ file: 'topics/host/replica-upkeep.ts', from: ' && !isCutOff()', to: '' }],
  },
  {
    name: 'cut-off-node-keeps-the-catalogue',
    description: 'a node refuses tokens for as long as its link to the leader of the catalogue is broken',
    row: 'a broken link to the leader of the catalogue',
    edits: [{ file: 'topics/host/replica-upkeep.ts', from: ' || this.#options.isCutOff()', to: '' }],
  },
  {
    name: 'cut-off-node-gets-leaderships',
    description: 'a node that restarts beside a broken link gets its leaderships back',
    row: 'a node that restarts beside a broken link',
    edits: [{ file: 'broker/core/cluster/peer-space.ts', from: 'status.cutOff || ', to: '' }],
  },
  {
    name: 'leaders-without-a-link-stay',
    description: 'two nodes that cannot call each other stay leaders, because both reach the catalogue',
    row: 'both ends of a broken link',
    edits: [{ file: 'broker/node/cut-off-watch.ts', from: 'absent.length === 0', to: 'absent.length >= 0' }],
  },
  inRow('member-returns-a-cancelled-record-at-once', 'a key is erased while its handler runs'),
  inRow('transfer-without-compare', 'answers are lost after a commit'),
]
