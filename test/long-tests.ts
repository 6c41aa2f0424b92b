/**
 * The test files that take longest have turns, so that `.ci/run` ends within 20 minutes on two cores: `pnpm test --slow` runs
 * one of these lists, and another one on the next day. `--all`, and suites that are named, run all of them.
 */
import { testDay } from '../packages/log-store/src/testing/daily-share.ts'

/** The lists take about the same time. Their number is odd, so that each file also gets both of what alternates by the day. */
export const TURNS: readonly (readonly string[])[] = [
  ['test/end-to-end/install.test.ts', 'test/end-to-end/kv.test.ts', 'test/end-to-end/bench.test.ts'],
  [
    'test/end-to-end/growing-cluster.test.ts',
    'test/end-to-end/key-files.test.ts',
    'test/end-to-end/dev.test.ts',
    'test/end-to-end/results-under-kills.test.ts',
    'test/end-to-end/halted-upgrade.test.ts',
    'test/console/flows.test.ts',
    'test/console/accounts.test.ts',
  ],
  [
    'test/end-to-end/production.test.ts',
    'test/end-to-end/refusals.test.ts',
    'test/console/revoked-accounts.test.ts',
    'test/end-to-end/kv-linearizable.test.ts',
    'packages/broker/src/offline/recovery/recover-node.test.ts',
  ],
  [
    'test/console/causes.test.ts',
    'test/console/actions.test.ts',
    'test/console/faults.test.ts',
    'test/end-to-end/commands.test.ts',
    'test/end-to-end/groups.test.ts',
  ],
  [
    'test/console/scale.test.ts',
    'test/console/pages.test.ts',
    'test/end-to-end/counters.test.ts',
    'test/end-to-end/example-outbox.test.ts',
    'packages/broker/src/node/found-cluster.test.ts',
  ],
  [
    'test/end-to-end/disaster.test.ts',
    'test/console/streams.test.ts',
    'test/end-to-end/example-chat.test.ts',
    'test/contracts/results-cluster.test.ts',
    'packages/broker/src/offline/backup/backup.test.ts',
  ],
  [
    'test/end-to-end/stream-sessions.test.ts',
    'test/streams/bad-cases-memory.test.ts',
    'test/contracts/deadly-record.test.ts',
    'test/end-to-end/revoked-account.test.ts',
    'packages/broker/src/scenarios/replace-node.test.ts',
  ],
]

/** The files whose slow tests are left out today. */
export function outOfTurn(): readonly string[] {
  if (process.env.LONG_TESTS === 'all') return []
  return TURNS.filter((_, turn) => turn !== testDay() % TURNS.length).flat()
}

/** Of the ways to run one long test, the one whose turn it is today. */
export function inTurn<T>(ways: readonly T[]): readonly T[] {
  return process.env.LONG_TESTS === 'all' ? ways : [ways[testDay() % ways.length]!]
}
