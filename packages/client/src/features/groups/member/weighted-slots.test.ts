import { expect, test } from 'vitest'
import type { SlotUser } from './handler-slots.ts'
import { WeightedSlots } from './weighted-slots.ts'

interface Use extends SlotUser {
  running: number
  reserved: number
  /** That could start. */
  records: number
  worked: number
}

/** Users named a, b, c…, each with more records than a test takes. */
function worker(count: number, weights: readonly number[]) {
  const slots = new WeightedSlots(count, weights)
  const running: Use[] = []
  let started = ''
  const users = weights.map((_, at) => {
    const user: Use = {
      running: 0,
      overdue: 0,
      reserved: 0,
      records: 10_000,
      worked: 0,
      work() {
        user.worked++
        while (user.records > 0 && user.running < slots.of(user)) {
          user.records--
          user.running++
          running.push(user)
          started += 'abc'[at]
          slots.started(user, 0)
        }
      },
    }
    slots.add(user)
    return user
  })
  /** Ends so many handlers, the oldest first. @returns who has started meanwhile */
  const run = (ends: number): string => {
    slots.work()
    for (let ended = 0; ended < ends && running.length > 0; ended++) {
      running.shift()!.running--
      slots.work()
    }
    const result = started
    started = ''
    return result
  }
  return { slots, users: users as [Use, Use, Use], run }
}

const countIn = (started: string, name: string): number => started.split(name).length - 1

test.each([1, 2, 5, 64])('%d places are started in the ratio of the weights', count => {
  const started = worker(count, [4, 1]).run(100 - count)
  expect([countIn(started, 'a'), countIn(started, 'b')]).toEqual([80, 20])
  expect(started.slice(-20)).toBe('aaaab'.repeat(4))
})

test('the share of a user without records goes to the others in their ratio', () => {
  const { users, run } = worker(3, [2, 8, 1])
  users[1].records = 0
  expect(run(27)).toBe('aac'.repeat(10))
})

test.each([0, 1])('user %d saves up no turns while it has no records', idle => {
  const { users, run } = worker(8, [4, 1])
  users[idle]!.records = 0
  run(1_000)
  users[idle]!.records = 1_000
  const started = run(20)
  expect(countIn(started, 'b')).toBeGreaterThanOrEqual(3)
  expect(countIn(started, 'b')).toBeLessThanOrEqual(5)
})

test('a user whose records are on their way keeps the places that it is owed, and no others', () => {
  const { users, run } = worker(10, [4, 1])
  const [, b] = users
  b.records = 0
  b.reserved = 10
  expect(run(0)).toBe('a'.repeat(8))
  b.records = 10
  expect(run(0)).toBe('b'.repeat(2))
})

test('one that gets few records at a time is never owed more than all places', () => {
  const { users, run } = worker(4, [1, 1])
  const [, b] = users
  b.records = 0
  b.reserved = 1
  run(1_000)
  b.records = 1_000
  expect(run(20).indexOf('a')).toBeLessThanOrEqual(6)
})

test('a user without a place works too, and expects handlers only shortly after it had one', () => {
  const { slots, users, run } = worker(1, [1, 1])
  const [a, b] = users
  expect(run(1)).toBe('ab')
  const { worked } = a
  slots.work()
  expect([a.worked - worked, b.running]).toEqual([1, 1])
  expect([slots.of(a), slots.expectedBy(a, 1), slots.expectedBy(a, 1_000)]).toEqual([0, 1, 0])
})
