// @module-tag slow
/** Calls for records that several nodes answer. Each of three nodes leads one partition; what a call had has to be there again. */
import { once } from 'node:events'
import { connect, constants } from 'node:http2'
import { connect as connectSocket } from 'node:net'
import { MillraceError } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]
beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  await nodes[0]!.topics.create({ name: 'jobs', config: { partitions: 3, replication: 3 }, ifNotExists: false })
  await take()
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all(nodes.map(node => node.close()))
})

interface Taken {
  readonly receipt: string
  readonly value: string
  readonly attempt: number
  readonly partition: number
}

const GROUP = '/v1/topics/jobs/groups/mail'

async function post(path: string, body = '') {
  const response = await fetch(`${nodes[0]!.url}${path}`, { method: 'POST', body })
  return (await response.json()) as { readonly records: readonly Taken[]; readonly error?: { readonly code: string } }
}

const take = async (query = '') => (await post(`${GROUP}/take?${query}`)).records

async function settle(records: readonly Taken[]): Promise<void> {
  expect(await post(`${GROUP}/settle`, JSON.stringify({ ack: records.map(({ receipt }) => receipt) }))).toMatchObject({
    lost: [],
  })
}

const append = (partition: number, value: string) => post(`/v1/topics/jobs/records?partition=${partition}`, value)

/** Partitions that other nodes lead than the one that is asked. */
function elsewhere(): readonly number[] {
  const { topics } = nodes[0]!
  return [0, 1, 2].filter(partition => topics.leaderOf('jobs', partition) !== 1)
}

async function isWaiting(): Promise<boolean> {
  const members = nodes.map(({ topics }) => topics.consumers.progress().flatMap(({ members: known }) => known))
  return members.every(known => known.length > 0)
}

/** Whatever other nodes answer from now on goes through `change`. */
function changeAnswers(change: <T>(answer: T) => Promise<T>): void {
  const { forwarder } = nodes[0]!.context
  const run = forwarder.run.bind(forwarder)
  vi.spyOn(forwarder, 'run').mockImplementation(async (...call) => change(await run(...call)))
}

const hasRecords = (answer: unknown): boolean =>
  ((answer as { readonly records?: readonly object[] }).records?.length ?? 0) > 0

/** All records are there at once, and nobody had them before. */
async function expectFree(...values: readonly string[]): Promise<void> {
  const found: Taken[] = []
  while (found.length < values.length) {
    const records = await take('max=100&waitMs=5000')
    expect(records).not.toEqual([])
    found.push(...records)
  }
  expect(found.map(({ value }) => value).toSorted()).toEqual(values.toSorted())
  expect(found.every(({ attempt }) => attempt === 1)).toBe(true)
}

test('of two records that come at once on two nodes a call gets one, and the next call the other one', async () => {
  for (let round = 0; round < 10; round++) {
    const waiting = take('waitMs=20000')
    await expect.poll(isWaiting).toBe(true)
    await Promise.all(elsewhere().map(partition => append(partition, `job ${round}`)))
    const first = await waiting
    expect(first).toHaveLength(1)
    await settle(first)
    const second = await take('waitMs=20000')
    expect(second).toMatchObject([{ value: `job ${round}`, attempt: 1 }])
    await settle(second)
  }
})

test('what a node answers after its caller has left is free at once', async () => {
  const [partition] = elsewhere()
  await append(partition!, 'job')
  const answered = Promise.withResolvers<void>()
  const mayArrive = Promise.withResolvers<void>()
  changeAnswers(async answer => {
    // A node is asked again only once its empty answer has arrived.
    if (!hasRecords(answer)) return answer
    answered.resolve()
    await mayArrive.promise
    return answer
  })
  const { counters } = nodes[0]!.context
  const others = counters.connections
  const caller = connectSocket(Number(new URL(nodes[0]!.url).port), '127.0.0.1')
  caller.write(`POST ${GROUP}/take?waitMs=20000 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n`)
  await answered.promise
  caller.destroy()
  await expect.poll(() => counters.connections).toBe(others)
  mayArrive.resolve()
  await expectFree('job')
})

test('what a node has handed out is free at once if its answer is lost', async () => {
  const [partition] = elsewhere()
  await append(partition!, 'job')
  let lost = 0
  changeAnswers(async answer => {
    if (!hasRecords(answer) || lost++ > 0) return answer
    throw new MillraceError('CONNECTION_LOST', 'the connection broke')
  })
  await expectFree('job')
  expect(lost).toBeGreaterThan(1)
})

test('a call that waits finds partitions that are added, and follows those that get other leaders', async () => {
  const waiting = take('waitMs=20000')
  await expect.poll(isWaiting).toBe(true)
  await nodes[0]!.topics.alter('jobs', { partitions: 4 })
  await expect.poll(async () => (await append(3, 'added')).error).toBeUndefined()
  expect(await waiting).toMatchObject([{ value: 'added', attempt: 1 }])
  await settle(await waiting)
  const next = take('waitMs=20000')
  await expect.poll(isWaiting).toBe(true)
  const [partition] = elsewhere()
  const leader = nodes[0]!.topics.leaderOf('jobs', partition!)
  await nodes[0]!.cluster.lead('jobs', partition!, leader === 2 ? 3 : 2)
  await expect.poll(async () => (await append(partition!, 'moved')).error).toBeUndefined()
  expect(await next).toMatchObject([{ value: 'moved', attempt: 1 }])
})

test('a node that does not answer keeps nobody from the records of others', async () => {
  const run = nodes[0]!.context.forwarder.run.bind(nodes[0]!.context.forwarder)
  vi.spyOn(nodes[0]!.context.forwarder, 'run').mockImplementation((node, ...call) =>
    node === 2 ? new Promise(() => undefined) : run(node, ...call),
  )
  for (const value of ['a', 'b', 'c'])
    await append(elsewhere().find(p => nodes[0]!.topics.leaderOf('jobs', p) === 3)!, value)
  for (let i = 0; i < 3; i++) expect(await take()).toHaveLength(1)
})

test('records of all partitions come, although one of them always has more', async () => {
  await Promise.all([0, 1, 2].flatMap(partition => Array.from({ length: 40 }, () => append(partition, 'job'))))
  const partitions = new Set<number>()
  for (let i = 0; i < 40 && partitions.size < 3; i++)
    for (const { partition } of await take()) partitions.add(partition)
  expect(partitions.size).toBe(3)
})

test('an answer has room for about 2 MiB, and the other records are free', async () => {
  const value = 'x'.repeat(700_000)
  await append(1, 'held')
  // The group knows at once of records that come while somebody uses it.
  expect(await take('waitMs=5000')).toHaveLength(1)
  for (let i = 0; i < 8; i++) await append(1, value)
  const counts: number[] = []
  for (let left = 8; left > 0; left -= counts.at(-1)!) counts.push((await take('max=100&waitMs=5000')).length)
  expect(Math.max(...counts)).toBe(3)
})

test('records of an answer that could not be delivered are free at once', async () => {
  const value = 'x'.repeat(100_000)
  await append(1, value)
  // A client that takes the head of the answer, and then leaves.
  const session = connect(nodes[0]!.url, { settings: { initialWindowSize: 1_000 } })
  const stream = session.request({ ':method': 'POST', ':path': `${GROUP}/take?waitMs=5000` })
  stream.on('error', () => undefined).end()
  await once(stream, 'response')
  stream.close(constants.NGHTTP2_CANCEL)
  await once(stream, 'close')
  session.close()
  await expectFree(value)
})

test('a trim between a hand-out and its answer leaves the later records of their key with the caller', async () => {
  for (const value of ['trimmed', 'kept']) await post('/v1/topics/jobs/records?partition=0&key=ann', value)
  const { host } = nodes[nodes[0]!.topics.leaderOf('jobs', 0) - 1]!.topics.partition('jobs', 0)!.groups
  const committed = host.committed.bind(host)
  vi.spyOn(host, 'committed').mockImplementation(async group => {
    await committed(group)
    if (host.state(group.id)?.handOuts.size === 1)
      await fetch(`${nodes[0]!.url}/v1/topics/jobs/records?partition=0&before=1&force=true`, { method: 'DELETE' })
  })
  const taken = await take('max=2&waitMs=5000')
  expect(taken).toMatchObject([{ value: 'kept' }])
  expect(await take()).toEqual([])
  await settle(taken)
})
