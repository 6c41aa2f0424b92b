/** What operators do with records that are stuck: retry them by reason and in portions, and take them from a worker. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

let broker: Broker
let client: Client
let jobs: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 3 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

/** Records with these reasons, parked by their only worker. */
async function park(reasons: readonly string[], total = reasons.length): Promise<void> {
  await jobs.appendMany(reasons.map((value, i) => ({ key: `k-${i}`, value })))
  await client.groups.ensure('jobs', 'g', { attemptsMax: 1 })
  const worker = jobs.consume({ group: 'g' }).run(({ value }) => {
    throw new Error(value)
  })
  await expect.poll(() => countParked()).toBe(total)
  await worker.stop()
}

async function countParked(): Promise<number> {
  const { partitions } = await client.groups.describe('jobs', 'g')
  return partitions.reduce((sum, { parked }) => sum + parked, 0)
}

const post = async (route: string, body: object): Promise<unknown> => {
  const response = await fetch(`${broker.url}/v1/topics/jobs/groups/g/${route}`, {
    method: 'POST',
    body: JSON.stringify(body),
  })
  return response.json()
}

test('parked records are retried and dropped by their reason, in portions, and not what was parked meanwhile', async () => {
  const customers = Array.from({ length: 20 }, (_, i) => `no customer ${i}`)
  await park([...customers, 'no stock', 'no stock'])
  const seenMs = Date.now() + 1
  expect(await client.groups.retry('jobs', 'g', { reason: 'no customer 7', max: 5 })).toBe(5)
  expect(await countParked()).toBe(17)
  expect(await client.groups.drop('jobs', 'g', { reason: 'no stock', parkedBefore: 1 })).toBe(0)
  expect(await client.groups.drop('jobs', 'g', { reason: 'no stock', parkedBefore: seenMs })).toBe(2)
  expect(await post('retry', { reason: 'no customer #', max: 10 })).toEqual({ released: 10, more: true })
  expect(await post('retry', { reason: 'no customer #', max: 5 })).toEqual({ released: 5, more: false })
  expect(await countParked()).toBe(0)
  await expect(client.groups.retry('jobs', 'g', { offsets: [1], reason: 'x' })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
  })
  expect(await post('retry', { offsets: [1], max: 1 })).toMatchObject({ error: { code: 'INVALID_ARGUMENT' } })
})

test('retry takes one appended, received or listed record, as find and cancel do', async () => {
  const appended = await jobs.append({ value: 'no stock', partition: 0 })
  await jobs.append({ value: 'no stock', partition: 0 })
  await park(['no stock', 'no stock'], 4)
  const [batch] = await Array.fromAsync(jobs.read({ from: { partition: 0, offset: 1 } }))
  for (const record of [appended, batch!.records.at(0)!]) expect(await client.groups.retry('jobs', 'g', record)).toBe(1)
  const [listed] = await Array.fromAsync(client.groups.allOpenRecords('jobs', 'g', { state: 'parked' }))
  for (const wrong of [
    { partition: undefined },
    { offsets: [0] },
    { reason: 'x' },
    { dryRun: true },
    { topic: 'other' },
  ])
    await expect(client.groups.retry('jobs', 'g', { ...listed, ...wrong })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    })
  expect([await client.groups.retry('jobs', 'g', listed), await countParked()]).toEqual([1, 1])
})

test('an empty list of partitions moves the group nowhere', async () => {
  await park(['no stock'])
  expect(await client.groups.seek('jobs', 'g', 'earliest', { partitions: [] })).toEqual([])
  expect(await post('seek', { to: 'earliest', partitions: [] })).toEqual({ dryRun: false, partitions: [] })
  const all = await client.groups.seek('jobs', 'g', 'earliest', { dryRun: true })
  expect(all.filter(({ from }) => from === 1)).toHaveLength(1)
})

test('an empty list of offsets names no record', async () => {
  await park(['no stock', 'no stock'])
  expect(await client.groups.drop('jobs', 'g', { offsets: [] })).toBe(0)
  expect(await client.groups.retry('jobs', 'g', { offsets: [] })).toBe(0)
  expect(await post('drop', { offsets: [] })).toEqual({ released: 0 })
  expect(await countParked()).toBe(2)
  expect(await post('drop', {})).toEqual({ released: 2 })
})

test('codes tell reasons apart, and no record is dropped whose reason has other numbers', async () => {
  await park([
    'HTTP 404 for 1',
    'HTTP 404 for 2',
    'HTTP 404 for 3',
    'HTTP 503 for 1',
    'HTTP 503 for 2',
    'HTTP 500 for 1',
  ])
  const { records, reasons } = await client.groups.openRecords('jobs', 'g', { reason: 'HTTP 503 for 9' })
  expect(records).toHaveLength(2)
  expect(reasons.map(({ reason }) => reason)).toEqual(['HTTP 404 for #', 'HTTP 503 for #', 'HTTP 500 for #'])
  await expect(client.groups.drop('jobs', 'g', { reason: '' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(await post('drop', { reason: '' })).toMatchObject({ error: { code: 'INVALID_ARGUMENT' } })
  expect(await client.groups.drop('jobs', 'g', { reason: 'HTTP 404 for 1' })).toBe(1)
  expect(await post('drop', { reason: 'HTTP 404 for #' })).toMatchObject({ released: 2 })
  expect(await client.groups.retry('jobs', 'g', { reason: 'HTTP 503 for 9' })).toBe(2)
  expect(await countParked()).toBe(1)
})

test('others get what is taken from a worker that is stuck', async () => {
  const began = Promise.withResolvers<void>()
  const end = Promise.withResolvers<void>()
  const told = Promise.withResolvers<unknown>()
  const stuck = jobs.consume({ group: 'g', name: 'stuck' }).run(async (_record, { signal }) => {
    signal.addEventListener('abort', () => told.resolve(signal.reason.message))
    began.resolve()
    await told.promise
    await end.promise
  })
  await jobs.append({ key: 'k', value: 'first' })
  await began.promise
  await jobs.append({ key: 'k', value: 'second' })
  const handled: string[] = []
  const other = jobs.consume({ group: 'g', name: 'other' }).run(({ value }) => handled.push(value))
  await other.ready
  const { partitions } = await client.groups.describe('jobs', 'g')
  const { member } = partitions.flatMap(({ members }) => members).find(({ name }) => name === 'stuck')!
  expect(await client.groups.takeBack('jobs', 'g', { member: member + 1 })).toBe(0)
  const taken = await client.groups.takeBack('jobs', 'g', { member })
  expect(taken).toBeGreaterThanOrEqual(1)
  expect(await told.promise).toBe('the record was taken back')
  await expect.poll(() => handled).toEqual(['first', 'second'])
  await other.stop()
  expect(await post('take-back', {})).toEqual({ taken: 0 })
  end.resolve()
  await stuck.stop()
})

test('records that wait until tomorrow are retried now, one or all, with their attempts and before the rest of their key', async () => {
  const seen: string[] = []
  await jobs.appendMany(
    ['failed', 'behind', 'later', 'parked'].map(value => ({
      partition: 0,
      key: value === 'behind' ? 'failed' : value,
      value,
    })),
  )
  await using _worker = jobs.consume({ group: 'g' }).run(({ value }, delivery) => {
    const isFirst = !seen.some(before => before.startsWith(value))
    seen.push(`${value} ${delivery.attempt}`)
    if (isFirst && value === 'failed') return delivery.nack({ delayMs: 86_400_000 })
    if (isFirst && value === 'later') return delivery.release({ delayMs: 86_400_000 })
    return value === 'parked' ? delivery.park('broken') : undefined
  })
  await expect
    .poll(async () => (await client.groups.describe('jobs', 'g')).partitions[0])
    .toMatchObject({ waiting: 2, parked: 1 })
  expect(await post('retry-now', { offsets: [2] })).toMatchObject({ error: { code: 'INVALID_ARGUMENT' } })
  expect(await post('retry-now', { partition: 0, offsets: [2, 3] })).toEqual({ retried: 1 })
  await expect.poll(() => seen.slice(3)).toEqual(['later 1'])
  expect(await post('retry-now', {})).toEqual({ retried: 1 })
  await expect.poll(() => seen.slice(4)).toEqual(['failed 2', 'behind 1'])
  expect(await countParked()).toBe(1)
})
