/** The `cluster` commands against three real nodes: through a port-forward, before stops, and after a lost volume. */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { initOrJoin } from '@millrace/broker'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { type DurableCluster, durableCluster } from '../../../packages/broker/src/testing/durable-cluster.ts'
import { clusterCommand } from '../../../packages/cli/src/commands/cluster.ts'
import { streamTerminal } from '../../../packages/cli/src/terminal/terminal.ts'

let cluster: DurableCluster
const urlOf = (node: number): string => `http://${cluster.configs[node - 1]!.listen.client}`

/** Runs `millrace cluster …`. */
async function run(line: string, url = [1, 2, 3].map(urlOf).join(), output = new PassThrough()) {
  let code = 0
  const command = clusterCommand(streamTerminal(output as never, output), set => {
    code = set
  })
  await command.parseAsync([...line.split(' '), '--url', url], { from: 'user' })
  return { code, output: String(output.read() ?? '') }
}

/**
 * Leads to node 1, from a place where the addresses of the nodes lead nowhere.
 *
 * @param isOld the node refuses to fetch the status of another one
 */
function portForward(isOld = false): Promise<string> {
  return serve(async (request, response) => {
    const body = await text(request)
    if (isOld && body.includes('"node"')) return void response.writeHead(400).end()
    const headers = { 'content-type': 'application/json' }
    const answer = await fetch(`${urlOf(1)}${request.url}`, { method: 'POST', headers, body })
    response.writeHead(answer.status).end((await answer.text()).replaceAll(/(?<=http:\/\/127\.0\.0\.1:)\d+/g, '1'))
  })
}

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('an upgrade fails while the leader has an earlier version', async () => {
  const nodes = [18, 18, 13].map((known, at) => ({ node: at + 1, known }))
  const url = await serve((_request, response) => response.end(JSON.stringify({ featureLevel: 13, target: 13, nodes })))
  await expect(run('upgrade', url)).rejects.toThrow('For level 18: install the new version on node 3')
})

test('a drain warns that the catalogue of two nodes needs both', { tags: ['slow'] }, async () => {
  cluster = await durableCluster(2, { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 })
  onTestFinished(() => cluster.close())
  await Promise.all([1, 2].map(node => cluster.start(node)))
  await expect.poll(async () => (await run('upgrade', urlOf(1))).output).toContain('the highest')
  expect((await run('drain-node 2', urlOf(1))).output).toMatch(/are unavailable while it is down: .*catalogue/)
})

describe('a cluster of three nodes', { tags: ['slow'] }, () => {
  beforeEach(async () => {
    cluster = await durableCluster(3, { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 })
    await Promise.all([1, 2, 3].map(node => cluster.start(node)))
    const create = (body: string) => fetch(`${urlOf(1)}/v1/topics`, { method: 'POST', body })
    await expect.poll(async () => (await create('{"name":"t","partitions":3,"ifNotExists":true}')).ok).toBe(true)
    await expect.poll(async () => (await run('status')).code).toBe(0)
  })
  afterEach(() => cluster.close())

  test('is healthy also through a port-forward, and older nodes are not called dead there', async () => {
    const { code, output } = await run('status --wait 20s', await portForward())
    expect(output).toContain('nodes 1, 2, 3: asked through --url')
    expect(code).toBe(0)
    const old = await run('status', await portForward(true))
    expect(old.output).toContain('node 2 is connected to the cluster, but its status cannot be fetched')
    expect(old.output).not.toMatch(/does not answer|has no leader|replicas;|no replica/)
  })

  test('lets only one of two nodes stop that ask at once, and all when all of them ask', async () => {
    for (const node of [1, 2, 3]) expect((await run(`may-stop ${node}`)).code).toBe(0)
    await expect(run('may-stop 7')).rejects.toThrow('node 7 does not belong to the cluster')
    // Both may step back.
    let codes = [1, 1]
    while (!codes.includes(0))
      codes = await Promise.all([2, 3].map(async node => (await run(`may-stop ${node} --wait 1ms`)).code))
    expect(codes.toSorted()).toEqual([0, 1])
    expect(await run('may-stop 1')).toMatchObject({ code: 1, output: expect.stringContaining('is about to stop') })
    const all = await Promise.all([1, 2, 3].map(node => run(`may-stop ${node} --wait 60s`)))
    expect(all.map(({ code }) => code)).toEqual([0, 0, 0])
  })

  test('ends a drain only when the other nodes have a majority', async () => {
    await expect.poll(async () => (await run('upgrade')).code).toBe(0)
    await cluster.stop(2)
    const output = new PassThrough()
    const draining = run('drain-node 3', urlOf(1), output)
    await expect.poll(() => String(output.read())).toContain('node 3 may not stop yet: the catalogue would lose')
    await cluster.start(2)
    expect((await draining).output).toContain('node 3 is drained and can be stopped')
  })

  test('replaces a node that has the only replica of a partition only with --accept-data-loss', async () => {
    const body = '{"name":"single","partitions":3,"replication":1}'
    expect((await fetch(`${urlOf(1)}/v1/topics`, { method: 'POST', body })).ok).toBe(true)
    await cluster.stop(2)
    await expect(run('replace-node 2 --no-wait')).rejects.toThrow(
      /node 2 is still needed: single\/\d has 0 of 1 replicas on other nodes.*--accept-data-loss/,
    )
    await expect
      .poll(async () => (await run('replace-node 2 --no-wait --accept-data-loss')).output)
      .toContain('node 2 may join')
    expect((await run('replace-node 2 --no-wait')).output, 'a repeat gives up nothing').toContain('node 2 may join')
  })

  test('needs no flag for a node that waits with an empty folder, even if its address is out of reach', async () => {
    const body = '{"name":"single","partitions":3,"replication":1}'
    expect((await fetch(`${urlOf(1)}/v1/topics`, { method: 'POST', body })).ok).toBe(true)
    await cluster.stop(2)
    rmSync(cluster.configs[1]!.dataDir, { recursive: true })
    await initOrJoin(cluster.configs[1]!)
    const starting = cluster.start(2)
    await expect.poll(async () => (await run('status')).output).toContain('millrace cluster replace-node 2')
    expect((await run('replace-node 2 --no-wait', await portForward())).output).toMatch(
      /cannot get everything back: single\/\d has 0 of 1 replicas.*node 2 may join/s,
    )
    await starting
  })

  test('holds a stop back until a lost volume is replaced, for which replace-node is enough', async () => {
    const { clusterId } = cluster.nodes[0]!
    await cluster.stop(2)
    rmSync(cluster.configs[1]!.dataDir, { recursive: true })
    expect(await initOrJoin(cluster.configs[1]!)).toEqual({ clusterId, joins: 'clusterRuns' })
    const starting = cluster.start(2)
    const forward = await portForward()
    const stopping = run('may-stop 3 --wait', forward)
    await expect.poll(async () => (await run('status')).output).toContain('node 3 waits until it may stop')
    expect((await run('may-stop 2 --wait')).output).toContain('node 2 may stop: it is not running')
    expect((await run('replace-node 2', forward)).output).toContain('node 2 takes part in all its groups')
    await starting
    expect(await stopping).toMatchObject({ code: 0, output: expect.stringMatching(/^waiting: .*node 3 may stop/s) })
  })
})
