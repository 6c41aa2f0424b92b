/** Defects in how the members of a consumer group share a backlog. */
import type { Edit } from '../planting/defect.ts'
import type { Mutant } from './mutant.ts'

const GROUPS = 'topics/features/groups'
const SHARES = `${GROUPS}/dispatch/member-shares.ts`
const DEMAND = `${GROUPS}/dispatch/scan-demand.ts`
const FLEET_TESTS = `${GROUPS}/changes/worker-shares.test.ts`
const DEMAND_TESTS = `${GROUPS}/dispatch/scan-demand.test.ts`

type TestFile = typeof FLEET_TESTS | typeof DEMAND_TESTS

function mutant(name: string, description: string, edit: Edit, title: string, file: TestFile = FLEET_TESTS): Mutant {
  return { name, description, edits: [edit], test: [file, title] }
}

export const WORKER_SHARES: readonly Mutant[] = [
  mutant(
    'members-have-no-quota',
    'slow members with much credit take all the room for open records',
    { file: SHARES, from: 'credit > supply.room ?', to: 'false ?' },
    'does not take the room of the others',
  ),
  mutant(
    'quota-is-refilled-at-once',
    'each settlement causes a small hand-out',
    { file: SHARES, from: 'held <= quota / 2', to: 'held < quota' },
    'few, large hand-outs',
  ),
  mutant(
    'idle-members-have-a-quota',
    'the holder of a hot key is held to an equal share',
    { file: SHARES, from: 'readyCount > 0 ||', to: 'true ||' },
    'is not held to an equal share',
  ),
  mutant(
    'keys-are-not-shared',
    'members drift apart in the log',
    { file: `${GROUPS}/dispatch/record-queues.ts`, from: 'this.#prefersOwn(taker) &&', to: 'false &&' },
    'stays near the scan',
  ),
  mutant(
    'slow-member-keeps-its-keys',
    'a slow member works through the whole backlog of its keys',
    { file: SHARES, from: 'const SLOW_FACTOR = 4', to: 'const SLOW_FACTOR = 1e9' },
    'passes on the keys',
  ),
  mutant(
    'slow-member-keeps-late-keys',
    'the keys of a slow member wait until the fast ones are idle',
    { file: SHARES, from: '? supply.lateBelow :', to: '? 0 :' },
    'passes on the keys',
  ),
  mutant(
    'slow-member-ignores-idle-ones',
    'a slow member keeps a busy key beside an idle fast one',
    { file: SHARES, from: 'isSlowBeside(fastestIdle) ?', to: 'false ?' },
    'while a fast member is idle',
  ),
  mutant(
    'scan-always-runs-ahead',
    'a healthy backlog is read twice and deferred',
    { file: DEMAND, from: 'return readyCount < idle', to: 'return true' },
    'stays near the scan',
  ),
  mutant(
    'scan-follows-new-keys',
    'each rare key moves the scan on by its lead',
    { file: `${GROUPS}/dispatch/dispatcher.ts`, from: 'offsets[offsets.length >> 1]!', to: 'offsets.at(-1)!' },
    'do not draw the scan away',
  ),
  mutant(
    'scan-ignores-idle-handlers',
    'a record waits behind hot keys although handlers are idle',
    { file: DEMAND, from: '0 : holders.parallelismOf(member)', to: '0 : handlers' },
    'does not wait for it',
  ),
  mutant(
    'scan-is-content-with-one-key',
    'a record waits behind a hot key for the only handler',
    { file: DEMAND, from: '< leadOffsets() / LEAD_OFFSETS_PER_KEY', to: '< 1' },
    'does not wait for it',
  ),
  mutant(
    'scan-ignores-other-partitions',
    'a moved key waits for the whole backlog of its earlier partition',
    { file: `${GROUPS}/dispatch/dispatcher.ts`, from: 'this.#moved?.awaitedEnd ?? 0', to: '0' },
    'a key in an added partition waits',
    DEMAND_TESTS,
  ),
  mutant(
    'scan-counts-suspects',
    'handlers idle beside suspected poison records',
    { file: `${GROUPS}/dispatch/dispatcher.ts`, from: '- queues.refusedCount', to: '' },
    'suspected poison records',
    DEMAND_TESTS,
  ),
]
