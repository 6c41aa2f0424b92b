import { MillraceError } from '@millrace/record'
import { expect, test } from 'vitest'
import { sleep } from '../base/cancellation.ts'
import { LookupQueue } from './lookup-queue.ts'

const TOPICS = Array.from({ length: 40 }, (_, n) => `t${n}`)
const newQueue = () => new LookupQueue<boolean>(isSettled => isSettled)

/** Looks up all topics. @returns the most lookups that have run at a time */
async function mostAtOnce(queue: LookupQueue<boolean>, outcome: boolean | Error): Promise<number> {
  let [running, most] = [0, 0]
  const lookUp = async () => {
    most = Math.max(most, ++running)
    await sleep(1)
    running--
    if (outcome instanceof Error) throw outcome
    return outcome
  }
  await Promise.allSettled(TOPICS.map(topic => queue.run(topic, lookUp)))
  return most
}

test.for([
  [true, 16],
  [false, 8],
  [new MillraceError('UNREACHABLE', 'no answer'), 8],
  [new MillraceError('UNKNOWN_TOPIC', 'no topic'), 16],
] as const)('after the outcome %s, runs %d lookups at a time', async ([outcome, most]) => {
  const queue = newQueue()
  expect([await mostAtOnce(queue, outcome), await mostAtOnce(queue, true)]).toEqual([16, most])
  expect(await mostAtOnce(queue, true)).toBe(16)
})

test('spaces retries after slow attempts, but does not delay the first lookup of another topic', async () => {
  const queue = newQueue()
  const order: string[] = []
  const lookUp = (topic: string) => queue.run(topic, async () => order.push(topic) > 0)
  const slow = () => sleep(200).then(() => false)
  for (const _ of ['first', 'retry']) await Promise.all(TOPICS.slice(0, 8).map(topic => queue.run(topic, slow)))
  await Promise.all(['t0', 't1', 'other'].map(lookUp))
  expect(order.at(-1)).not.toBe('other')
})

test('callers share a lookup that waits, but not one that has started', async () => {
  const queue = newQueue()
  let started = 0
  const ask = () => queue.run('orders', () => sleep(2).then(() => ++started > 0))
  const first = [ask(), ask()]
  await sleep(0)
  await Promise.all([...first, ask()])
  expect(started).toBe(2)
})
