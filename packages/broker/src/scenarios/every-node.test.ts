// @module-tag slow
/** Calls work on every node, also without a replica of the topic. */
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { LogService, TopicService } from '@millrace/proto'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { toMillraceError } from '../base/support/connect-error.ts'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'

const NODES = [1, 2, 3]
let cluster: DurableCluster
let urls: readonly string[]

beforeEach(async () => {
  cluster = await durableCluster(3)
  await Promise.all(NODES.map(node => cluster.start(node)))
  urls = cluster.nodes.map(node => node!.url)
  const create = () =>
    fetch(`${urls[0]}/v1/topics`, {
      method: 'POST',
      body: '{"name":"t","partitions":3,"replication":1,"ifNotExists":true}',
    })
  await expect.poll(async () => (await create()).ok).toBe(true)
})
afterEach(() => cluster.close())

const transport = (url: string) => createConnectTransport({ baseUrl: url, httpVersion: '2', acceptCompression: [] })

test('appends, offsets, trims and leaders of partitions on other nodes', async () => {
  for (const [i, url] of urls.entries()) {
    const log = createClient(LogService, transport(url))
    const topics = createClient(TopicService, transport(url))
    for (const partition of [0, 1, 2]) {
      const response = await fetch(`${url}/v1/topics/t/records?partition=${partition}`, { method: 'POST', body: 'x' })
      expect(await response.json()).toMatchObject({ records: [{ partition, offset: i }] })
      const trim = { topic: 't', partition, beforeOffset: BigInt(i) }
      expect(await topics.trimPartition(trim)).toMatchObject({ logStartOffset: BigInt(i) })
    }
    const { partitions } = await log.listOffsets({ topic: 't' })
    expect(partitions.map(({ logStartOffset, highWatermark }) => [logStartOffset, highWatermark])).toEqual(
      Array(3).fill([BigInt(i), BigInt(i + 1)]),
    )
    const { topic } = await topics.describeTopic({ name: 't' })
    expect(topic?.partitions.map(({ leaderNode }) => leaderNode)).toEqual(
      topic?.partitions.map(({ nodes }) => nodes[0]),
    )
    expect(topic?.partitions.map(({ highWatermark }) => highWatermark)).toEqual(Array(3).fill(BigInt(i + 1)))
  }
})

test('a topic that was deleted through one node is deleted on all', async () => {
  for (const [i, url] of urls.entries()) {
    await fetch(`${url}/v1/topics`, { method: 'POST', body: `{"name":"gone-${i}"}` })
    expect((await fetch(`${url}/v1/topics/gone-${i}`, { method: 'DELETE' })).status).toBe(200)
    for (const other of urls) {
      const described = createClient(TopicService, transport(other)).describeTopic({ name: `gone-${i}` })
      const error = await described.then(() => undefined, toMillraceError)
      expect(error?.code).toBe('UNKNOWN_TOPIC')
      expect((await fetch(`${other}/v1/topics/gone-${i}/records`, { method: 'POST', body: 'x' })).status).toBe(404)
    }
  }
})
