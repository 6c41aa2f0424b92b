import { setImmediate as nextTurn } from 'node:timers/promises'
import { LIMITS } from '@millrace/record'
import { expect, test } from 'vitest'
import { batch, PartitionFixture } from '../testing/partition-fixture.ts'
import { ACCEPT, Admission, type Append, type Step, type Wait } from './admission.ts'

interface Named extends Append {
  readonly name: string
  wait: Wait | undefined
}

/** An admission whose first step waits if the append says so, and whose last step notes the append's name. */
async function newAdmission() {
  const { replica, group } = await PartitionFixture.create()
  group.lead()
  const events: unknown[] = []
  const steps: Step<Named, undefined>[] = [
    ({ wait }) => wait ?? ACCEPT,
    ({ producer }, _, admission) => admission.behindEarlier(producer),
    ({ name }) => {
      if (name === 'throws') throw new RangeError(name)
      events.push(name)
      return ACCEPT
    },
  ]
  const admission = new Admission(replica.core, steps, undefined, { recordsProposed() {} })
  const done = { stored: () => undefined, failed: (error: unknown) => void events.push(error) }
  const append = (name: string, producer: string, check?: Promise<void>, release = (): void => undefined) => {
    const over = check?.then(() => {
      named.wait = undefined
    })
    const sent = batch('x')
    const named: Named = { name, producer, sent, batch: sent, done, wait: over && { type: 'wait', over, release } }
    admission.admit(named)
  }
  return { events, append, group }
}

test('batches of a producer keep their order however their waits end, and other producers do not wait', async () => {
  const { events, append } = await newAdmission()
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
  append('later', 'a')
  expect(events).toEqual(['slow', refusal, 'quick', 'unchecked', 'later'])
})

test('the queue of a producer is bounded', async () => {
  const { events, append } = await newAdmission()
  append('stuck', 'a', new Promise(() => undefined))
  for (let i = 0; i <= LIMITS.producerRememberedBatches; i++) append('next', 'a')
  expect(events).toMatchObject([{ code: 'THROTTLED' }])
})

test('a step holds on until its batch has passed again or failed, and lets go before the next batch', async () => {
  const { events, append } = await newAdmission()
  const refusal = new Error('no answer')
  append('first', 'a', Promise.resolve(), () => void events.push('released'))
  append('second', 'a')
  await nextTurn()
  append('third', 'a', Promise.reject(refusal), () => void events.push('released'))
  await nextTurn()
  expect(events).toEqual(['first', 'released', 'second', refusal, 'released'])
})

test('a step that throws refuses its batch, and the batches behind it go on', async () => {
  const { events, append, group } = await newAdmission()
  append('throws', 'a', Promise.resolve())
  append('next', 'a')
  await nextTurn()
  expect([events, group.proposals.length]).toEqual([[new RangeError('throws'), 'next'], 1])
})
