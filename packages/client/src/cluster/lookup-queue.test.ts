import { expect, test } from 'vitest'
import { sleep } from '../base/cancellation.ts'
import { LookupQueue } from './lookup-queue.ts'

const TOPICS = Array.from({ length: 40 }, (_, n) => `t${n}`)

/** Looks up all topics. @returns the most lookups that have run at a time */
async function mostAtOnce(queue: LookupQueue, isSettled: boolean): Promise<number> {
  let [running, most] = [0, 0]
  const lookUp = async (settled: () => void) => {
    most = Math.max(most, ++running)
    await sleep(1)
    running--
    if (isSettled) settled()
  }
  await Promise.all(TOPICS.map(topic => queue.run(topic, lookUp)))
  return most
}

test('runs sixteen lookups at a time, and eight retries, until they have found the leaders', async () => {
  const queue = new LookupQueue()
  const most = []
  for (const isSettled of [false, true, true]) most.push(await mostAtOnce(queue, isSettled))
  expect(most).toEqual([16, 8, 16])
})

test('delays retries after slow failures, but not the first lookup of another topic', async () => {
  const queue = new LookupQueue()
  const order: string[] = []
  const fail = () => sleep(10).then(() => Promise.reject(new Error('no answer')))
  for (const _ of ['first', 'retry']) await Promise.allSettled(TOPICS.slice(0, 8).map(topic => queue.run(topic, fail)))
  const other = queue.run('other', () => sleep(1).then(() => order.push('other')))
  await Promise.all([queue.run('t0', async () => order.push('t0')), other])
  expect(order).toEqual(['other', 't0'])
})
