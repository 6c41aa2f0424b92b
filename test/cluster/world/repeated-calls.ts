/** The calls whose error or manual says to repeat them. `init` and `cluster recover` have no leader, and their own tests. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, type MillraceError, text } from '@millrace/client'
import { filesWith } from '../../end-to-end/base/files-with.ts'
import { runMillrace } from '../../end-to-end/base/testkit.ts'
import { until } from '../table/base/stage.ts'
import { type Arrange, repeatAfterEachStep } from './interrupted-call.ts'
import type { Shop } from './shop.ts'

const DAY_MS = 86_400_000
const PARTITIONS = [0, 1]
const GROUPS = { ordered: 'key', unordered: 'none' } as const
/** Long enough for what a call leaves to the cluster, such as the delivery of an outbox. */
const SETTLE_MS = 3_000

async function created({ client }: Shop, name: string) {
  await client.topics.create(name, { partitions: PARTITIONS.length, keys: true })
  return client.topic(name, { value: text })
}

/** Parks all records in each group, with their values as reasons. */
async function parkAll(client: Client, name: string, records: number): Promise<void> {
  for (const [group, order] of Object.entries(GROUPS)) {
    let parked = 0
    const worker = client
      .topic(name, { value: text })
      .consume({ group, order })
      .run(async ({ value }, delivery) => {
        await delivery.park(`refused: ${value}`)
        parked++
      })
    await until('the parked jobs', () => parked === records)
    await worker.stop()
  }
}

/** The records, scheduled records, waiting flows and open jobs of a topic. A repeated call may repeat a tombstone. */
async function contentOf(client: Client, name: string): Promise<unknown> {
  const topic = client.topic(name, { value: text })
  const records = (await Array.fromAsync(topic.read({ from: 'earliest' }))).flatMap(({ records }) => [...records])
  const { tombstones = [], data = [] } = Object.groupBy(records, one => (one.isTombstone ? 'tombstones' : 'data'))
  const places = (some: typeof records) => some.map(({ partition, key }) => `${partition} ${key}`).sort()
  const open: string[] = []
  for (const { group } of await client.groups.list(name))
    for await (const { partition, offset, state } of client.groups.allOpenRecords(name, group))
      open.push(`${group} ${partition}:${offset} ${state}`)
  return {
    records: places(data),
    tombstones: [...new Set(places(tombstones))],
    scheduled: (await Array.fromAsync(topic.schedules.list(), ({ id }) => id)).sort(),
    flows: (await Array.fromAsync(client.flows.list(name, { state: 'waiting' }), ({ id }) => id)).sort(),
    open: open.sort(),
  }
}

/** Customer `c-1` has parked jobs, a key with only a scheduled record, and one with only a flow. So has `c-2`. */
function erasure(erased: readonly string[], byPrefix: boolean): Arrange {
  return async (shop, name) => {
    const { client, cluster } = shop
    const topic = await created(shop, name)
    const secret = `secret of ${name}.`
    const record = (key: string) => ({ key, value: erased.includes(key) ? secret : 'public' })
    for (const customer of ['c-1', 'c-2']) {
      const [job, later, last] = [`${customer}/job`, `${customer}/later`, `${customer}/last`]
      await topic.appendMany(PARTITIONS.map(partition => ({ ...record(job), partition })))
      await topic.schedule({ ...record(job), id: 'reminder', delayMs: DAY_MS })
      await topic.schedule({ ...record(later), id: 'later', delayMs: DAY_MS })
      await topic.schedule({ ...record(last), id: customer, after: { topic: name, group: 'ordered', jobs: 1 } })
    }
    await parkAll(client, name, 4)
    return {
      call: signal =>
        byPrefix
          ? topic.eraseAll({ prefix: 'c-1/', now: true, signal })
          : topic.erase(erased[0]!, { now: true, signal }),
      async outcome() {
        const states = () => Promise.all(erased.map(async key => (await topic.erasure(key)).state))
        await until('the purge', async () => !(await states()).includes('pending'), 500)
        const folders = cluster.nodes.map(({ layout }) => layout.dataDir)
        assert.deepEqual(filesWith(folders, new Map([[name, Buffer.from(secret)]])), [])
        return [await states(), await contentOf(client, name)]
      },
    }
  }
}

function release(how: 'retry' | 'drop'): Arrange {
  return async (shop, name) => {
    const topic = await created(shop, name)
    await topic.appendMany(PARTITIONS.flatMap(partition => ['a', 'b'].map(key => ({ key, value: key, partition }))))
    await parkAll(shop.client, name, 4)
    return {
      call: signal => shop.client.groups[how](name, 'ordered', { reason: 'refused: a', signal }),
      outcome: () => contentOf(shop.client, name),
    }
  }
}

/** Each fails by throwing. */
export const REPEATED_CALLS: Readonly<Record<string, () => Promise<void>>> = {
  'erase of a key': () => repeatAfterEachStep(8, erasure(['c-1/job'], false)),
  'erase by prefix': () => repeatAfterEachStep(16, erasure(['c-1/job', 'c-1/later', 'c-1/last'], true)),
  'retry by reason': () => repeatAfterEachStep(2, release('retry')),
  'drop by reason': () => repeatAfterEachStep(2, release('drop')),

  'cancel of scheduled records by prefix': () =>
    repeatAfterEachStep(2, async (shop, name) => {
      const topic = await created(shop, name)
      for (const id of ['trial-a', 'trial-b', 'trial-c', 'trial-d', 'other'])
        await topic.schedule({ id, key: id.at(-1)!, value: id, delayMs: DAY_MS })
      return {
        call: signal => topic.schedules.cancelAll({ prefix: 'trial-', signal }),
        outcome: () => contentOf(shop.client, name),
      }
    }),

  'cancel of a flow with its jobs': () =>
    repeatAfterEachStep(2, async (shop, name) => {
      const { client } = shop
      const topic = await created(shop, name)
      const partOf = { topic: name, id: 'import' }
      const jobs = PARTITIONS.map(partition => ({ key: 'row', value: 'row', partOf, partition }))
      await topic.schedule({ id: 'import', value: 'last', after: { topic: name, group: 'ordered', jobs: 4 } })
      await topic.appendMany(jobs)
      await parkAll(client, name, 2)
      const waiting = await topic.appendMany(jobs)
      return {
        call: signal => client.flows.cancel(partOf, { jobs: true, signal }),
        async outcome() {
          const found = await Promise.all(waiting.map(job => client.groups.find(name, 'ordered', job)))
          return [found, (await client.flows.get(partOf))?.state, await contentOf(client, name)]
        },
      }
    }),

  'append of the jobs and the last record of a flow': () =>
    repeatAfterEachStep(3, async (shop, name) => {
      const topic = await created(shop, name)
      const partOf = { topic: name, id: 'import' }
      const after = { topic: name, group: 'import', jobs: 4 }
      return {
        async call(signal) {
          const rows = ['a', 'b', 'c', 'd'].map(key => ({ id: key, key, value: 'row', partOf }))
          await topic.appendMany(rows, { signal })
          await topic.schedule({ id: 'import', key: 'last', value: 'last', after, signal })
        },
        async outcome() {
          const worker = topic.consume({ group: 'import' }).run(() => undefined)
          const last = await until('the last record', () => topic.latest('last'))
          await worker.stop()
          return [last.flow?.after.map(({ topic: _, ...counts }) => counts), await contentOf(shop.client, name)]
        },
      }
    }),

  'settle with results': () =>
    repeatAfterEachStep(1, async (shop, name) => {
      const topic = await created(shop, name)
      await topic.append({ key: 'job', value: 'job' })
      const post = async (route: string, body: object, signal?: AbortSignal) => {
        const path = `/v1/topics/${name}/groups/billing/${route}`
        const init = { method: 'POST', body: JSON.stringify(body), ...(signal && { signal }) }
        const response = await shop.cluster.fetch(`${shop.cluster.urls[0]}${path}`, init)
        assert.ok(response.ok, `${route}: ${response.status}`)
        return (await response.json()) as { readonly records: readonly { readonly receipt: string }[] }
      }
      const { records } = await post('take?waitMs=10s&leaseMs=5m', {})
      const append = PARTITIONS.map(partition => ({ topic: name, key: 'result', value: 1, partition }))
      return {
        call: signal => post('settle', { ack: [{ receipt: records[0]!.receipt, append }] }, signal),
        outcome: () => sleep(SETTLE_MS).then(() => contentOf(shop.client, name)),
      }
    }),

  'abandonment of two lost ranges': () =>
    repeatAfterEachStep(2, async (shop, name) => {
      const { cluster, client } = shop
      await client.topics.create(name, { partitions: 1, keys: true })
      const topic = client.topic(name, { value: text })
      const lost = [`first loss of ${name}.`, `second loss of ${name}.`]
      for (const value of lost) {
        await topic.append({ key: 'lost', value })
        // A large record bypasses the journal, and so ends the round.
        await topic.append({ key: 'kept', value: 'large'.repeat(20_000) })
      }
      await cluster.processes.stop()
      const marks = new Map(lost.map(value => [value, Buffer.from(value)]))
      const folders = cluster.nodes.map(({ layout }) => `${layout.dataDir}/log/groups`)
      for (const { name: value, path } of filesWith(folders, marks)) {
        const bytes = readFileSync(path)
        bytes.write('X', bytes.indexOf(value))
        writeFileSync(path, bytes)
      }
      await cluster.processes.start()
      const recordAt = async (offset: number) => {
        const path = `/v1/topics/${name}/records?partition=0&from=${offset}&max=1`
        const { error } = (await (await cluster.fetch(`${cluster.urls[0]}${path}`)).json()) as { error?: MillraceError }
        return error?.code ?? 'read'
      }
      await until('the damage', async () =>
        (await Promise.all([0, 2].map(recordAt))).every(is => is === 'RANGE_DAMAGED'),
      )
      const args = ['cluster', 'lost-range', name, '0', '--accept-data-loss']
      return {
        async call() {
          for (;;) {
            const { exitCode, stderr } = await runMillrace(args, { env: cluster.env })
            if (exitCode !== 0) return assert.match(stderr, /nothing to give up/)
          }
        },
        outcome: async () => [await Promise.all([0, 1, 2, 3].map(recordAt)), (await topic.latest('kept'))?.offset],
      }
    }),

  trim: () =>
    repeatAfterEachStep(2, async (shop, name) => {
      const topic = await created(shop, name)
      await topic.appendMany(['a', 'b', 'c'].map(key => ({ key, value: key, partition: 0 })))
      await shop.client.groups.ensure(name, 'behind')
      return {
        call: () => shop.millrace('topics', 'trim', name, '--partition', '0', '--before', '2', '--force'),
        async outcome() {
          const { partitions } = await shop.client.groups.describe(name, 'behind')
          return [partitions.map(({ removed }) => removed), await contentOf(shop.client, name)]
        },
      }
    }),
}
