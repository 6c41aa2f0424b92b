/** Jobs that are refused for their flow, and the appends that share their batches. */

import { createHash } from 'node:crypto'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

let broker: Broker

beforeAll(async () => {
  const one = { partitions: 1 }
  const topics = { jobs: one, prices: one, growing: one, open: one, closed: one }
  broker = await startBroker({ settings: { 'auth.enabled': true }, topics })
})
afterAll(() => broker.close())

const flow = (id: string, topic = 'open') => ({ topic, id })
const refusal = (code: string, flowId: string) => ({ code, outcome: 'not_stored', details: { flowId } })
const outcomes = (calls: readonly Promise<unknown>[]) => Promise.all(calls.map(call => call.catch(error => error)))

test('forbidden flows fail only their jobs, and the other records of all batches keep their order', async () => {
  const grants = ['jobs', 'open'].map(topics => ({ permission: 'PERMISSION_APPEND', topics }))
  const tokenHash = createHash('sha256').update('writer').digest('base64')
  await fetch(`${broker.url}/millrace.v1alpha1.AccessService/CreateIdentity`, {
    method: 'POST',
    headers: { authorization: `Bearer ${broker.adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ identity: { name: 'writer', grants }, tokenHash }),
  })
  await using client = connect(broker.url, { token: 'writer' })
  const jobs = client.topic('jobs', { value: text })
  const flows = Array.from({ length: 60 }, (_, i) => [flow(`f${i}`, 'closed'), undefined, flow(`f${i}`)][i % 3])
  const value = 'x'.repeat(20_000)
  let offset = 0
  expect(await outcomes(flows.map(partOf => jobs.append({ value, partOf })))).toMatchObject(
    flows.map(partOf => (partOf?.topic === 'closed' ? refusal('PERMISSION_DENIED', partOf.id) : { offset: offset++ })),
  )

  const atomic = (topic: string) =>
    client.appendAll([jobs.record({ value: 'plain' }), jobs.record({ value: 'job', partOf: flow('all', topic) })])
  expect(await outcomes([atomic('closed'), atomic('open')])).toMatchObject([
    refusal('PERMISSION_DENIED', 'all'),
    [{ offset: 40 }, { offset: 41 }],
  ])
})

test('a job that shares its id with another flow in one batch fails with the jobs of its call and flow', async () => {
  await using client = connect(broker.url, { token: broker.adminToken })
  const prices = client.topic('prices', { value: text })
  const job = (id: string, order: string) => ({ id, value: id, partOf: flow(order) })
  const calls = [
    prices.append(job('mill', 'one')),
    prices.appendMany([job('mill', 'two'), job('sack', 'two')]),
    prices.append(job('mill', 'three')),
    prices.append(job('sieve', 'two')),
    prices.append(job('mill', 'one')),
  ]
  expect(await outcomes(calls)).toMatchObject([
    { offset: 0 },
    refusal('INVALID_ARGUMENT', 'two'),
    refusal('INVALID_ARGUMENT', 'three'),
    { offset: 1 },
    { offset: 0, duplicate: true },
  ])
})

test('the flow of a job is compared after partitions were added', async () => {
  await using client = connect(broker.url, { token: broker.adminToken })
  const ids = Array.from('abcdefgh')
  const append = (by: Client, order: string) =>
    outcomes(ids.map(id => by.topic('growing', { value: text }).append({ id, value: id, partOf: flow(order) })))
  await append(client, 'one')
  await addPartitions(client, 'growing', 2)
  await using later = connect(broker.url, { token: broker.adminToken })
  const refused = await append(later, 'two')
  expect(refused).toMatchObject(ids.map(() => refusal('INVALID_ARGUMENT', 'two')))
  expect(refused.join()).toContain('growing/1')
  expect(await append(later, 'one')).toMatchObject(ids.map(() => ({ partition: 0, duplicate: true })))
})
