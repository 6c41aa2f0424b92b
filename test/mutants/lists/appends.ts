/** Defects in appends of records with ids. */
import type { Mutant } from './mutant.ts'

const BATCH = 'topics/features/ids/batch-ids.ts'
const IDENTIFIED = 'topics/features/ids/identified-appends.ts'
const KNOWN = 'topics/features/ids/known-ids.ts'

const simulation = 'appends'

export const APPENDS: readonly Mutant[] = [
  {
    name: 'former-partitions-are-not-asked',
    description: 'an id is not recognised after partitions were added',
    simulation,
    edits: [{ file: IDENTIFIED, from: 'if (places === undefined) return []', to: 'if (true) return []' }],
  },
  {
    name: 'two-partitions-take-one-id',
    description: 'two partitions that ask each other for an id at the same time both store its record',
    simulation,
    edits: [{ file: IDENTIFIED, from: 'else if (search !== undefined) search.isVoid = true', to: '' }],
  },
  {
    name: 'condition-comes-before-ids',
    description: 'a repeat is called not stored, because its condition holds no longer',
    simulation,
    edits: [
      {
        file: 'topics/features/append-steps.ts',
        from: 'identified?.ids.isRepeated ? unconditional(batch) : batch',
        to: 'batch',
      },
    ],
  },
  {
    name: 'ids-are-looked-up-again-for-the-answer',
    description: 'an id that ends between decision and answer moves the places of the other records',
    simulation,
    edits: [
      {
        file: BATCH,
        from: 'this.added = added',
        to: 'this.added = added\n    this.isLeft = i => find(this.#ids[i], hashes[i])',
      },
      {
        file: BATCH,
        from: '(earlier === undefined ? [] : [{ record, ...earlier }])',
        to: '(earlier === undefined || !this.isLeft(record) ? [] : [{ record, ...earlier }])',
      },
    ],
  },
  {
    name: 'retry-finds-ids-under-way',
    description: 'a batch that comes again is told the place of a record that has none yet',
    simulation,
    edits: [
      {
        file: IDENTIFIED,
        from: 'const { find } = this.#options',
        to: 'const find = (id, hash) => this.#accepted.get(id)?.place ?? this.#options.find(id, hash)',
      },
    ],
  },
  {
    name: 'rest-of-an-import-is-refused',
    description: 'a batch is refused whose new records are more than 24 days apart',
    simulation,
    edits: [{ file: BATCH, from: 'anyTimes: level >= ANY_TIMES_LEVEL', to: 'anyTimes: false' }],
  },
  {
    name: 'long-id-keeps-short-ones',
    description: 'ids whose time is over keep their room behind one with a long window',
    simulation,
    edits: [{ file: KNOWN, from: 'this.#forgetEnded(timestamp)', to: 'this.#forgetOldest(timestamp)' }],
  },
  {
    name: 'row-of-an-id-goes-before-its-index',
    description: 'an id that is used again after its window halts the partition while one with a longer window counts',
    simulation,
    edits: [
      {
        file: KNOWN,
        from: 'if (before !== undefined) this.#forget(before)',
        to: 'if (before !== undefined) this.#rows.setState(before, RowState.gone)',
      },
    ],
  },
]
