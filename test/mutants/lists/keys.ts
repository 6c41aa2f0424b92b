/** Defects in the index by key, and in conditions on keys. */
import type { Mutant } from './mutant.ts'

const CONDITIONS = 'topics/features/keys/key-conditions.ts'
const FOLLOWER = 'topics/features/keys/key-follower.ts'
const INDEX = 'topics/features/keys/key-index.ts'
const TABLE = 'topics/features/keys/key-table.ts'

const simulation = 'keys'

export const KEYS: readonly Mutant[] = [
  {
    name: 'accepted-keys-are-not-indexed',
    description: 'a condition does not see the batches that the leader has in flight',
    simulation,
    edits: [{ file: CONDITIONS, from: 'this.#indexAccepted(index)', to: '' }],
  },
  {
    name: 'accepted-keys-are-not-taken-back',
    description: 'a former leader keeps the keys of its lost batches in place of those that were committed',
    simulation,
    edits: [{ file: FOLLOWER, from: 'this.#index?.takeBack()', to: '' }],
  },
  {
    name: 'no-second-look-after-a-search',
    description: 'a condition does not see the records that came while tables were searched',
    simulation,
    edits: [{ file: CONDITIONS, from: 'Math.max(check.clearBelow, end)', to: 'Number.POSITIVE_INFINITY' }],
  },
  {
    name: 'refusal-for-a-record-in-flight',
    description: 'a condition is refused for a record that may never be committed',
    simulation,
    edits: [{ file: CONDITIONS, from: 'cause === undefined ? this.#refuse(', to: 'true ? this.#refuse(' }],
  },
  {
    name: 'key-condition-comes-before-the-producer',
    description: 'a batch that is sent again is refused for its own records',
    simulation,
    edits: [
      {
        file: 'topics/features/append-steps.ts',
        from: '  sequenceAndOffset,\n',
        to: '  keyConditions,\n  sequenceAndOffset,\n',
      },
    ],
  },
  {
    name: 'key-condition-comes-before-ids',
    description: 'a repeat is refused for the records that have its ids',
    simulation,
    edits: [{ file: CONDITIONS, from: 'if (known.length < check.count) checks.push', to: 'checks.push' }],
  },
  {
    name: 'rest-of-a-partly-known-condition-is-stored',
    description: 'records under one condition are stored although some of them are there already',
    simulation,
    edits: [{ file: CONDITIONS, from: 'if (partlyKnown.length > 0)', to: 'if (false)' }],
  },
  {
    name: 'batch-overtakes-a-search',
    description: 'the next batch of a producer is decided while its last one waits for a search',
    simulation,
    edits: [
      {
        file: 'topics/features/append-steps.ts',
        from: '  producerOrder,\n',
        to: '',
      },
    ],
  },
  {
    name: 'conditions-do-not-compare-keys',
    description: 'a condition is refused for a record of another key with the same hash',
    simulation,
    edits: [
      { file: CONDITIONS, from: 'if (isKey) {', to: 'if (isKey || pending !== undefined || stored !== undefined) {' },
    ],
  },
  {
    name: 'reads-do-not-compare-keys',
    description: 'a read by key returns records of another key with the same hash',
    simulation,
    edits: [
      { file: 'topics/features/keys/partition-keys.ts', from: 'if (!hasKey(set, offset, key)) continue', to: '' },
    ],
  },
  {
    name: 'table-with-uncommitted-keys',
    description: 'records in flight get into a table, from which they cannot be taken back',
    simulation,
    edits: [
      { file: INDEX, from: 'const end = this.#committed', to: 'const end = this.#next' },
      // Otherwise it shows first as a reader that is not woken.
      { file: FOLLOWER, from: 'waiters.isEmpty ? undefined : waiters.wake', to: 'void waiters.wakeAll()' },
    ],
  },
  {
    name: 'keys-are-nowhere-while-written',
    description: 'entries leave memory before their table is there',
    simulation,
    edits: [
      {
        file: INDEX,
        from: 'memtable >= 0 ? memtable :',
        to: 'memtable >= 0 || this.#sealed?.isWritten === false ? memtable :',
      },
    ],
  },
  {
    name: 'merge-loses-keys',
    description: 'a merge leaves out the last entry of each page',
    simulation,
    edits: [{ file: TABLE, from: 'let i = begin; i < end; i += 2', to: 'let i = begin; i < end - 2; i += 2' }],
  },
  {
    name: 'tables-with-a-gap-are-taken',
    description: 'a start takes the tables behind one that is missing',
    simulation,
    edits: [
      { file: 'topics/features/keys/key-tables.ts', from: 'range.first === last.end', to: 'range.first >= last.end' },
    ],
  },
  {
    name: 'pages-of-keys-are-not-checked',
    description: 'a damaged page of a table is believed',
    simulation,
    edits: [{ file: TABLE, from: 'if (!isIntact(', to: 'if (false && !isIntact(' }],
  },
  {
    name: 'readers-of-a-key-are-not-woken',
    description: 'a live reader sleeps on when a record of its key is applied',
    simulation,
    edits: [{ file: FOLLOWER, from: 'waiters.isEmpty ? undefined : waiters.wake', to: 'undefined' }],
  },
]
