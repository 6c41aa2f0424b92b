/** Each of these mutants shows a caller what it may not see, or ignores a setting that a program has named. */
import type { Mutant } from './mutant.ts'

const HIDING = 'broker/features/groups/keys/hiding-texts.ts'
const HISTORY = 'topics/base/settings-history.ts'
const NAMED = 'test/contracts/sdk/named-settings.test.ts'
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
  {
    name: 'restart-undoes-an-alter',
    description: 'a program that names the same value as before replaces what an operator has set',
    edits: [{ file: HISTORY, from: '!isRestart(name) && ', to: '' }],
    test: [NAMED, "a restart leaves an operator's setting of a topic"],
  },
  {
    name: 'worker-lifts-the-limit-of-an-operator',
    description: 'a caller without manage changes what an operator has set',
    edits: [{ file: HISTORY, from: 'request.mayManage ? []', to: 'true ? []' }],
    test: [NAMED, 'changes only with manage'],
  },
  {
    name: 'rollback-removes-records',
    description: 'a program shortens the retention of an existing topic',
    edits: [{ file: 'topics/host/ensured-topic.ts', from: 'kept < (before[at] ?? 0)', to: 'false' }],
    test: [NAMED, 'a program removes no records'],
  },
]
