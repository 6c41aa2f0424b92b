/**
 * The consequence and remedy for each kind of damaged file. Keep in sync with
 * docs/operate/troubleshooting.md#verify-a-data-folder.
 */
import { DAMAGED_LAST_WRITE, type Damage } from '@millrace/log-store/offline'

const MADE_DURABLE = 'is known to have been durable'

const REPAIR =
  'start the node: it fetches these entries from other replicas. Without another replica, it serves all records except these'

/** Advice by kind of damage. The first matching rule applies. */
const ADVICE: readonly (readonly [matches: (damage: Damage) => boolean, advice: string])[] = [
  [
    ({ what }) => what.includes(MADE_DURABLE),
    'entries at the end of this replica are lost: start the node; the replica neither votes nor leads until it has fetched them from other replicas',
  ],
  [
    ({ what }) => what.includes(DAMAGED_LAST_WRITE),
    'start all nodes: this replica fetches the write from a leader. Until then, an election may need every voter',
  ],
  [
    ({ file }) => file.startsWith('log/journal'),
    'start the node: replicas that lack entries of the journal neither vote nor lead until they have fetched them from other replicas',
  ],
  [
    ({ file }) => file === 'identity',
    'no record is lost, but the node refuses to start: restore this one file from a copy of the folder',
  ],
  [
    ({ file, what }) => (file === 'log/votes' && what.includes('; the other is whole')) || file.startsWith('log/mark-'),
    'nothing is lost yet: start the node, which rewrites this copy from the intact one',
  ],
  [({ what }) => /entries \d+ to \d+ are missing|what it repaired is damage again/.test(what), REPAIR],
  [({ file }) => file.endsWith('.index'), 'nothing is lost: delete this file; it is rebuilt from its segment'],
  [
    ({ file }) => file.endsWith('.snapshot'),
    'no record is lost: delete this file, the log and other snapshots are used instead, or another replica sends one',
  ],
]

/** @param node id of the data folder's node; undefined if it cannot be read */
export function adviceFor(damage: Damage, node: number | undefined): string {
  return ADVICE.find(([matches]) => matches(damage))?.[1] ?? rebuildAdvice(node)
}

function rebuildAdvice(node: number | undefined): string {
  return `start the node: it rebuilds this replica if its peers are a majority. Below feature level 21 the replica stays closed: then millrace cluster replace-node ${node ?? 'NODE'} lists the steps`
}
