import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import type { AppendBatch } from '../partition/partition.ts'
import { CatalogueGate } from './catalogue-gate.ts'

test('batches of a producer keep their order behind a job, and other producers do not wait', async () => {
  const reads = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const unused = reads.values()
  const gate = new CatalogueGate('orders/0', () => unused.next().value!.promise)
  const events: unknown[] = []
  const append = (name: string, producer: number, hasFlows: boolean) => {
    const batch = { hasFlows, producer: { id: new Uint8Array(16).fill(producer) } } as unknown as AppendBatch
    const done = { stored: () => undefined, failed: (error: unknown) => void events.push(error) }
    if (gate.delays(batch)) gate.hold(batch, done, () => events.push(name))
    else events.push(name)
  }
  append('first job', 1, true)
  append('second job', 1, true)
  append('record', 1, false)
  append('other producer', 2, false)
  reads[1]!.resolve()
  await nextTurn()
  expect(events.splice(0)).toEqual(['other producer'])

  reads[0]!.reject(new Error('no leader'))
  await nextTurn()
  append('later record', 1, false)
  expect(events).toMatchObject([{ code: 'LEADER_STARTING' }, 'second job', 'record', 'later record'])
})
