// @module-tag slow
/** What a program that keeps running sees when its cluster is restored or recovered at the same address. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createBackup, loadConfig, recoverNode, restoreBackup, startBroker } from '@millrace/broker'
import { connect, type Topic, text } from '@millrace/client'
import { firstValueFrom } from 'rxjs'
import { expect, onTestFinished, test } from 'vitest'

async function readAll(topic: Topic<string>, from: string) {
  const all = []
  for await (const { records } of topic.read({ from })) all.push(...records)
  return all
}

async function setUp() {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-restored-'))
  const topics = { orders: { partitions: 1 }, chats: { partitions: 1, keys: true } }
  let dataDir = join(folder, 'first')
  let broker = await startBroker({ port: 0, dataDir, topics })
  const { url } = broker
  const client = connect(url, { appendTimeoutMs: 20_000 })
  onTestFinished(async () => {
    await client.close()
    await broker.close()
    rmSync(folder, { recursive: true })
  })
  /** Stops the node, prepares a data folder, and serves that at the same address. */
  const replace = async (prepare: (config: ReturnType<typeof loadConfig>) => Promise<unknown>, isEmpty = true) => {
    await broker.close()
    if (isEmpty) dataDir = mkdtempSync(join(folder, 'data-'))
    const file = join(folder, 'node.json')
    writeFileSync(file, JSON.stringify({ dataDir }))
    await prepare(loadConfig({ file }))
    broker = await startBroker({ port: Number(new URL(url).port), dataDir })
  }
  const out = join(folder, 'backup')
  const orders = client.topic('orders', { value: text })
  return {
    url,
    client,
    orders,
    replace,
    backUp: () => createBackup({ urls: [url], out }),
    restore: () => replace(config => restoreBackup(out, config)),
    append: async (...values: string[]) => {
      for (const value of values) await orders.append({ value })
    },
    read: (from: string) => readAll(orders, from),
  }
}

const LOST = { code: 'OFFSET_OUT_OF_RANGE', message: expect.stringContaining('continue at offset 1') }

test('appends go on, and only positions behind the restored end are refused', async () => {
  const { url, append, read, backUp, restore } = await setUp()
  await append('kept')
  await backUp()
  await append('lost')
  const [kept, lost] = (await read('earliest')).map(({ position }) => position)
  await restore()
  await append('new 1', 'new 2')

  const records = await read(kept!)
  expect(records.map(({ value }) => value)).toEqual(['new 1', 'new 2'])
  const { position } = records[0]!
  expect(await read(position)).toMatchObject([{ value: 'new 2' }])
  await expect(read(lost!)).rejects.toMatchObject(LOST)
  const isServed = async (from: string) => (await fetch(`${url}/v1/topics/orders/records?from=${from}`)).ok
  expect(await Promise.all([kept!, position, '0:2', lost!].map(isServed))).toEqual([true, true, true, false])

  // The same backup again: the records of the first restore are lost too.
  await restore()
  await append('newer 1', 'newer 2')
  expect(await read(kept!)).toHaveLength(2)
  await expect(read(position)).rejects.toMatchObject(LOST)
})

test('positions of workers, look-ups and event streams are valid after a restore', async () => {
  const { url, client, orders, append, read, backUp, restore } = await setUp()
  await backUp()
  await restore()
  await append('a', 'b')
  const delivery = await firstValueFrom(orders.consume({ group: 'work', start: 'earliest' }))
  expect(await read(delivery.record.position)).toMatchObject([{ value: 'b' }])
  const events = await fetch(`${url}/v1/topics/orders/records?max=1`, { headers: { accept: 'text/event-stream' } })
  expect(await read(/^id: (.*)$/m.exec(await events.text())![1]!)).toMatchObject([{ value: 'b' }])
  const chats = client.topic('chats', { value: text })
  await chats.append({ key: 'k', value: 'v' })
  expect(await readAll(chats, (await chats.latest('k'))!.position)).toEqual([])
})

test('positions of kept records from workers and look-ups outlast a second restore', async () => {
  const { client, backUp, restore } = await setUp()
  const chats = client.topic('chats', { value: text })
  await chats.append({ key: 'k', value: 'kept' })
  await backUp()
  await restore()
  const { record } = await firstValueFrom(chats.consume({ group: 'work', start: 'earliest' }))
  const positions = [record.position, (await chats.latest('k'))!.position]
  await restore()
  for (const position of positions) expect(await readAll(chats, position)).toEqual([])
})

test('a condition does not hold for a lost record whose offset another one has now', async () => {
  const { client, backUp, restore } = await setUp()
  const chats = client.topic('chats', { value: text })
  await chats.append({ key: 'k', value: 'kept' })
  await backUp()
  await chats.append({ key: 'k', value: 'lost' })
  const lost = [await chats.latest('k'), (await readAll(chats, 'earliest'))[1]]
  await restore()
  await expect.poll(() => chats.append({ key: 'k', value: 'of another writer' })).toMatchObject({ offset: 1 })
  const refusal = { code: 'EXPECTATION_FAILED', message: expect.stringMatching(/record at offset 1 .*a restore/) }
  for (const after of lost) {
    const record = { key: 'k', value: 'built on lost', expect: { after } }
    await expect(chats.append(record)).rejects.toMatchObject(refusal)
    await expect(client.appendAll([chats.record(record)])).rejects.toMatchObject(refusal)
  }
  await chats.append({ key: 'k', value: 'next', expect: { after: await chats.latest('k') } })
})

test('a running worker gets the job that it held during the backup again, and the later ones of its key', async () => {
  const { orders, replace, backUp, restore } = await setUp()
  const handled: string[] = []
  await using _worker = orders.consume({ group: 'work' }).run(async ({ value }, delivery) => {
    if (handled.length === 0) await backUp()
    await delivery.ack()
    handled.push(value)
  })
  await orders.append({ key: 'k', value: 'held' })
  await expect.poll(() => handled).toEqual(['held'])
  // Each start raises the term, so the restored cluster has a lower one than the worker has seen.
  for (const value of ['lost 1', 'lost 2', 'lost 3']) {
    await replace(async () => undefined, false)
    await orders.append({ key: 'k', value })
    await expect.poll(() => handled.at(-1)).toBe(value)
  }
  await restore()
  await orders.append({ key: 'k', value: 'new' })
  await expect.poll(() => handled.slice(4)).toEqual(['held', 'new'])
})

test('a live reader that has had lost records ends with an error', async () => {
  const { orders, append, backUp, restore } = await setUp()
  await append('kept')
  await backUp()
  await append('lost')
  const reading = (async () => {
    for await (const { nextOffset } of orders.read({ from: 'earliest', live: true })) {
      if (nextOffset !== 2) continue
      await restore()
      await append('new 1', 'new 2')
    }
  })()
  await expect(reading).rejects.toMatchObject(LOST)
})

test('a stream refuses an offset whose data is lost, also if other data ends there now', async () => {
  const { url, backUp, restore } = await setUp()
  const stream = `${url}/v1/streams/chats/chat`
  const write = async (method: string, body: string) =>
    (await fetch(stream, { method, body, headers: { 'content-type': 'text/plain', connection: 'close' } })).headers.get(
      'stream-next-offset',
    )!
  const read = async (offset: string) => {
    const response = await fetch(`${stream}?offset=${offset}`)
    return response.ok ? await response.text() : response.status
  }
  const kept = await write('PUT', 'kept')
  await backUp()
  const lost = await write('POST', 'lost')
  await restore()
  const first = await write('POST', 'a')
  await write('POST', 'b')
  expect(first.split('_', 2)).toEqual(lost.split('_', 2))
  expect(await Promise.all([kept, first, lost].map(read))).toEqual(['ab', 'b', 400])

  const fork = async (name: string, offset: string) => {
    const headers = { 'stream-forked-from': '/v1/streams/chats/chat', 'stream-fork-offset': offset }
    return (await fetch(`${stream}-${name}`, { method: 'PUT', headers })).status
  }
  expect([await fork('new', first), await fork('lost', lost)]).toEqual([201, 400])
  expect(await (await fetch(`${stream}-new?offset=${kept}`)).text()).toBe('a')
})

test('a producer returns to the topic that a restore has brought back', async () => {
  const { client, append, read, backUp, restore } = await setUp()
  await append('kept')
  await backUp()
  await client.topics.delete('orders')
  await client.topics.create('orders', { partitions: 1 })
  await append('lost')
  await restore()
  await append('new')
  expect(await read('earliest')).toMatchObject([{ value: 'kept' }, { value: 'new' }])
})

test('appends go on after a recovery, but not in an unrelated cluster', async () => {
  const { url, client, append, read, replace } = await setUp()
  const impatient = connect(url, { appendTimeoutMs: 3_000 })
  onTestFinished(() => impatient.close())
  await append('before')
  const chats = impatient.topic('chats', { value: text })
  await expect.poll(() => chats.append({ value: 'first' })).toBeDefined()
  await replace(config => recoverNode(config, { acceptDataLoss: true }), false)
  await append('after')
  expect(await read('earliest')).toHaveLength(2)

  await replace(async () => undefined)
  await client.topics.create('chats')
  await expect(chats.append({ value: 'misplaced' })).rejects.toMatchObject({ code: 'APPEND_TIMEOUT' })
  expect(await readAll(chats, 'earliest')).toEqual([])
})

test('a restore ends a lease, so its writer leaves no hole', async () => {
  const { client, backUp, restore } = await setUp()
  const [answer, next] = ['answer', 'next'].map(name => client.topic('chats', { value: text }).stream(name))
  await answer!.create({ leaseMs: 600_000 })
  await backUp()
  await answer!.append('lost')
  await restore()
  await expect(answer!.close('last')).rejects.toMatchObject({ code: 'STREAM_CLOSED' })
  expect(await answer!.describe()).toMatchObject({ abandoned: true, bytes: 0 })
  await next!.create({ leaseMs: 600_000 })
  await next!.close('whole')
})
