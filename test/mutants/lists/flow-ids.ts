/** Defects in telling a flow from others with its id. */
import type { Mutant } from './mutant.ts'

const TABLE = 'topics/features/results/state/flow-table.ts'
const CHANGES = 'topics/features/results/state/flow-changes.ts'

export const FLOW_IDS: readonly Mutant[] = [
  {
    name: 'closing-flow-expires',
    description: 'an id becomes free while a partition still has jobs of its flow',
    simulation: 'flow-ids',
    edits: [{ file: TABLE, from: ' || this.isClosing(id) || ', to: ' || ' }],
  },
  {
    name: 'jobs-revive-an-expired-flow',
    description: 'jobs that come before their flow are closed with the expired flow of its id',
    simulation: 'flow-ids',
    edits: [{ file: TABLE, from: 'if (this.get(report.id, timestamp) === undefined) this.#remove(report.id)', to: '' }],
  },
  {
    name: 'closed-jobs-are-kept',
    description: 'the jobs of a flow that is over belong to the next one with its id',
    simulation: 'flow-ids',
    edits: [{ file: CHANGES, from: '  }\n  jobs.forget(flow)', to: '  }' }],
  },
  {
    name: 'jobs-outlive-the-topic-of-their-flow',
    description: "the jobs of a deleted topic's flow count in the next topic of that name",
    simulation: 'flow-ids',
    edits: [{ file: CHANGES, from: 'if (flow.topic !== topic) continue', to: 'continue' }],
  },
  {
    name: 'new-jobs-are-forgotten-with-a-deleted-topic',
    description: 'a partition takes jobs before it has forgotten the earlier topic of their flow',
    simulation: 'flow-ids',
    edits: [
      { file: 'topics/features/results/leader/flow-topics.ts', from: ' && deletedTopicsOf(term).length === 0', to: '' },
    ],
  },
  {
    name: 'late-call-closes-the-next-flow',
    description: 'an id becomes free while a call that closes its flow is in flight',
    simulation: 'flow-ids',
    seeds: 1_000,
    edits: [{ file: 'topics/features/results/leader/home/flow-closer.ts', from: 'this.#expiresSoon(id)', to: 'false' }],
  },
  {
    name: 'cancel-outlives-its-topic',
    description: 'jobs are refused for a cancelled flow of a deleted topic',
    simulation: 'flow-ids',
    edits: [{ file: CHANGES, from: 'cancelled.flows.delete(key)', to: 'void key' }],
  },
  {
    name: 'cancel-never-expires',
    description: 'jobs are refused for a cancelled flow that has expired',
    simulation: 'flow-ids',
    edits: [{ file: 'topics/features/results/state/cancelled-jobs.ts', from: ' && timeMs < flow.untilTime', to: '' }],
  },
  {
    name: 'cancel-takes-earlier-jobs',
    description: 'a cancel also takes the open jobs of earlier flows',
    simulation: 'flow-ids',
    edits: [
      {
        file: CHANGES,
        from: 'cancelled.add(group, flow.jobs,',
        to: 'cancelled.add(group, new OffsetRanges([0, flow.jobs.bounds.at(-1)!]),',
      },
    ],
  },
  {
    name: 'second-key-replaces-a-flow',
    description: 'of two keys that are in flight for one id, both count',
    simulation: 'flow-ids',
    edits: [
      { file: TABLE, from: 'if (level >= JOB_ENDS_LEVEL && hasOtherKey(before, recordSet)) return false', to: '' },
    ],
  },
  {
    name: 'second-key-is-confirmed',
    description: 'a call is confirmed although another key has taken the id meanwhile',
    simulation: 'flow-ids',
    edits: [
      {
        file: 'topics/features/results/leader/home/flow-leader.ts',
        from: 'with another key.\n    this.#assertKey(id, recordSet)',
        to: 'with another key.',
      },
    ],
  },
  {
    name: 'cancelled-flow-takes-new-jobs',
    description: 'new jobs of a flow that was cancelled with its jobs are not refused',
    simulation: 'flow-ids',
    edits: [
      {
        file: 'topics/features/results/state/partition-results.ts',
        from: 'const flow = cancelled.isEmpty ?',
        to: 'const flow = true ?',
      },
    ],
  },
]
