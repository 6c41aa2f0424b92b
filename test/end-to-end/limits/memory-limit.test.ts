// @module-tag turbofan
/** Nodes with a small heap refuse new things before they run out of memory, and start again with all that they have accepted. */
import { type Client, MillraceError, text } from '@millrace/client'
import { afterEach, expect, it, vi } from 'vitest'
import { appendOne, readAll, startCluster, type TestCluster } from '../base/testkit.ts'
import {
  accountOf,
  appendWithIds,
  createGroups,
  type Fill,
  inPortions,
  namesFrom,
  openFlows,
  scheduleFlows,
  scheduleRecords,
} from './state-memory.ts'

const POLL = { timeout: 90_000, interval: 200 }
const SMALL_HEAP = '--max-old-space-size=160'
const LIMIT = 'limits.stateBytesMax'

afterEach(() => void vi.unstubAllEnvs())

async function createTopics(client: Client, partitions: number): Promise<void> {
  await client.topics.create('jobs', { partitions })
  await client.topics.create('reports', { partitions: 3 })
}

/** @returns how many names were accepted in whole portions, and the refusal */
async function fillUp(cluster: TestCluster, fill: Fill, portion: number): Promise<[number, MillraceError]> {
  // Clients repeat a refused call until their time is over.
  await using client = cluster.connect({ appendTimeoutMs: 10_000 })
  for (let count = 0; ; count += portion) {
    const error = await fill(client, namesFrom(count, portion)).then(
      () => undefined,
      (error: unknown) => error,
    )
    if (error instanceof MillraceError) return [count, error]
    if (error !== undefined) throw error
  }
}

interface Kind {
  /** As in the account. */
  readonly kind: string
  readonly fill: Fill
  readonly portion: number
  readonly partitions?: number
  readonly settings?: Readonly<Record<string, string>>
  /** Frees the memory of the items with these names, and checks that they were there. */
  readonly free: Fill
}

const KINDS: readonly Kind[] = [
  {
    kind: 'flowJobs',
    fill: openFlows,
    portion: 200,
    // The topic's first group, its member and the last records are all new while the account is full.
    async free(client, names) {
      const some = names.slice(0, 800)
      const reach = (ids: readonly string[], state: string): Promise<void> =>
        inPortions(ids, id =>
          vi.waitUntil(async () => (await client.flows.get({ topic: 'reports', id }))?.state === state, POLL),
        )
      await reach([...some, ...names.slice(-50)], 'unscheduled')
      await scheduleFlows(client, some)
      const consumption = client.topic('jobs', { value: text }).consume({ group: 'work' })
      await using _worker = consumption.run(() => undefined, { concurrency: 256 })
      await reach(some, 'finished')
    },
  },
  {
    kind: 'waitingFlows',
    fill: (client, ids) => {
      const reports = client.topic('reports', { value: text })
      const last = { value: crypto.getRandomValues(Buffer.alloc(10_000)).toString('hex') }
      return inPortions(ids, id => reports.schedule({ id, ...last, after: { group: 'work', done: 1 } }))
    },
    portion: 100,
    free: (client, ids) =>
      inPortions(ids, async id =>
        expect((await client.flows.cancel({ topic: 'reports', id }))?.state).toBe('cancelled'),
      ),
  },
  {
    kind: 'scheduledRecords',
    fill: scheduleRecords,
    // The default has room for 280,000, which take long to schedule and cancel.
    settings: { [LIMIT]: '4MiB' },
    portion: 2_000,
    async free(client, { length }) {
      const { schedules } = client.topic('jobs', { value: text })
      expect(await schedules.cancelAll({ prefix: 'order-' })).toBeGreaterThanOrEqual(length)
    },
  },
  {
    kind: 'recordIds',
    fill: appendWithIds,
    portion: 5_000,
    async free(client, names) {
      const ends = async () => (await client.topics.describe('jobs')).partitions.map(one => one.highWatermark)
      const before = await ends()
      await appendWithIds(client, [...names.slice(0, 1_000), ...names.slice(-1_000)])
      expect(await ends()).toEqual(before)
      await client.topics.delete('jobs')
      await client.topics.create('jobs')
    },
  },
  {
    kind: 'groups',
    fill: createGroups,
    portion: 20,
    partitions: 64,
    free: (client, names) => inPortions(names, name => client.groups.delete('jobs', name)),
  },
]

it.for(KINDS)('a node full of $kind refuses more, starts again, and can be emptied', async one => {
  const { kind, fill, portion, partitions = 12, settings = {}, free } = one
  vi.stubEnv('NODE_OPTIONS', SMALL_HEAP)
  await using cluster = await startCluster({ nodes: 1, settings })
  await using client = cluster.connect()
  await createTopics(client, partitions)
  const [count, refusal] = await fillUp(cluster, fill, portion)
  expect(refusal.message).toContain(LIMIT)
  expect(refusal.message).toContain(`most for ${kind}`)
  const bytes = (await accountOf(cluster))[kind]

  await cluster.processes.crash()
  await cluster.processes.start()
  await expect.poll(async () => (await accountOf(cluster))[kind], POLL).toBe(bytes)
  await appendOne(cluster, 'reports', 'plain')
  expect(await readAll(cluster, 'reports')).toHaveLength(1)

  await free(client, namesFrom(0, count))
  await using fresh = cluster.connect()
  await fill(fresh, namesFrom(10_000_000, portion))
})

it('leaders refuse for a follower with a smaller heap, and go on while it is down', async () => {
  await using cluster = await startCluster()
  await using client = cluster.connect()
  await createTopics(client, 1)
  const [leader] = await cluster.leaders('jobs')
  const small = cluster.nodes.find(({ node }) => node !== leader)!
  await small.stop()
  vi.stubEnv('NODE_OPTIONS', SMALL_HEAP)
  await small.restart()
  const [count, refusal] = await fillUp(cluster, openFlows, 500)
  expect(refusal.message).toContain(`node ${small.node}, which has a replica, has no memory for jobs of flows`)
  expect(refusal.message).toContain(LIMIT)
  await small.crash()
  await small.restart()
  await small.crash()
  await openFlows(client, namesFrom(count, 500))
})
