/** A received job shows its `id` and `partOf`, but does not pass them on when it is appended again. */
import { startBroker } from '@millrace/broker'
import { type Client, connect, type ReceivedRecord, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

const NAMES = { id: 'row-ä', partOf: { topic: 'copies', id: 'import-7' } }
const NONE = { id: undefined, partOf: undefined }

let broker: Awaited<ReturnType<typeof startBroker>>
let client: Client
let jobs: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1, keys: true }, copies: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  await jobs.appendMany([
    { key: 'plain', value: '' },
    { key: 'job', value: '', ...NAMES },
  ])
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const namesOf = ({ id, partOf }: ReceivedRecord<string>): object => ({ id, partOf })

async function namesIn(topic: Topic<string>, filter: { readonly key?: string } = {}): Promise<object[]> {
  const names: object[] = []
  for await (const { records } of topic.read({ from: 'earliest', ...filter })) names.push(...records.map(namesOf))
  return names
}

test('reads, look-ups and workers get id and partOf', async () => {
  expect(await namesIn(jobs)).toEqual([NONE, NAMES])
  expect(await namesIn(jobs, { key: 'job' })).toEqual([NAMES])
  expect(namesOf((await jobs.latest('job'))!)).toEqual(NAMES)
  const handled: object[] = []
  await using _worker = jobs.consume({ group: 'g' }).run(record => void handled.push(namesOf(record)))
  await expect.poll(() => handled).toEqual([NONE, NAMES])
})

test('a job that is appended again has neither, unless the caller sets them', async () => {
  const copies = client.topic('copies', { value: text })
  const job = (await jobs.latest('job'))!
  await copies.append(job)
  await copies.appendMany([job, job.toJSON() as { value: string }])
  await client.appendAll([copies.record(job)])
  await copies.append(Object.assign(job, NAMES))
  expect(await namesIn(copies)).toEqual([NONE, NONE, NONE, NONE, NAMES])
  const scheduled = await copies.schedule(Object.assign((await jobs.latest('job'))!, { delayMs: 60_000 }))
  expect(scheduled.id).not.toBe(NAMES.id)
})
