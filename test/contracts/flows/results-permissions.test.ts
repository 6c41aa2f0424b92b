/** A worker that may not append to the topic of its results. */
import { createHash } from 'node:crypto'
import { startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

test('it ends with the missing permission, and its job is not blamed for that', async () => {
  const topics = { jobs: { partitions: 1 }, paid: { partitions: 1 } }
  await using broker = await startBroker({ settings: { 'auth.enabled': true }, topics })
  const grants = [
    { permission: 'PERMISSION_CONSUME', topics: 'jobs' },
    { permission: 'PERMISSION_READ', topics: 'paid' },
  ]
  const tokenHash = createHash('sha256').update('reader').digest('base64')
  const created = await fetch(`${broker.url}/millrace.v1alpha1.AccessService/CreateIdentity`, {
    method: 'POST',
    headers: { authorization: `Bearer ${broker.adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ identity: { name: 'reader', grants }, tokenHash }),
  })
  expect(created.status).toBe(200)
  await using admin = connect(broker.url, { token: broker.adminToken })
  await using reader = connect(broker.url, { token: 'reader' })
  const work = (client: Client) =>
    client
      .topic('jobs', { value: text })
      .consume({ group: 'g', deathsMax: 1 })
      .run((_, delivery) => {
        const value = `attempt ${delivery.attempt}`
        delivery.ack({ append: [client.topic('paid', { value: text }).record({ value })] })
      })
  const job = await admin.topic('jobs', { value: text }).append({ value: 'job' })

  await expect(work(reader).finished).rejects.toMatchObject({
    code: 'PERMISSION_DENIED',
    message: expect.stringContaining('append:paid'),
  })
  await broker.advanceTime(60_000)
  const found = () => admin.groups.find('jobs', 'g', { partition: job.partition, offset: job.offset })
  await expect.poll(found, { timeout: 20_000 }).not.toMatchObject({ state: 'handedOut' })
  expect(await found()).toMatchObject({ state: 'ahead' })

  await using _ = work(admin)
  await broker.idle('jobs', 'g')
  const values: string[] = []
  for await (const { records } of admin.topic('paid', { value: text }).read({ from: 'earliest' }))
    for (const { value } of records) values.push(value)
  expect(values).toEqual(['attempt 1'])
})
