import { expect, test } from 'vitest'
import { MemoryAccount, type MemoryRequest } from './memory-account.ts'
import type { MemoryLevel } from './peer-memory.ts'

const flows = (bytes: number, mayUseReserve = false): MemoryRequest => ({
  bytes,
  what: 'flows',
  code: 'SCHEDULE_FULL',
  mayUseReserve,
})

function start(kinds: Record<string, number>, levelOf: (node: number) => MemoryLevel = () => 'free') {
  const clock = { nowMs: 0, monotonicMs: (): number => clock.nowMs }
  const account = new MemoryAccount(clock, 800, { levelOf })
  for (const kind of Object.keys(kinds)) account.count(kind, () => kinds[kind]!)
  return { account, clock }
}

test('all kinds share the limit, and a refusal names it and the largest kind', () => {
  const { account } = start({ ids: 300, groups: 400 })
  account.take(flows(100), [])
  expect(() => account.take(flows(1), [])).toThrow('800 of 800 bytes (limits.stateBytesMax), most for groups')
  account.take(flows(0), [])
  account.take(flows(200, true), [])
  expect(account.level).toBe('exhausted')
  expect(() => account.take(flows(1, true), [])).toThrow('no memory for flows')
})

test('a node that refuses small requests reports that it is full', () => {
  const { account } = start({ ids: 790 })
  expect(() => account.take(flows(100), [])).toThrow('most for ids')
  account.take(flows(20), [])
  expect(account.level).toBe('full')
  expect(() => account.take(flows(20), [])).toThrow('no memory for flows')
})

test('a request counts until a sum includes it, however long its entry takes', () => {
  const { account, clock } = start({ ids: 0 })
  const end = account.take(flows(800), [])
  clock.nowMs += 10_000
  expect(account.level).toBe('full')
  end()
  expect(account.level).toBe('full')
  clock.nowMs += 10_000
  expect(account.level).toBe('free')
})

test('a kind is over its share only while the account is full', () => {
  const kinds = { ids: 0, members: 100, readers: 600 }
  const { account } = start(kinds)
  expect(account.isOverShare('readers')).toBe(false)
  expect([account.exceedsShare('readers'), account.exceedsShare('members')]).toEqual([true, false])
  kinds.ids = 100
  account.measure()
  expect([account.isOverShare('readers'), account.isOverShare('members')]).toEqual([true, false])
})

test('a full node refuses for the partitions that it has replicas of', () => {
  const { account } = start({}, node => (['free', 'full', 'exhausted'] as const)[node]!)
  account.take(flows(1), [0])
  expect(() => account.take(flows(1), [0, 1])).toThrow('node 1')
  account.take(flows(1, true), [0, 1])
  expect(() => account.take(flows(1, true), [2])).toThrow('node 2')
})
