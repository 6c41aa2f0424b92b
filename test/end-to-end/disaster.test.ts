import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import {
  appendOne,
  type ClusterUser,
  createTopic,
  readAll,
  runMillrace,
  type Stored,
  startCluster,
  type TestCluster,
  temporaryFolder,
  waitFor,
} from './testkit.ts'

interface Acknowledged extends Stored {
  readonly value: string
}

/** Append over HTTP until they are stopped. Appends without a response may be stored or not. */
class Writers {
  readonly acknowledged: Acknowledged[] = []
  readonly #stop = new AbortController()
  readonly #running: Promise<unknown>

  constructor(cluster: TestCluster, topic: string) {
    this.#running = Promise.all(
      cluster.nodes.map(({ node }) => this.#write(cluster.via(node), topic, `writer ${node}`)),
    )
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#running
  }

  async #write(cluster: ClusterUser, topic: string, name: string): Promise<void> {
    for (let count = 0; !this.#stop.signal.aborted; count++) {
      const value = `${name}, ${count}`
      try {
        const stored = await cluster.fetch(`/v1/topics/${topic}/records`, { method: 'POST', body: Buffer.from(value) })
        if (stored.ok) this.acknowledged.push({ ...((await stored.json()) as Stored), value })
      } catch {
        // The node was killed during the request.
        await sleep(5)
      }
    }
  }
}

async function underLoad(cluster: TestCluster): Promise<Writers> {
  await createTopic(cluster, 'orders')
  await cluster.leaders('orders')
  const writers = new Writers(cluster, 'orders')
  await waitFor(() => writers.acknowledged.length > 100, { what: 'acknowledgements', timeoutMs: 60_000 })
  return writers
}

async function expectStored(cluster: ClusterUser, acknowledged: readonly Acknowledged[]): Promise<void> {
  const stored = await readAll(cluster, 'orders')
  const at = new Map(stored.map(record => [`${record.partition}/${record.offset}`, record.value]))
  for (const { partition, offset, value } of acknowledged) expect(at.get(`${partition}/${offset}`)).toBe(value)
}

async function succeeds(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await runMillrace(args)
  expect(exitCode, stderr).toBe(0)
  return stdout
}

it('after all data folders are lost, a backup taken under load restores every record acknowledged before it, at its offset', async () => {
  await using cluster = await startCluster()
  using folder = temporaryFolder('backup')
  const out = join(folder.path, 'backup')
  const writers = await underLoad(cluster)
  const before = writers.acknowledged.slice()
  const created = await runMillrace(['backup', 'create', '--out', out], { env: cluster.via(3).env })
  expect(created, created.stderr).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('3 partitions of 1 topic,'),
  })
  await waitFor(() => writers.acknowledged.length > before.length, { what: 'further appends', timeoutMs: 60_000 })
  await cluster.processes.crash()
  await writers.stop()
  for (const { layout } of cluster.nodes) rmSync(layout.dataDir, { recursive: true })

  expect(await succeeds('backup', 'verify', out)).toMatch(/^whole$/m)
  const config = (node: number): string => cluster.nodes[node - 1]!.layout.configFile
  const first = JSON.parse(await succeeds('backup', 'restore', out, '--config', config(1), '--json')) as {
    clusterId: string
  }
  for (const node of [2, 3])
    await succeeds('backup', 'restore', out, '--config', config(node), '--cluster-id', first.clusterId)
  await cluster.certify(first.clusterId)
  await cluster.processes.start()
  await cluster.leaders('orders')
  await expectStored(cluster.via(2), before)
  const again = await runMillrace(['backup', 'restore', out, '--config', config(1)])
  expect(again).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('is not empty') })
})

it('after a crash under load that destroys two of three data folders, the third node continues with all its records', async () => {
  await using cluster = await startCluster()
  const writers = await underLoad(cluster)
  await cluster.processes.crash()
  await writers.stop()
  const survivor = cluster.nodes[2]!
  const { layout } = survivor
  for (const node of cluster.nodes.slice(0, 2)) rmSync(node.layout.dataDir, { recursive: true })

  const recover = ['cluster', 'recover', '--data-dir', layout.dataDir]
  const refused = await runMillrace(recover)
  expect(refused).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--accept-data-loss') })
  expect(refused.stdout).toContain('They are lost')
  const report = JSON.parse(await succeeds(...recover, '--accept-data-loss', '--json')) as {
    clusterId: string
    groups: { topic: string; partition: number; nextOffset: number }[]
  }
  const ends = new Map(report.groups.map(({ topic, partition, nextOffset }) => [`${topic}/${partition}`, nextOffset]))
  const held = writers.acknowledged.filter(({ partition, offset }) => offset < ends.get(`orders/${partition}`)!)
  expect(held.length).toBeGreaterThan(50)

  const config = JSON.parse(readFileSync(layout.configFile, 'utf8')) as { cluster: { nodes: { node: number }[] } }
  config.cluster.nodes = config.cluster.nodes.filter(({ node }) => node === 3)
  writeFileSync(layout.configFile, JSON.stringify(config))
  await cluster.certify(report.clusterId)
  await survivor.restart()
  const user = cluster.via(3)
  await expectStored(user, held)
  // Every partition continues at the offset where its log ended, and new topics work.
  for (const partition of [0, 1, 2])
    expect(await appendOne(user, 'orders', 'on', partition)).toMatchObject({
      partition,
      offset: ends.get(`orders/${partition}`),
    })
  await createTopic(user, 'later')
  await appendOne(user, 'later', 'here')
  expect(await readAll(user, 'later')).toMatchObject([{ value: 'here' }])
})
