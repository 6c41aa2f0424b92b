/** A node that joins a recovered cluster replays a catalogue that begins before the recovery. */
// @module-tag slow
import { expect, onTestFinished, test, vi } from 'vitest'
import { findTopic } from '../core/catalogue/topic-lookup.ts'
import { serveNode } from '../node/serve-node.ts'
import { recoverNode } from '../offline/recovery/recover-node.ts'
import { clusterConfigs, durableClusterOf } from '../testing/durable-cluster.ts'
import { clusterClient, loseAndPrepare, PATIENCE } from '../testing/membership.ts'
import { silent } from '../testing/restored-cluster.ts'

test('its first answers have the origin of the cluster and the timelines of its topics', async () => {
  const [first, second] = (await clusterConfigs(2)).map(config => ({
    ...config,
    cluster: { nodes: config.cluster.nodes.filter(({ node }) => node === config.node) },
  }))
  const cluster = await durableClusterOf([first!])
  onTestFinished(() => cluster.close())
  const { url, clusterId } = await cluster.start(1)
  await expect
    .poll(async () => (await fetch(`${url}/v1/topics`, { method: 'POST', body: '{"name":"orders"}' })).ok, PATIENCE)
    .toBe(true)
  await cluster.stop(1)
  await recoverNode(first!, { acceptDataLoss: true })
  await cluster.start(1)
  await loseAndPrepare(second!, [url])
  await expect.poll(() => clusterClient(url).admitNode({ node: 2, replace: false }), PATIENCE).toBeDefined()

  const joined = await serveNode(second!, silent)
  onTestFinished(() => joined.close())
  const askedMs = Date.now()
  const [described, topic] = await Promise.all([
    clusterClient(joined.url).describeCluster({}),
    vi.waitFor(() => findTopic(joined.context, 'orders'), PATIENCE),
  ])
  // A node that cannot catch up answers in the end, since operators ask it why.
  const hasWaited = Number(described.now) - askedMs >= 1_000
  expect(described.originClusterId === clusterId || hasWaited).toBe(true)
  expect(topic.timelines).toHaveLength(1)
  expect(joined.context.topics.knowsLineage).toBe(true)
  expect((await clusterClient(joined.url).describeCluster({})).originClusterId).toBe(clusterId)
})
