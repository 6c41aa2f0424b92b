/** Defects of deferred records and paused keys. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const GROUPS = 'topics/features/groups'
const PASSED = `${GROUPS}/tables/passed-offsets.ts`
const TABLE_TEST = [`${GROUPS}/tables/passed-offsets.test.ts`, 'deferring changes no answer'] as const
const PAUSE_TESTS = `${GROUPS}/dispatch/stopped-keys.test.ts`

function mutant(name: string, description: string, edit: Edit, test?: Mutant['test']): Mutant {
  return { name, description, edits: [edit], ...(test === undefined ? { simulation: 'blocked-keys' } : { test }) }
}

export const BLOCKED_KEYS: readonly Mutant[] = [
  mutant('nothing-is-deferred', 'a paused key stops its partition a window later', {
    file: `${GROUPS}/changes/deferrals.ts`,
    from: 'this.#isAllowed = isAllowed',
    to: 'this.#isAllowed = false',
  }),
  mutant('deferred-record-counts-as-settled', 'the window passes a record, and the table does not keep it', {
    file: PASSED,
    from: 'this.deferred.push(offset, key)',
    to: '',
  }),
  mutant('new-leader-skips-the-table', 'a new leader queues no deferred record', {
    file: `${GROUPS}/dispatch/log-scan.ts`,
    from: 'this.#position = state.cursor',
    to: 'this.#position = state.past.windowStart',
  }),
  mutant('deferred-record-loses-its-key', 'a new leader hands out deferred records without their order or pause', {
    file: `${GROUPS}/changes/deferrals.ts`,
    from: 'keys.keyOf(each)',
    to: '0',
  }),
  mutant(
    'settlement-clears-the-table-below',
    'a settlement also settles the deferred records before it',
    { file: PASSED, from: 'this.deferred.delete(offset, offset + 1)', to: 'this.deferred.delete(0, offset + 1)' },
    TABLE_TEST,
  ),
  mutant(
    'cursor-ignores-the-table',
    'the cursor passes deferred records',
    { file: PASSED, from: 'this.deferred.first ?? this.#window.start', to: 'this.#window.start' },
    TABLE_TEST,
  ),
  mutant(
    'any-record-is-deferred',
    'apply defers a record although the window does not begin with it',
    { file: PASSED, from: 'if (offset !== this.#window.start) return', to: '' },
    TABLE_TEST,
  ),
  mutant(
    'seek-keeps-the-table',
    'records that a seek has skipped are still deferred',
    { file: PASSED, from: 'this.deferred.delete(0, this.#window.start)', to: '' },
    TABLE_TEST,
  ),
  mutant(
    'flows-count-a-window-from-the-cursor',
    'settled jobs beyond a deferred record do not count for their flow',
    {
      file: 'topics/features/results/state/settled-ranges.ts',
      from: 'past.firstPresent(from, to); first < to;',
      to: 'past.firstPresent(from, to); first < Math.min(to, this.#state.cursor + 40);',
    },
    TABLE_TEST,
  ),
  mutant(
    'control-record-is-deferred',
    "a stream's control record is deferred instead of settled, and a new leader hands it out",
    {
      file: `${GROUPS}/changes/group-leader.ts`,
      from: 'skipped.cancels.length > 0 &&',
      to: 'skipped.cancels.length > 0 && !isDeferring &&',
    },
    [`${GROUPS}/changes/deferrals.test.ts`, 'a control record is settled'],
  ),
  mutant('paused-key-is-handed-out', 'the rules ignore pauses', {
    file: `${GROUPS}/dispatch/hand-out-rules.ts`,
    from: 'stoppedKey(candidate, parts) ??',
    to: '',
  }),
  mutant(
    'pause-in-flight-holds-nothing',
    "the entry with a handler's pause also hands out its key",
    {
      file: `${GROUPS}/changes/group-leader.ts`,
      from: ' || end.pauses !== undefined',
      to: '',
    },
    [PAUSE_TESTS, 'costs no attempt'],
  ),
  mutant('resume-forgets-the-records', 'records that were set aside are not queued again', {
    file: `${GROUPS}/dispatch/stopped-keys.ts`,
    from: 'queues.requeue(offsets.shift()!, hash)',
    to: 'offsets.shift()',
  }),
  mutant(
    'pause-holds-the-whole-hash',
    'a key waits for the pause of another with the same hash',
    { file: `${GROUPS}/dispatch/stopped-keys.ts`, from: ' && state.paused.has(key)', to: '' },
    [PAUSE_TESTS, 'none with the same hash'],
  ),
  mutant(
    'late-pause-undoes-a-resume',
    'a handler that began before a resume pauses its key again',
    { file: `${GROUPS}/changes/group-leader.ts`, from: 'this.#latePauses.resumed(key.digest)', to: '' },
    [PAUSE_TESTS, 'only returns the record'],
  ),
  mutant(
    'new-leader-trusts-old-pauses',
    'a handler that began under an earlier leader pauses a key which that leader has resumed',
    {
      file: `${GROUPS}/changes/late-pauses.ts`,
      from: 'this.#inheritedFence = newestFence(state)',
      to: 'this.#inheritedFence = 0',
    },
    [PAUSE_TESTS, 'only returns the record'],
  ),
  mutant(
    'seek-clears-pauses',
    'a seek resumes all keys',
    {
      file: `${GROUPS}/state/consumer-group-state.ts`,
      from: 'this.#epoch++',
      to: 'this.#epoch++; for (const { digest } of this.#paused.all()) this.#paused.resume(digest)',
    },
    [PAUSE_TESTS, 'a seek keeps a pause'],
  ),
  mutant(
    'list-waits-for-all-keys',
    "a busy leader's part of a list comes too late",
    {
      file: 'broker/features/groups/keys/record-keys.ts',
      from: 'if (performance.now() >= deadline) return\n',
      to: '\n',
    },
    ['broker/features/groups/keys/record-keys.test.ts', 'has all records in time'],
  ),
  mutant(
    'drop-selects-by-hash',
    "a drop by key removes another key's records",
    { file: 'broker/features/groups/keys/record-keys.ts', from: ' && Buffer.compare(stored, key) === 0', to: '' },
    ['test/contracts/jobs/blocked-keys.test.ts', 'compare the whole key'],
  ),
]
