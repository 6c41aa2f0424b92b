/** Each of these mutants removes records that nobody has asked to remove, or ignores a chosen limit. */
import type { Mutant } from './mutant.ts'

const UPGRADE = 'topics/scenarios/default-retention.test.ts'
const AGES = 'topics/time/record-ages.ts'

export const RETENTION: readonly Mutant[] = [
  {
    name: 'default-limit-survives-the-upgrade',
    description: 'a topic keeps the seven days that it has got by default',
    edits: [{ file: 'topics/catalogue/catalogue-state.ts', from: 'level >= CHOSEN_RETENTION_LEVEL', to: 'false' }],
    test: [UPGRADE, 'the new level lifts the limit'],
  },
  {
    name: 'default-limit-acts-during-the-upgrade',
    description: 'a new node removes records by a default limit until the feature level rises',
    edits: [
      {
        file: 'topics/features/node-features.ts',
        from: 'withoutDefaultRetention(config, level.current)',
        to: 'config',
      },
    ],
    test: [UPGRADE, 'still at the old level'],
  },
  {
    name: 'time-in-a-backup-counts',
    description: 'the first pass of retention empties a restored topic',
    edits: [{ file: AGES, from: 'if (precedesRestore)', to: 'if (false)' }],
    row: 'the time in a backup does not count',
  },
  {
    name: 'restart-forgets-the-restore',
    description: 'the retention of restored records begins again at each start',
    edits: [{ file: AGES, from: '    this.#restore = notes?.restore\n', to: '' }],
    test: ['topics/retention/retention.test.ts', 'records keep the age that they had'],
  },
]
