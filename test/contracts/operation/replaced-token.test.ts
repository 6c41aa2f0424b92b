/** A program gets a new token while it reads and works. */
import { createHash } from 'node:crypto'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

test('reads and workers go on with the new token when the old one is revoked', async () => {
  await using broker = await startBroker({ settings: { 'auth.enabled': true }, topics: { orders: { partitions: 1 } } })
  const call = async (method: string, body: object): Promise<void> => {
    const headers = { authorization: `Bearer ${broker.adminToken}`, 'content-type': 'application/json' }
    const url = `${broker.url}/millrace.v1alpha1.AccessService/${method}`
    const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })
    expect(response.status, await response.text()).toBe(200)
  }
  const grants = ['APPEND', 'READ', 'CONSUME'].map(name => ({ permission: `PERMISSION_${name}`, topics: 'orders' }))
  for (const name of ['old', 'new']) {
    const tokenHash = createHash('sha256').update(name).digest('base64')
    await call('CreateIdentity', { identity: { name, grants }, tokenHash })
  }

  let token = 'old'
  const client = connect(broker.url, { token: () => token })
  const orders = client.topic('orders', { value: text })
  const seen: string[] = []
  const reading = (async () => {
    for await (const { records } of orders.read({ from: 'earliest', live: true })) {
      for (const { value } of records) seen.push(`read ${value}`)
      if (seen.includes('read b')) return
    }
  })()
  const worker = orders.consume({ group: 'billing' }).run(({ value }) => void seen.push(`done ${value}`))
  await orders.append({ value: 'a' })
  await expect.poll(() => seen.toSorted()).toEqual(['done a', 'read a'])

  token = 'new'
  await call('RevokeIdentity', { name: 'old' })
  await orders.append({ value: 'b' })
  await reading
  await expect.poll(() => seen.toSorted()).toEqual(['done a', 'done b', 'read a', 'read b'])
  await worker.stop()
  await client.close()
})
