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
const UNUSED_NAMES_FROM = 10_000_000

afterEach(() => void vi.unstubAllEnvs())

async function createTopics(client: Client, partitions: number): Promise<void> {
  await client.topics.create('jobs', { partitions })
  await client.topics.create('reports', { partitions: 3 })
}

interface Filled {
  /** The names that were accepted in whole portions. */
  readonly accepted: readonly string[]
  readonly refusal: MillraceError
}

/** Adds portions of new names, numbered from `first`, until a node refuses one for lack of memory. */
async function fillUp(cluster: TestCluster, fill: Fill, portion: number, first = 0): Promise<Filled> {
  // Clients repeat a refused call until their time is over, and then report the last try.
  await using client = cluster.connect({ appendTimeoutMs: 10_000 })
  const accepted: string[] = []
  for (let next = first; ; next += portion) {
    const names = namesFrom(next, portion)
    try {
      await fill(client, names)
      accepted.push(...names)
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      if (error.message.includes(LIMIT)) return { accepted, refusal: error }
      // The time also ends during a pause or an election. That portion may be stored, so it is not sent again.
      if (error.code !== 'APPEND_TIMEOUT') throw error
      process.stderr.write(`a portion was not refused, but timed out: ${error.message}\n`)
    }
  }
}

/** The node then leads the only partition of `jobs` until the next election. */
async function makeLeader(cluster: TestCluster, toNode: number): Promise<void> {
  await vi.waitFor(async () => {
    const response = await cluster.fetch('/millrace.v1alpha1.ClusterService/TransferLeadership', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'jobs', partition: 0, toNode }),
    })
    expect(response.status, await response.text()).toBe(200)
  }, POLL)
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
  const { accepted, refusal } = await fillUp(cluster, fill, portion)
  expect(refusal.message).toContain(`most for ${kind}`)
  const bytes = (await accountOf(cluster))[kind]

  await cluster.processes.crash()
  await cluster.processes.start()
  await expect.poll(async () => (await accountOf(cluster))[kind], POLL).toBe(bytes)
  await appendOne(cluster, 'reports', 'plain')
  expect(await readAll(cluster, 'reports')).toHaveLength(1)

  await free(client, accepted)
  await using fresh = cluster.connect()
  await fill(fresh, namesFrom(UNUSED_NAMES_FROM, portion))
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
  let { refusal } = await fillUp(cluster, openFlows, 500)
  // The small node refuses for itself if it has won an election meanwhile.
  for (let round = 1; refusal.message.includes('this node has no memory'); round++) {
    await makeLeader(cluster, leader!)
    refusal = (await fillUp(cluster, openFlows, 500, round * 100_000)).refusal
  }
  expect(refusal.message).toContain(`node ${small.node}, which has a replica, has no memory for jobs of flows`)
  await small.crash()
  await small.restart()
  await small.crash()
  await openFlows(client, namesFrom(UNUSED_NAMES_FROM, 500))
})
