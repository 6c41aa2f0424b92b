import { expect, test } from 'vitest'
import { type GroupNumbers, numbersOf, stateOf } from './group-state.ts'

const NOW = 1_000_000_000
const QUIET: GroupNumbers = {
  isPaused: false,
  open: 0,
  oldestTime: undefined,
  handedOut: 0,
  heldSince: undefined,
  waiting: 0,
  delayed: 0,
  rate: 0,
  parked: 0,
  removed: 0,
  members: 2,
  heldBack: 0,
  stopped: 0,
  missing: 0,
  appended: 100,
  done: 100,
  rateMax: 0,
  hasKeyLimits: false,
}
const WAITING = { open: 1_200, oldestTime: NOW - 30_000 }

test.each<[string, Partial<GroupNumbers>, { appended?: number; done?: number }]>([
  ['ok: Up to date.', {}, {}],
  ['bad: Needs a decision: 3 records are parked.', { parked: 3, members: 0 }, {}],
  ['bad: Behind: 1,200 records wait for a worker. 1 record is parked.', { ...WAITING, parked: 1 }, {}],
  ['ok: Keeps up.', { open: 5, oldestTime: NOW - 9_000 }, {}],
  ['ok: Keeps up.', { handedOut: 5, heldSince: NOW - 40_000 }, {}],
  [
    'ok: Keeps up. 1 record waits for another attempt, and 1,200 more with the same keys.',
    { ...WAITING, waiting: 1, delayed: 1_201 },
    {},
  ],
  ['ok: Keeps up. 1 record waits for another attempt.', { ...WAITING, open: 5, waiting: 1, delayed: 1, rate: 20 }, {}],
  ['warn: Behind: 1,200 records wait for a worker.', { ...WAITING, waiting: 1, delayed: 1, rate: 20 }, {}],
  ['warn: A worker may be stuck: it has had a record for 50 s.', { handedOut: 5, heldSince: NOW - 50_000 }, {}],
  ['ok: Keeps up.', { open: 5, handedOut: 5, members: 0 }, {}],
  ['bad: No workers: 1,200 records wait, and nobody handles them.', { ...WAITING, members: 0 }, {}],
  ['warn: Paused: 1,200 records wait until you resume it.', { ...WAITING, members: 0, isPaused: true }, {}],
  ['warn: Behind: 1,200 records wait for a worker.', WAITING, {}],
  ['warn: Behind, and catching up: done in about 2 min at this pace.', WAITING, { appended: 10, done: 20 }],
  ['warn: Falling behind: 600 more wait each minute. More workers would help.', WAITING, { appended: 20, done: 10 }],
  [
    'warn: Falling behind: 1,200 records wait, and they do not get fewer. More workers would help.',
    WAITING,
    { appended: 20, done: 20 },
  ],
  [
    'warn: Paused, but not for Kafka consumers: they read on until you stop them.',
    { ...WAITING, isPaused: true, kafka: { members: 1, partitions: 2 } },
    {},
  ],
  [
    'warn: Falling behind: 600 more wait each minute. Each partition has its Kafka consumer, so more of them would not help.',
    { ...WAITING, kafka: { members: 2, partitions: 2 } },
    { appended: 20, done: 10 },
  ],
  [
    'warn: Falling behind: 600 more wait each minute. Its settings allow 10/s.',
    { ...WAITING, rateMax: 10 },
    { appended: 20, done: 10 },
  ],
  ['ok: Keeps up. 1,200 records wait for the limit of a key.', { ...WAITING, delayed: 1_200, hasKeyLimits: true }, {}],
  [
    'warn: Falling behind: 600 more wait each minute. Some keys are at their limit.',
    { ...WAITING, delayed: 500, hasKeyLimits: true },
    { appended: 20, done: 10 },
  ],
  [
    'warn: Falling behind: 60 more wait each minute. Its workers take none: their handlers may hang.',
    WAITING,
    { appended: 1, done: 0 },
  ],
])('%s', (expected, numbers, rates) => {
  const { tone, title, text } = stateOf({ ...QUIET, ...numbers }, rates, NOW)
  expect(`${tone}: ${title} ${text}`.trim()).toBe(expected)
})

test('records that came behind waiting ones since the row was read are not taken for a backlog', () => {
  const counts = {
    unsettled: '12',
    handedOut: 0,
    waiting: 2,
    parked: 0,
    pausedKeys: 0,
    parkedKeys: 0,
    oldestOpenTime: String(NOW - 60_000),
  }
  const partitions = [{ ...counts, leaderNode: 1, stoppedAt: '0', members: [{ member: '1', connected: true }] }]
  const described = { group: { settings: {} }, partitions, kafkaMembers: [] }
  const numbers = numbersOf(described as never, { open: '9', waiting: 2, delayed: 11, rate: 0 } as never)
  expect(stateOf(numbers, { appended: 1, done: 0 }, NOW).text).toBe(
    '2 records wait for another attempt, and 10 more with the same keys.',
  )
})

test('what cannot go on comes before everything else', () => {
  const titles = [{ missing: 1 }, { stopped: 1 }, { heldBack: 1 }].map(
    numbers => stateOf({ ...QUIET, ...WAITING, ...numbers }, {}, NOW).title,
  )
  expect(titles).toEqual(['No leader answers:', 'Stopped:', 'Held back:'])
})

test('records that wait for the limit of a key are no backlog on the page of their group either', () => {
  const counts = { unsettled: '12', handedOut: 1, waiting: 0, parked: 0, oldestOpenTime: String(NOW - 60_000) }
  const partitions = [{ ...counts, leaderNode: 1, stoppedAt: '0', members: [{ member: '1', connected: true }] }]
  const described = { group: { settings: { keyConcurrency: 1 } }, partitions, kafkaMembers: [] }
  const numbers = numbersOf(described as never, { open: '11', waiting: 0, delayed: 11, rate: 0 } as never)
  expect(stateOf(numbers, {}, NOW).tone).toBe('ok')
})
