/** Defects of dead letters. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const GROUPS = 'topics/features/groups'
const APPLY = `${GROUPS}/state/apply-letters.ts`
const ENDS = `${GROUPS}/state/apply-ends.ts`
const HOST = `${GROUPS}/leader/letter-sender.ts`
const CONTRACT = 'test/contracts/jobs/dead-letters.test.ts'
const APPLY_TESTS = `${GROUPS}/state/apply-letters.test.ts`

function mutant(name: string, description: string, edit: Edit, test?: Mutant['test']): Mutant {
  return { name, description, edits: [edit], ...(test === undefined ? { simulation: 'dead-letters' } : { test }) }
}

export const DEAD_LETTERS: readonly Mutant[] = [
  mutant('letter-sets-no-flag', 'a parked record gets one letter after the other', {
    file: APPLY,
    from: 'ledger.listed.set(offset, { ...record, hasLetter: true })',
    to: '',
  }),
  mutant(
    'letter-ignores-the-time-of-parking',
    'the letter of an earlier parking counts for a later one',
    { file: APPLY, from: ' || (record.parkedMs ?? 0) !== parkedMs', to: '' },
    [APPLY_TESTS, 'the letter of an earlier parking has no effect'],
  ),
  {
    name: 'flag-survives-a-retry',
    description: 'a record that is parked again gets no letter',
    edits: [
      {
        file: ENDS,
        from: '  const waitMs = end.waitMs',
        to: '  const hasLetter = past.has(offset)\n  const waitMs = end.waitMs',
      },
      { file: ENDS, from: 'error, parkedMs, ...keyMarksOf(end)', to: 'error, parkedMs, hasLetter, ...keyMarksOf(end)' },
    ],
    test: [APPLY_TESTS, 'a repeated letter has no effect'],
  },
  mutant('drop-without-its-letter', 'a record is dropped, and its letter is not sent', {
    file: APPLY,
    from: 'at.onLetter?.({ group, offset }, records)',
    to: 'if (!drop) at.onLetter?.({ group, offset }, records)',
  }),
  mutant(
    'checkpoint-omits-the-flag',
    'a replica that starts from a checkpoint sends letters again',
    { file: `${GROUPS}/state/consumers-checkpoint.ts`, from: 'marks.hasLetter &&', to: 'false &&' },
    [APPLY_TESTS, 'a repeated letter has no effect'],
  ),
  mutant(
    'erased-record-gets-a-letter',
    'the leader does not check the key when it proposes a letter',
    {
      file: HOST,
      from: 'offset < erasures.erasedBelow(draft.key) ?',
      to: 'false ?',
    },
    [CONTRACT, 'an erasure between the read of a record and its proposal prevents the letter'],
  ),
  mutant(
    'purge-does-not-wait-for-a-letter',
    'a snapshot after the purge has the erased value',
    {
      file: 'topics/features/compaction/compaction.ts',
      from: ' && !holdsPurge()',
      to: '',
    },
    [CONTRACT, 'an erasure is pending until an older letter has arrived'],
  ),
  mutant('parking-wakes-nobody', 'a letter waits for the next election', {
    file: `${GROUPS}/leader/entry-planner.ts`,
    from: 'this.#options.parked?.()',
    to: 'void 0',
  }),
]
