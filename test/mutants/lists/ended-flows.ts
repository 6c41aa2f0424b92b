/** Defects around the end of a flow. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const RESULTS = 'topics/features/results'
const TESTS = 'test/contracts/flows/ended-flows.test.ts'

function mutant(name: string, description: string, edit: Edit, title: string): Mutant {
  return { name, description, edits: [edit], test: [TESTS, title] }
}

export const ENDED_FLOWS: readonly Mutant[] = [
  mutant(
    'letter-drops-a-job-of-a-flow',
    'a flow releases its last record without its failed jobs',
    {
      file: 'topics/features/groups/leader/letter-sender.ts',
      from: 'records !== undefined && !this.#staysForFlow(group, offset)',
      to: 'records !== undefined',
    },
    'until the flow ends by retry',
  ),
  mutant(
    'cancel-forgets-open-jobs',
    'a second cancel succeeds, and the jobs run',
    { file: `${RESULTS}/state/closed-flows.ts`, from: 'closed.keepsOpen ?', to: 'false ?' },
    'that cancel has left',
  ),
  mutant(
    'new-flow-counts-old-jobs',
    'a flow begins while partitions track the ended one with its id',
    { file: `${RESULTS}/state/flow-table.ts`, from: 'this.isClosing(id) && mayRestart(', to: 'false && mayRestart(' },
    'id of a cancelled flow begins a new one',
  ),
]
