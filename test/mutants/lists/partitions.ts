/** Defects in the time of a partition, in its checkpoints, and after a lost range. */
import type { Mutant } from './mutant.ts'

const CONSUMERS = 'topics/features/groups/state/partition-consumers.ts'
const HOST = 'topics/features/schedules/leader/schedule-host.ts'

export const PARTITIONS: readonly Mutant[] = [
  {
    name: 'cluster-time-has-fractions',
    description: 'no record can be scheduled while the clock of the leader is corrected',
    simulation: 'schedules',
    edits: [
      { file: 'topics/time/cluster-time.ts', from: 'return Math.floor(this.#wallMs())', to: 'return this.#wallMs()' },
    ],
  },
  {
    name: 'copy-is-under-way-at-a-lost-range',
    description: 'waiting records are copied for a trim before replicas agree on which of them wait',
    simulation: 'schedules',
    edits: [
      { file: HOST, from: ' || schedules.isInterrupted || ', to: ' || ' },
      { file: HOST, from: "command.case === 'pages' || command.case === undefined", to: 'true' },
      {
        file: 'topics/partition/core-replica.ts',
        from: 'if (!features.mayTrim) return { entries: 0, records: 0 }',
        to: '',
      },
    ],
  },
  {
    name: 'checkpoint-keeps-removed-marks',
    description: 'marks of the usage of a log that a new log start has dropped are back after a restart',
    simulation: 'schedules',
    edits: [
      { file: CONSUMERS, from: 'this.#usage.removeBelow(logStartOffset)', to: '' },
      {
        file: CONSUMERS,
        from: 'this.#usage.removeBelow(offset)\n    this.#isUsageChanged = true',
        to: 'this.#usage.removeBelow(offset)',
      },
    ],
  },
  {
    name: 'restart-reorders-leaving-records',
    description: 'records that leave for several partitions are stored in an order that a restart changes',
    simulation: 'schedules',
    edits: [
      { file: 'topics/features/schedules/state/partition-schedules.ts', from: '.sort(([a], [b]) => a - b)', to: '' },
    ],
  },
  {
    name: 'earlier-generation-commits',
    description: 'a member of a Kafka group moves its position although a later generation has committed',
    simulation: 'mixed',
    edits: [
      {
        file: 'topics/features/groups/state/consumer-group-state.ts',
        from: 'if (this.#kafka.isFenced(commit))',
        to: 'if (false)',
      },
    ],
  },
]
