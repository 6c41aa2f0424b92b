/** Defects of the limits that a consumer group has for each key. */
import type { Mutant } from './mutant.ts'

const QUEUES = 'topics/features/groups/dispatch/key-queues.ts'
const RULES = 'topics/features/groups/dispatch/hand-out-rules.ts'
const simulation = 'key-limits'

export const KEY_LIMITS: readonly Mutant[] = [
  {
    name: 'new-leader-counts-no-held-records',
    description: 'records that an earlier leader has handed out do not count for the limit of their key',
    simulation,
    edits: [
      { file: QUEUES, from: 'this.#uncounted = new Set([...held, ...postponing])', to: 'this.#uncounted = new Set()' },
    ],
  },
  {
    name: 'each-partition-of-a-key-has-its-limit',
    description: 'a partition lets another one hand out a moved key while members hold its own records of that key',
    simulation,
    edits: [{ file: QUEUES, from: 'hasBegun: (running > 0 &&', to: 'hasBegun: (running < 0 &&' }],
  },
  {
    name: 'key-stays-at-its-limit',
    description: 'the next record of a key is not offered when one of its records ends',
    simulation,
    edits: [{ file: QUEUES, from: '.held--\n    this.resume(key)', to: '.held--' }],
  },
  {
    name: 'holder-of-a-key-ignores-its-rate',
    description: 'a member that holds a record of a key gets the next ones at once',
    simulation,
    edits: [
      {
        file: RULES,
        from: 'key === NO_LOCK || rates.allows',
        to: 'key === NO_LOCK || arguments[0].queuedAt !== undefined || rates.allows',
      },
    ],
  },
]
