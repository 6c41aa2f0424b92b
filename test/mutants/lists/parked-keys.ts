/** Defects that let a job overtake a parked one of its key, or end a job that nobody has given up. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const GROUPS = 'topics/features/groups'
const UNIT = `${GROUPS}/dispatch/parked-keys.test.ts`
const CONTRACT = 'test/contracts/jobs/parked-keys.test.ts'

function mutant(name: string, description: string, edit: Edit, test?: Mutant['test']): Mutant {
  return { name, description, edits: [edit], ...(test === undefined ? { simulation: 'partitions' } : { test }) }
}

export const PARKED_KEYS: readonly Mutant[] = [
  mutant(
    'parked-job-is-passed',
    'the later jobs of a key run while an earlier one is parked',
    { file: `${GROUPS}/changes/retry-policy.ts`, from: 'mayBlockKeys === true && !letsPass', to: 'false' },
    [CONTRACT, 'a key waits behind its parked job'],
  ),
  mutant('parking-revokes-nothing', 'a member keeps the later records of the key that it has parked', {
    file: `${GROUPS}/state/apply-ends.ts`,
    from: ' && ledger.listed.all.get(offset)?.blocksKey !== true',
    to: '',
  }),
  mutant(
    'parking-holds-the-whole-hash',
    'a key waits for the parked record of another with the same hash',
    { file: `${GROUPS}/dispatch/parked-keys.ts`, from: ' && (digests![i] ?? digest) === digest', to: '' },
    [UNIT, 'none with the same hash'],
  ),
  mutant(
    'added-partition-passes-a-parked-job',
    'a moved key continues in its new partition',
    { file: `${GROUPS}/dispatch/queue-reports.ts`, from: ' || stopped.parked.has(key)', to: '' },
    [UNIT, 'none with the same hash'],
  ),
  mutant(
    'seek-ends-parked-jobs',
    'a seek cancels the parked records that it passes',
    {
      file: `${GROUPS}/state/consumer-group-state.ts`,
      from: 'restartAt(target, keepsKeys)',
      to: 'restartAt(target, false)',
    },
    [CONTRACT, 'skips a backlog, but no parked job'],
  ),
  mutant(
    'seek-frees-a-running-key',
    'a seek lets a key go on while its handler still runs',
    {
      file: `${GROUPS}/changes/cancel-locks.ts`,
      from: 'settings.mayBlockKeys === true ?',
      to: 'false ?',
    },
    [CONTRACT, 'keeps a key locked until the handler that it has interrupted ends'],
  ),
  mutant(
    'seek-doubles-a-running-job',
    'a job that a seek repeats runs beside its interrupted handler',
    { file: `${GROUPS}/dispatch/hand-out-rules.ts`, from: 'earlierRun(candidate, parts) ??', to: '' },
    [`${GROUPS}/changes/cancel-locks.test.ts`, 'waits for its handler although'],
  ),
  mutant(
    'seek-back-skips-blocked-jobs',
    'jobs that wait for their key count as a backlog',
    { file: `${GROUPS}/reads/backlog.ts`, from: ' && !heldUp.has(hash)', to: '' },
    [CONTRACT, 'in a quiet partition'],
  ),
  mutant(
    'repeated-seek-skips',
    'the records that a seek has kept count as a backlog for the next one',
    { file: `${GROUPS}/reads/backlog.ts`, from: 'if (isCatchingUp(state)) return false', to: '' },
    [CONTRACT, 'keeps the same records when it is repeated'],
  ),
  mutant(
    'added-partition-inherits-no-pause',
    'an unordered group opens in an added partition without its paused keys',
    { file: `${GROUPS}/leader/inherited-pauses.ts`, from: '[...byDigest.values()]', to: '[]' },
    [CONTRACT, 'holds in added partitions without order'],
  ),
  mutant(
    'sent-pause-undoes-a-resume',
    'a partition adopts a pause that is older than its resume',
    { file: `${GROUPS}/leader/recent-resumes.ts`, from: 'pause.sinceMs <= resumedMs', to: 'false' },
    ['test/contracts/keys/stopped-moved-keys.test.ts', 'does not undo a resume'],
  ),
]
