/** Defects in the order of keys whose records are in several partitions. */
import type { Mutant } from './mutant.ts'

const KEYS = 'topics/features/groups/dispatch/moved-keys.ts'
const PLACES = 'topics/placement/partition-history.ts'

const simulation = 'moved-keys'

export const MOVED_KEYS: readonly Mutant[] = [
  {
    name: 'only-the-last-change-counts',
    description: 'after two changes in a row, nobody asks the partitions from before the first one',
    simulation,
    edits: [
      {
        file: PLACES,
        from: '[...growths.map(growth => growth.partitions), partitions]',
        to: '[growths.at(-1)!.partitions, partitions]',
      },
    ],
  },
  {
    name: 'done-partition-is-never-asked-again',
    description: 'a partition stays done for the others after a seek has brought its records back',
    simulation,
    edits: [{ file: KEYS, from: 'this.#over.delete(from)', to: '' }],
  },
  {
    name: 'released-record-does-not-ask',
    description: 'a parked record is handed out again although its partition has told others that it has nothing left',
    simulation,
    edits: [{ file: KEYS, from: 'if (isOver) this.#allowed.clear()', to: '' }],
  },
  {
    name: 'fences-of-other-partitions-are-ignored',
    description: 'a key gets a lower fence in its new partition, whose clock is behind',
    simulation,
    edits: [{ file: KEYS, from: 'this.#lastFence = Math.max(this.#lastFence, lastFence)', to: '' }],
  },
  {
    name: 'seek-is-not-told',
    description: 'after a seek, other partitions go on with what they were allowed',
    simulation,
    edits: [
      {
        file: KEYS,
        from: 'for (const partition of this.#places?.relatives(this.#own) ?? []) this.#unnotified.add(partition)',
        to: '',
      },
    ],
  },
  {
    name: 'late-programs-are-forgotten',
    description: 'a former partition counts as done although programs still append to it',
    simulation,
    edits: [{ file: PLACES, from: 'this.settledMs = growths.at(-1)!.timestamp + switchMs', to: 'this.settledMs = 0' }],
  },
  {
    name: 'newer-records-elsewhere-are-passed-over',
    description: 'all records of a key go on, although another partition has some that come in between',
    simulation,
    edits: [{ file: KEYS, from: 'partition, named + 1)', to: 'partition, asked.end)' }],
  },
  {
    name: 'query-has-the-time-of-an-earlier-record',
    description: 'the permission for the next record of a key also covers later ones',
    simulation,
    edits: [{ file: KEYS, from: 'const time = timeOf(waiting.named)', to: 'const time = timeOf(offset)' }],
  },
  {
    name: 'both-partitions-go-on',
    description: 'a partition that lets another one go first goes on with the key as well',
    simulation,
    edits: [
      { file: KEYS, from: 'else this.#allowed.delete(key)', to: '' },
      { file: KEYS, from: 'if (mayProceed) this.#waiting.get(key)?.missing.add(from)', to: '' },
      { file: KEYS, from: 'this.#asked.get(from)?.askedMeanwhile.set(key, mayProceed)', to: '' },
    ],
  },
  {
    name: 'records-not-looked-at-do-not-count',
    description: 'a partition that has not looked at all its records says that it has none of a key',
    simulation,
    edits: [
      { file: KEYS, from: 'return seenToMs <= other.time && this.#mayHaveMore(key, seenToMs)', to: 'return false' },
    ],
  },
]
