/** Each of these mutants shows a caller what it may not see, or ignores a setting that a program has named. */
import type { Mutant } from './mutant.ts'

const HIDING = 'broker/features/groups/keys/hiding-texts.ts'
const REASONS = ['broker/scenarios/group-permissions.test.ts', 'failure reasons are shown only'] as const

export const SETTINGS: readonly Mutant[] = [
  {
    name: 'reason-is-shown-to-all',
    description: 'a caller that may only append reads the errors of handlers',
    edits: [{ file: HIDING, from: "    item.error = ''\n", to: '' }],
    test: REASONS,
  },
  {
    name: 'reason-filter-confirms-a-guess',
    description: 'a caller that may not read records filters by a failure reason',
    edits: [{ file: HIDING, from: 'error && !maySee', to: 'false' }],
    test: REASONS,
  },
]
