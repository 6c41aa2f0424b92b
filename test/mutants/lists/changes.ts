/** Defects of changes to topics, replicas and nodes. */
import type { Mutant } from './mutant.ts'

const STATE = 'topics/catalogue/catalogue-state.ts'
const MEMBERS = 'topics/replicas/next-member-change.ts'

export const CHANGES: readonly Mutant[] = [
  {
    name: 'level-raised-too-early',
    description: 'a node that was not heard yet counts as one that knows the highest feature level',
    simulation: 'changes',
    edits: [
      {
        file: 'topics/catalogue/feature-levels.ts',
        from: '?? { known: 0, holds: false }',
        to: '?? { known: FEATURE_LEVEL, holds: false }',
      },
    ],
  },
  {
    name: 'partition-created-twice',
    description: 'a topic that grows gets new groups for the partitions that it has, too',
    simulation: 'changes',
    edits: [{ file: STATE, from: 'return places.slice(from).map(', to: 'return places.map(' }],
  },
  {
    name: 'replica-dropped-before-its-successor-votes',
    description: 'replicas that are to go are removed first',
    simulation: 'changes',
    edits: [
      {
        file: MEMBERS,
        from: '  const joining = nextVoter(desiredReplicas, view)\n',
        to: `  const dropped = removal(desiredReplicas, view)
  if (dropped.type === 'change') return dropped
  const joining = nextVoter(desiredReplicas, view)\n`,
      },
    ],
  },
  {
    name: 'deleted-topic-takes-the-groups-of-its-neighbour',
    description: 'the groups of a deleted topic are remembered as one range, although partitions were added later',
    simulation: 'changes',
    edits: [
      {
        file: STATE,
        from: `if (last?.first === group - (last?.count ?? 0)) ranges[ranges.length - 1] = { ...last, count: last.count + 1 }`,
        to: `if (last !== undefined) ranges[ranges.length - 1] = { ...last, count: group - last.first + 1 }`,
      },
    ],
  },
  {
    name: 'moved-partition-is-never-begun',
    description: 'a node does not create a replica that was moved away before it could',
    simulation: 'changes',
    edits: [
      {
        file: 'topics/catalogue/wanted-replicas.ts',
        from: 'if (since >= this.nextGroup) return',
        to: 'if (since >= 0) return',
      },
    ],
  },
  {
    name: 'lost-folder-comes-back',
    description: 'a new folder creates the replicas of the one that it replaces',
    simulation: 'changes',
    edits: [
      {
        file: 'topics/catalogue/wanted-replicas.ts',
        from: 'isOwnFolder ? state.counters.nextGroup : 0',
        to: 'state.counters.nextGroup',
      },
    ],
    seeds: 1_000,
  },
  {
    name: 'successor-waits-for-its-predecessor',
    description: 'a new replica waits indefinitely where an old one of its group runs on the same node',
    simulation: 'changes',
    edits: [
      {
        file: MEMBERS,
        from: 'blockingRemoval(node, desiredReplicas, view) ?? catchUp(joining)',
        to: 'catchUp(joining)',
      },
    ],
  },
  {
    name: 'removed-node-leaves-the-catalogue-early',
    description: 'a removed node leaves the catalogue while it is down with the only replica of a partition',
    row: 'a node that is being removed follows the catalogue',
    edits: [{ file: 'topics/replicas/node-departures.ts', from: '.has(node) ?? true', to: '.has(node) ?? false' }],
  },
  {
    name: 'open-records-skip-a-partition-between-leaders',
    description: 'a list of open records that lacks a partition counts as complete if no node is silent',
    row: 'a partition without a leader makes a list of open records incomplete',
    edits: [
      {
        file: 'broker/features/groups/list-open-records.ts',
        from: 'down.length > 0 ? down : nodes',
        to: 'down',
      },
    ],
  },
  {
    name: 'backup-asks-only-the-destination',
    description: 'a backup looks for a moving partition only on the node that it moves to',
    row: 'a backup copies the only replica while it moves',
    edits: [{ file: 'broker/offline/backup/create/backup-plan.ts', from: ', ...everyNode]', to: ']' }],
  },
]
