/** A token on every node of a cluster, as soon as it is made and revoked, also on one that cannot hear of it. */
import { expect, test } from 'vitest'
import { ClusterUser, createTopic, runMillrace, startCluster } from '../base/testkit.ts'

const NODES = [1, 2, 3]

test('a new token counts on all nodes, a revoked one on none, and a node that is cut off shows only its state', async () => {
  await using cluster = await startCluster({ secure: true })
  await createTopic(cluster, 'orders', 1)
  const created = await runMillrace(['tokens', 'create', 'shop', '--allow', 'read:orders'], { env: cluster.env })
  const token = created.stdout.trim()
  expect(token).toMatch(/^millrace_/)
  expect(created.stderr).not.toContain(token)
  const shop = new ClusterUser(cluster.urls, { ...cluster.access, token })
  const statusAt = async (node: number): Promise<number> => (await shop.via(node).fetch('/v1/topics/orders')).status
  expect(await Promise.all(NODES.map(statusAt))).toEqual([200, 200, 200])

  expect(await runMillrace(['tokens', 'revoke', 'shop'], { env: cluster.env })).toMatchObject({ exitCode: 0 })
  for (const node of NODES) await expect.poll(() => statusAt(node)).toBe(401)

  // Node 1 has nobody left to hear of a revocation from, so even the administrator's token could be an old one.
  const administrator = cluster.via(1)
  expect((await administrator.fetch('/v1/topics')).status).toBe(200)
  await Promise.all([2, 3].map(node => cluster.nodes[node - 1]!.crash()))
  const refusal = async (): Promise<string> => (await administrator.fetch('/v1/topics')).text()
  await expect.poll(refusal).toContain('has lost touch with the leader of the catalogue')
  expect((await administrator.fetch(`${cluster.nodes[0]!.layout.adminUrl}/metrics`)).status).toBe(200)
  expect(await (await administrator.fetch('/readyz')).text()).toContain('the catalogue has no leader')
  expect(await (await administrator.fetch('/v1/cluster')).text()).toContain('OUT_OF_TOUCH')
  const call = async (method: string): Promise<number> => {
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' }
    return (await administrator.fetch(`/millrace.v1alpha1.${method}`, request)).status
  }
  const ofConsole = ['DescribeCaller', 'DescribeNodes', 'ListEvents', 'ReadHistory'].map(
    name => `ConsoleService/${name}`,
  )
  for (const method of ['ClusterService/DescribeCluster', 'ClusterService/NodeStatus', ...ofConsole])
    expect(await call(method), method).toBe(200)
  for (const method of ['TopicService/ListTopics', 'ConsoleService/ListGroupRows', 'AccessService/ListIdentities'])
    expect(await call(method), method).toBe(503)
  await Promise.all([2, 3].map(node => cluster.nodes[node - 1]!.restart()))
  await expect.poll(async () => (await administrator.fetch('/v1/topics')).status).toBe(200)
})
