/** Schedules in which a backup is made beside a node or a partition that is in trouble. */
import assert from 'node:assert/strict'
import { rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { text } from '@millrace/client'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { startCluster, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { until } from '../table/base/stage.ts'
import { Shop, WAIT_MS } from './shop.ts'

/** Each node is asked first for more partitions than are copied at once. */
const PARTITIONS = 24
/** One wait for a replica that is behind takes 3 s. */
const ONE_CATCH_UP_MS = 5_000

const DAY_MS = 86_400_000
/** Retention closes a segment and removes it within this time. */
const RETAINED_MS = 70_000

interface Manifest {
  readonly cutAt: string
  readonly groups: readonly { readonly frames: { readonly records: number } }[]
}

async function backUp(shop: Shop, ...flags: readonly string[]): Promise<Manifest> {
  using folder = temporaryFolder('backup')
  return JSON.parse(await shop.millrace('backup', 'create', '--out', join(folder.path, 'backup'), '--json', ...flags))
}

/** Each fails by throwing. */
export const BACKUPS: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'a backup waits only briefly for replicas that a full disk keeps behind'(world) {
    const [shop] = await Shop.open()
    await shop.client.topics.create('wide', { partitions: PARTITIONS })
    await shop.heal()
    world.host('node-3').freeBytes = 2 ** 20
    await sleep(2_000)
    const wide = shop.client.topic('wide', { value: text })
    await Promise.all(Array.from({ length: PARTITIONS }, (_, partition) => wide.append({ partition, value: 'new' })))
    const startedMs = Date.now()
    await backUp(shop)
    const tookMs = Date.now() - startedMs
    assert.ok(tookMs < ONE_CATCH_UP_MS, `the backup took ${tookMs} ms`)
  },

  async 'the time in a backup does not count towards retention'(world) {
    const cluster = await startCluster({ nodes: 3, secure: false, settings: { 'storage.segmentBytesMax': '1MiB' } })
    const original = new Shop(cluster)
    await original.millrace('topics', 'create', 'orders', '--partitions', '1', '--retention', '10d')
    // The last segment is dated by the first entry of the restored cluster, so there have to be several.
    for (let record = 0; record < 8; record++) await original.append('x'.repeat(600_000))
    using folder = temporaryFolder('backup')
    const backup = join(folder.path, 'backup')
    await original.millrace('backup', 'create', '--out', backup)
    await cluster.processes.crash()
    world.suspendedMs += 30 * DAY_MS
    let flags: string[] = []
    for (const { layout } of cluster.nodes) {
      rmSync(layout.dataDir, { recursive: true })
      const restored = await original.millrace(
        'backup',
        'restore',
        backup,
        '--config',
        layout.configFile,
        '--json',
        ...flags,
      )
      flags = ['--cluster-id', JSON.parse(restored).clusterId]
    }
    await cluster.processes.start()
    const shop = new Shop(cluster)
    for (const [days, expected] of [
      [0, 8],
      [9, 8],
      [2, 0],
    ] as const) {
      world.suspendedMs += days * DAY_MS
      await sleep(RETAINED_MS)
      assert.equal((await shop.values()).length, expected, `the records after ${days} more days`)
    }
  },

  async 'a backup has the records that were acknowledged between its copy and its cut'() {
    const [shop] = await Shop.open()
    // The partition of `orders` is copied first, and grows while these are copied.
    await shop.client.topics.create('wide', { partitions: PARTITIONS })
    await shop.heal()
    // The shop has acknowledged its first record.
    const acknowledgedMs = [Date.now()]
    let isCreated = false
    const created = backUp(shop).finally(() => {
      isCreated = true
    })
    while (!isCreated) {
      await shop.append(`order ${acknowledgedMs.length}`)
      acknowledgedMs.push(Date.now())
    }
    const { cutAt, groups } = await created
    const due = acknowledgedMs.filter(timeMs => timeMs < Date.parse(cutAt)).length
    const { records } = groups[1]!.frames
    assert.ok(records >= due, `the backup has ${records} records, but ${due} were acknowledged before its cut`)
  },

  async 'status and metrics show the last whole backup, also after a restart'() {
    const [shop, a] = await Shop.open()
    await shop.client.topics.create('other', { partitions: 1 })
    await backUp(shop, '--topic', 'other')
    assert.doesNotMatch(await shop.status(), /backup/)
    const { cutAt } = await backUp(shop)
    await shop.cluster.processes.stop()
    await sleep(120_000)
    await shop.heal()
    assert.match(await shop.status(), /^last whole backup: 2 min ago$/m)
    const metrics = await (await shop.cluster.fetch(`${a.layout.adminUrl}/metrics`)).text()
    assert.equal(
      Number(/^millrace_backup_last_timestamp_seconds\S* (.+)$/m.exec(metrics)?.[1]),
      Date.parse(cutAt) / 1_000,
    )
  },

  async 'a backup waits for the leader of the catalogue'() {
    const [shop, , ...others] = await Shop.open()
    await Promise.all(others.map(node => node.crash()))
    const created = backUp(shop)
    await sleep(120_000)
    await shop.heal()
    assert.equal((await created).groups.length, 2)
  },

  async 'a backup waits for the leader of a partition, and follows the others meanwhile'() {
    const [shop, ...nodes] = await Shop.open()
    await shop.client.topics.create('single', { partitions: 1, replication: 1 })
    const [leader] = await shop.cluster.leaders('single')
    using folder = temporaryFolder('backup')
    const out = join(folder.path, 'backup')
    const created = shop.millrace('backup', 'create', '--out', out, '--json')
    await until('the copies', () => statSync(`${out}.partial/groups/2.frames`, { throwIfNoEntry: false })?.size, 1)
    await nodes[leader! - 1]!.crash()
    await sleep(2 * WAIT_MS)
    await shop.append('during the wait')
    await nodes[leader! - 1]!.restart()
    assert.equal(JSON.parse(await created).groups[1].frames.records, 2)
  },
}
