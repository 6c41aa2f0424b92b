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
    'a dead letter leaves the job of a flow parked',
  ),
  mutant(
    'cancel-forgets-open-jobs',
    'a second cancel succeeds, and the jobs run',
    { file: `${RESULTS}/state/closed-flows.ts`, from: 'closed.keepsOpen ?', to: 'false ?' },
    'has left can be cancelled',
  ),
  mutant(
    'first-job-asks-no-home',
    'a job runs after its flow was cancelled',
    { file: `${RESULTS}/leader/unconfirmed-flows.ts`, from: 'nowMs - sinceMs < HOME_WAIT_MS', to: 'false' },
    'that the home has not known',
  ),
  mutant(
    'cancel-hits-the-ended-flow',
    'a cancel answers for the ended flow while a new one waits for its id',
    { file: `${RESULTS}/leader/home/flow-leader.ts`, from: 'if (!hasProposed && ', to: 'if (false && ' },
    'mean its new flow',
  ),
  {
    name: 'ack-loses-its-last-record',
    description: 'a job succeeds although its last record is discarded',
    edits: [{ file: 'broker/features/results/check-results.ts', from: 'await checkFlowId(', to: 'void (' }],
    test: ['test/contracts/flows/id-conflicts.test.ts', 'a job fails if its flow'],
  },
  mutant(
    'new-flow-counts-old-jobs',
    'a flow begins while partitions track the ended one with its id',
    { file: `${RESULTS}/state/flow-table.ts`, from: 'return this.isClosing(id) &&', to: 'return false &&' },
    'flow begins a new one',
  ),
  mutant(
    'late-close-hits-the-new-flow',
    'a late notification of an ended flow makes the sender forget the next one',
    { file: `${RESULTS}/leader/job-closer.ts`, from: '!this.#isOutdated(topic, flow)', to: 'true' },
    'a late notification',
  ),
]
