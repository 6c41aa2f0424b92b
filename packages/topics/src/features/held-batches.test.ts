import { setImmediate as nextTurn } from 'node:timers/promises'
import { LIMITS } from '@millrace/record'
import { expect, test } from 'vitest'
import { HeldBatches } from './held-batches.ts'

function newQueue() {
  const held = new HeldBatches()
  const events: unknown[] = []
  const done = { stored: () => undefined, failed: (error: unknown) => void events.push(error) }
  const append = (name: string, producer: string, check?: Promise<void>) =>
    held.inOrder(producer, check, done, () => events.push(name))
  return { held, events, append }
}

test('batches of a producer keep their order however their checks end, and other producers do not wait', async () => {
  const { held, events, append } = newQueue()
  const slow = Promise.withResolvers<void>()
  const refusal = new Error('no leader')
  append('slow', 'a', slow.promise)
  append('refused', 'a', Promise.reject(refusal))
  append('quick', 'a', Promise.resolve())
  append('unchecked', 'a')
  append('other producer', 'b')
  await nextTurn()
  expect(events.splice(0)).toEqual(['other producer'])

  slow.resolve()
  await nextTurn()
  expect([events, held.isEmpty]).toEqual([['slow', refusal, 'quick', 'unchecked'], true])
})

test('the queue of a producer is bounded', () => {
  const { events, append } = newQueue()
  append('stuck', 'a', new Promise(() => undefined))
  for (let i = 0; i <= LIMITS.producerRememberedBatches; i++) append('next', 'a')
  expect(events).toMatchObject([{ code: 'THROTTLED' }])
})
