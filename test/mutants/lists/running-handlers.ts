/** Defects that let a record overtake a running handler of its key, or a crash park a healthy job. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const MEMBER = 'client/features/groups/member'
const PARTITION = `${MEMBER}/member-partition.ts`
const TESTS = 'test/contracts/jobs/running-handler.test.ts'

function mutant(name: string, description: string, edit: Edit, title: string): Mutant {
  return { name, description, edits: [edit], test: [TESTS, title] }
}

export const RUNNING_HANDLERS: readonly Mutant[] = [
  mutant(
    'timeout-frees-the-key',
    'the failure of a timed-out handler is sent while it runs',
    { file: PARTITION, from: 'record.isOverdue && record.holdsKey', to: 'false' },
    'a handler keeps its key after',
  ),
  mutant(
    'close-frees-the-key',
    'a member leaves while its handlers run',
    { file: `${MEMBER}/group-member.ts`, from: 'if (this.#isKeeping) this.#linger()', to: 'if (false) this.#linger()' },
    'a handler of several topics keeps its key',
  ),
  mutant(
    'close-frees-a-cancelled-key',
    'a member that leaves overlooks the handlers of cancelled records',
    { file: `${MEMBER}/held-records.ts`, from: ', ...this.#cancelled.values()]', to: ']' },
    'a cancelled handler keeps its key after',
  ),
  {
    name: 'crash-parks-an-accompanied-job',
    description: 'a job is parked for the crash that a job of another group has caused',
    edits: [
      { file: 'topics/features/groups/changes/lost-members.ts', from: ' && !holdings.isAccompanied(offset)', to: '' },
    ],
    test: ['test/contracts/jobs/crashing-process.test.ts', 'is not parked by the crash'],
  },
]
