/** Defects in the rules by which a replica learns that it has forgotten something. */
import type { Mutant } from './mutant.ts'

const LEDGER = 'log-store/files/witness-ledger.ts'
const FORKS = 'raft-node/replica/fork-watch.ts'

export const RECOVERY: readonly Mutant[] = [
  {
    name: 'numbers-never-rise',
    description: 'the peers cannot tell an older copy of a folder from the folder',
    row: 'an older folder and a node that is behind wait for the third',
    edits: [{ file: LEDGER, from: 'told: peer.told + 1,', to: '' }],
  },
  {
    name: 'votes-before-a-majority-has-greeted',
    description: 'an older folder votes for the only node that it reaches',
    row: 'an older folder that reaches no witness does not vote',
    edits: [{ file: 'raft-node/peers/witnesses.ts', from: '2 * missing.length >= nodes.length', to: 'false' }],
  },
  {
    name: 'campaigns-before-unknown-peers-can-call',
    description: 'a folder from before the growth of its cluster serves alone',
    row: 'a sole voter from before the growth acknowledges nothing that is lost',
    edits: [{ file: 'raft-node/peers/witnesses.ts', from: 'nodes.length > 1 && ', to: '' }],
  },
  {
    name: 'campaigns-without-a-remembered-voter',
    description: 'two older folders of five elect a leader, because they remember three voters',
    row: 'two folders from before the growth to five nodes are no majority',
    edits: [{ file: 'raft-node/peers/witnesses.ts', from: '&& nodes.every(node =>', to: '&& nodes.some(node =>' }],
  },
  {
    name: 'copies-use-the-reserve',
    description: 'a new replica fills the disk, and stalls the other replicas of its node',
    row: 'a new replica that does not fit pauses above the reserve',
    edits: [{ file: 'raft-node/replica/replica-space.ts', from: '|| !this.#isCopy', to: '|| true' }],
  },
  {
    name: 'rebuilds-ignore-each-other',
    description: 'copies that fit only one at a time begin together, and none ends',
    row: 'rebuilds that do not fit together take turns',
    edits: [{ file: 'topics/replicas/replica-rebuilder.ts', from: 'fits(plannedBytes + bytes)', to: 'fits(bytes)' }],
  },
  {
    name: 'accepted-folder-repeats-its-terms',
    description: 'an accepted older folder may vote again in a term that it has forgotten',
    edits: [{ file: 'log-store/recovery/recovery-table.ts', from: 'term + FORGOTTEN_TERMS', to: 'term' }],
  },
  {
    name: 'forked-acknowledgements-count',
    description: 'a follower with another history stays a member, and stores nothing',
    row: 'only the forked node is rebuilt, with a lower term',
    edits: [{ file: FORKS, from: 'this.#forks.set(peer, this.#tail.lastIndex)', to: 'return' }],
  },
  {
    name: 'either-side-of-a-fork-gives-up',
    description: 'the replica that finds a fork takes its own log for the wrong one',
    row: 'only the forked node is rebuilt, with a higher term',
    edits: [
      { file: FORKS, from: "this.#replica.report('error', message)", to: "this.#replica.halt(message, 'forked')" },
    ],
  },
  {
    name: 'damaged-last-write-is-dropped',
    description: 'a last write that has gone bad counts as never acknowledged',
    edits: [{ file: 'log-store/recovery/recovery.ts', from: 'if (!doubtsLastWrite) return', to: 'return' }],
  },
  {
    name: 'conditional-votes-are-full',
    description: 'a replica in doubt helps to elect a leader without its last write',
    row: 'a damaged last write waits for its only copy, of 3 nodes',
    edits: [{ file: 'raft-core/group/election.ts', from: 'return endsInDoubt(s, end) ?', to: 'return false ?' }],
  },
  {
    name: 'torn-write-leaves-a-doubt',
    description: 'a power cut needs all nodes to return',
    row: 'a torn write needs only a majority, of 3 nodes',
    edits: [{ file: 'log-store/segments/last-write.ts', from: ' || hasZeroSector(', to: ' && hasZeroSector(' }],
  },
]
