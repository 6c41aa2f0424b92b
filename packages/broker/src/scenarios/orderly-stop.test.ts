/** An orderly stop fails no write that is stored, so that no caller has to repeat one. */
// @module-tag slow
import { TcpProxy } from '@millrace/raft-node/testing'
import { FEATURE_LEVEL, keyHash, partitionOf } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { expect, onTestFinished, test } from 'vitest'
import { clusterConfigs, durableCluster, durableClusterOf } from '../testing/durable-cluster.ts'
import { hostOf, PATIENCE } from '../testing/membership.ts'

/** Node 2 reaches the client port of node 1 through a proxy. Node 1 has the only replica of one partition of `chats`. */
async function stopWithWritesUnderWay(shutdownMs: string) {
  const [one, two] = await clusterConfigs(2, { shutdownMs, appendTimeoutMs: '60s' })
  const proxy = await TcpProxy.to(Number(one!.listen.client.split(':')[1]))
  const nodes = two!.cluster.nodes.map(node =>
    node.node === 1 ? { ...node, clientUrl: `http://${proxy.address}` } : node,
  )
  const cluster = await durableClusterOf([one!, two!].map(config => ({ ...config, cluster: { nodes } })))
  onTestFinished(async () => {
    await proxy.close()
    await cluster.close()
  })
  const [first, second] = await Promise.all([cluster.start(1), cluster.start(2)])
  const send = (method: string, path: string, body = '"word"') =>
    fetch(`${second.url}/v1/${path}`, { method, body, headers: { 'content-type': 'application/json' } })
  await expect
    .poll(() => [first, second].every(node => hostOf(node).featureLevel === FEATURE_LEVEL), PATIENCE)
    .toBe(true)
  expect((await send('POST', 'topics', '{"name":"chats","partitions":2,"replication":1,"keys":true}')).ok).toBe(true)
  const { partition } = hostOf(first)
    .describe('chats')
    .partitions.find(({ replicas }) => replicas[0]!.node === 1)!
  const key = ['a', 'b', 'c', 'd', 'e', 'f'].find(name => partitionOf(keyHash(Buffer.from(name)), 2) === partition)!
  expect((await send('PUT', `streams/chats/${key}`)).ok).toBe(true)
  const stored = () => hostOf(first).partition('chats', partition)!.core.highWatermark
  const before = stored()

  proxy.set('stalledBack')
  const writes = [send('POST', `streams/chats/${key}`), send('POST', `topics/chats/records?partition=${partition}`)]
  await expect.poll(stored, PATIENCE).toBe(before + 2)
  const stopped = cluster.stop(2)
  await expect.poll(() => second.context.stopping.aborted, PATIENCE).toBe(true)
  return { proxy, writes: Promise.all(writes), stopped }
}

test('writes succeed although the answers of their leader come long after Raft has stopped', async () => {
  const { proxy, writes, stopped } = await stopWithWritesUnderWay('60s')
  // Longer than the time that the ports give to other requests.
  await sleep(1_000)
  proxy.set('open')
  expect((await writes).map(({ status }) => status)).toEqual([204, 200])
  await stopped
})

test('writes without an answer end as unknown when shutdownMs is over, and the node stops', async () => {
  const { writes, stopped } = await stopWithWritesUnderWay('2s')
  for (const response of await writes)
    expect(await response.json()).toMatchObject({ error: { code: 'SHUTTING_DOWN', outcome: 'unknown' } })
  await stopped
})

const CALLERS = 4

test('calls with records for several partitions get a certain answer while their leader stops', async () => {
  const cluster = await durableCluster(3, { shutdownMs: '60s' })
  onTestFinished(() => cluster.close())
  const nodes = await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  const outcomes: string[] = []
  async function post(node: number, path: string, body: unknown): Promise<{ records?: { receipt: string }[] }> {
    const url = `${nodes[node - 1]!.url}/v1/${path}`
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) }).catch(() => undefined)
    const answer = ((await response?.json()) ?? {}) as { error?: { outcome: string } }
    if (path === 'records' || path.endsWith('settle')) outcomes.push(`${path}: ${answer.error?.outcome ?? 'no error'}`)
    return answer as { records?: { receipt: string }[] }
  }
  await expect.poll(() => nodes.every(node => hostOf(node).featureLevel === FEATURE_LEVEL), PATIENCE).toBe(true)
  await post(1, 'topics', { name: 'orders', partitions: 1 })
  await post(1, 'topics', { name: 'audit', partitions: 3 })
  await post(1, 'topics/orders/groups', { group: 'work' })

  let isOver = false
  async function appendAndSettle(node: number, partition: number): Promise<void> {
    const copy = { topic: 'audit', partition, value: 'copy' }
    while (!isOver) {
      await post(node, 'records', { records: [{ topic: 'orders', value: 'job' }, copy] })
      const { records = [] } = await post(node, 'topics/orders/groups/work/take?leaseMs=600000', {})
      for (const { receipt } of records)
        await post(node, 'topics/orders/groups/work/settle', { ack: [{ receipt, append: [copy] }] })
    }
  }
  const callers = [1, 2, 3].flatMap(node => Array.from({ length: CALLERS }, (_, at) => appendAndSettle(node, at % 3)))
  await expect.poll(() => outcomes.length, PATIENCE).toBeGreaterThan(100)
  const stopped = cluster.stop(hostOf(nodes[0]!).leaderOf('orders', 0))
  await expect.poll(() => nodes.some(({ context }) => context.stopping.aborted), PATIENCE).toBe(true)
  isOver = true
  await Promise.all([stopped, ...callers])
  expect(outcomes.filter(outcome => outcome.endsWith('unknown'))).toEqual([])
})
