import { expect, test } from 'vitest'
import { type CountersHistory, checkCounters } from './check-counters.ts'
import type { Call, Counter, Raise, RaiseResult, Read } from './counters.ts'

const key = 'counter-0'
const RAISES = 10
const REFUSED: RaiseResult = { outcome: 'not_stored', code: 'EXPECTATION_FAILED', message: 'refused' }

function counter(count: number): Counter | null {
  return count === 0 ? null : { count, attempt: `a.${count}` }
}

/** Raise n of the good history runs from 10 n to 10 n + 1. */
function raise(count: number, result: RaiseResult, attempt = `a.${count}`, calledAt = 10 * count): Raise {
  const [expected, value] = [counter(count - 1), { count, attempt }]
  return { type: 'raise', key, writer: 'a', calledAt, returnedAt: calledAt + 1, expected, value, result }
}

function read(count: number, calledAt: number): Read {
  return { type: 'read', key, writer: 'b', calledAt, returnedAt: calledAt + 1, found: counter(count) }
}

const log = Array.from({ length: RAISES }, (_, offset) => ({ ...counter(offset + 1)!, key, partition: 0, offset }))
const calls = [
  ...log.map(({ count, offset }) => raise(count, { outcome: 'stored', partition: 0, offset })),
  raise(3, REFUSED, 'b.1', 35),
]
const GOOD: CountersHistory = { calls, lastReads: [read(RAISES, 500)], log, byKey: log }

function withCall(call: Call): Partial<CountersHistory> {
  return { calls: [...calls, call] }
}

test('a raise of unknown outcome counts if the log has it', () => {
  const unknown: RaiseResult = { outcome: 'unknown', code: 'APPEND_TIMEOUT', message: 'late' }
  const longer = [...log, { ...counter(11)!, key, partition: 0, offset: 10 }]
  const history = { calls: [...calls, raise(11, unknown), raise(11, unknown, 'b.2')], log: longer, byKey: longer }
  expect(checkCounters({ ...GOOD, ...history, lastReads: [read(11, 500)] })).toEqual([])
})

test.each<[string, Partial<CountersHistory>, string]>([
  ['a stale read', withCall(read(4, 55)), 'not linearizable'],
  ['a refusal of a condition that held', withCall(raise(5, REFUSED, 'b.2', 45)), 'not linearizable'],
  ['a lost raise', withCall(raise(5, { outcome: 'stored', partition: 0, offset: 4 }, 'b.2')), 'add up to 10, but 11'],
  ['a refused raise that is stored', { calls: calls.with(4, raise(5, REFUSED)) }, 'was refused with'],
  ['a record that is stored twice', { log: [...log, log[9]!] }, 'record number 11'],
  ['a record that the index misses', { byKey: log.slice(1) }, 'of a read by key differ'],
  ['an internal error', withCall(raise(5, { outcome: 'unknown', code: 'INTERNAL', message: '' }, 'b.2')), 'unexpected'],
  ['a run without a refusal', { calls: calls.slice(0, -1) }, 'too little happened'],
])('the check finds %s', (_, change, message) => {
  expect(checkCounters({ ...GOOD, ...change }).join('\n')).toContain(message)
})
