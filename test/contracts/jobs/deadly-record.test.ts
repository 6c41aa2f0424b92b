/** A record that ends each process that handles it, among others that do no harm. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import { startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, test } from 'vitest'

const WORKER = fileURLToPath(new URL('deadly-worker.ts', import.meta.url))
const RECORDS = 1_000
const DEADLY = 3

test.each(['slow', 'quick'])(
  'a record that kills %s workers is parked with one letter, and all others are done',
  { tags: ['slow'], timeout: 120_000 },
  async pace => {
    await using broker = await startBroker({ port: 0, topics: { jobs: { partitions: 1 }, failed: {} } })
    await using client = connect(broker)
    const jobs = client.topic('jobs', { value: text })
    await jobs.appendMany(Array.from({ length: RECORDS }, (_, n) => ({ value: n === DEADLY ? 'deadly' : `job ${n}` })))
    await client.groups.ensure('jobs', 'billing', { deadLetters: { topic: 'failed' } })
    const group = async () => (await client.groups.describe('jobs', 'billing')).partitions[0]!
    const parked = async () => (await group()).parked
    const unsettled = async () => (await group()).unsettled
    for (let workers = 0; workers < 3; workers++) {
      const options = ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning']
      const worker = spawn(process.execPath, [...options, WORKER, broker.url, pace], { stdio: 'inherit' })
      expect(await once(worker, 'exit')).toEqual([null, 'SIGKILL'])
      if (workers > 0 || pace === 'quick') continue
      await expect.poll(async () => (await group()).handedOut, { timeout: 20_000 }).toBe(0)
      // What it had begun, of all that it held.
      expect((await group()).waiting).toBeOneOf([1, 2, 3, 4, 5])
    }
    await expect.poll(parked, { timeout: 20_000 }).toBe(1)
    const handled = new Set<string>()
    await using _worker = jobs.consume({ group: 'billing' }).run(({ value }) => handled.add(value), { concurrency: 50 })
    await expect.poll(unsettled, { timeout: 20_000 }).toBe(1)
    expect(handled.has('deadly')).toBe(false)
    await broker.idle('jobs', 'billing')
    const batches = await Array.fromAsync(client.topic('failed', { value: text }).read({ from: 'earliest' }))
    const letters = batches.flatMap(({ records }) => records.map(({ value, failure }) => ({ value, ...failure })))
    expect(letters).toMatchObject([{ value: 'deadly', offset: DEADLY, attempts: 0, deaths: 3 }])
  },
)
