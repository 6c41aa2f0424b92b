/** Schedules in which a node's own files, or copies of replicas, would fill its disk. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { text } from '@millrace/client'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { type NodeProcess, startCluster } from '../../end-to-end/base/testkit.ts'
import { flipBit, newestSegment, setAside } from '../table/base/folders.ts'
import { until } from '../table/base/stage.ts'
import { Shop, WAIT_MS } from './shop.ts'

const MIB = 2 ** 20
const RESERVE_BYTES = 64 * MIB
/** Space for the ballast, the journal and about thirty scheduled records. */
const SPACE_BYTES = 22 * MIB
const LARGE = 'x'.repeat(256 * 1_024)
const SMALL = 'y'.repeat(1_000)
/** Enough writers of small records to open the journal. */
const WRITERS = 8
/** One poll of the free space empties the trash, and the next one sees the result. */
const FREED_MS = 3_000

const SMALL_RESERVE_BYTES = 4 * MIB
/** The free space at which copies pause. */
const PAUSE_BYTES = 12 * MIB
const BALLAST_BYTES = 8 * MIB
const BIG_BYTES = 16 * MIB
const HEADER_BYTE = 40

/** Starts three nodes with the topic `orders` and these large ones, whose Raft groups are numbered from 1. */
async function openWith(names: readonly string[], replication: number): Promise<Shop> {
  const settings = { 'storage.diskReserveBytes': SMALL_RESERVE_BYTES }
  const shop = new Shop(await startCluster({ nodes: 3, secure: false, settings }))
  for (const name of names) {
    await shop.client.topics.create(name, { partitions: 1, replication })
    for (let bytes = 0; bytes < BIG_BYTES / names.length; bytes += LARGE.length) await shop.append(LARGE, name)
  }
  await shop.client.topics.create('orders', { partitions: 1 })
  return shop
}

/** Gives node 3 a disk on which copies pause once it stores so many bytes. */
function limitDisk(world: SimulatedWorld, { cluster }: Shop, bytes: number): NodeProcess {
  const node = cluster.nodes[2]!
  const freeBytes = bytes + BALLAST_BYTES + PAUSE_BYTES
  Object.assign(world.host('node-3'), { freeBytes, countedFolder: node.layout.dataDir })
  return node
}

async function damage(node: NodeProcess, ...groups: readonly number[]): Promise<void> {
  await node.stop()
  for (const group of groups) flipBit(newestSegment(node, group)!, HEADER_BYTE)
  await node.start()
}

/** Appends to `orders`, which must stay in step on all nodes. @returns the status */
async function assertOthersInStep(shop: Shop): Promise<string> {
  await sleep(WAIT_MS)
  await shop.append(LARGE)
  await sleep(2 * WAIT_MS)
  const status = await shop.status()
  assert.doesNotMatch(status, /disk is full|orders\/0 is under-replicated/)
  return status
}

export const FULL_DISKS: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'a disk that topics fill is announced in time, with a command that frees it'(world) {
    const lines: string[] = []
    const log = world.log.bind(world)
    world.log = line => {
      lines.push(line)
      log(line)
    }
    const settings = { 'storage.diskReserveBytes': SMALL_RESERVE_BYTES }
    const shop = new Shop(await startCluster({ nodes: 1, secure: false, settings }))
    const node = shop.cluster.nodes[0]!
    const freeBytes = SMALL_RESERVE_BYTES + BALLAST_BYTES + 2 * BIG_BYTES
    Object.assign(world.host('node-1'), { freeBytes, countedFolder: node.layout.dataDir })
    for (const name of ['small', 'big']) await shop.client.topics.create(name, { partitions: 1 })
    await shop.append(SMALL, 'small')
    const appendMiB = async (count: number): Promise<void> => {
      for (let bytes = 0; bytes < count * MIB; bytes += LARGE.length) await shop.append(LARGE, 'big')
      await sleep(FREED_MS)
    }
    await appendMiB(16)
    let status = await shop.status()
    assert.match(status, /Healthy/)
    // An append fails if the disk is full before it is announced.
    for (; status.includes('Healthy'); status = await shop.status()) await appendMiB(1)
    await appendMiB(2)
    const announcement = /the disk fills.* are big \(\d+MiB\), small .*millrace topics alter big --retention 30d/
    assert.match(status, announcement)
    await until('a line in the log', () => lines.some(line => announcement.test(line)))
    await shop.millrace('cluster', 'status', '--wait', '1s')
    await shop.millrace('topics', 'alter', 'big', '--retention', '30d')
    assert.match(await shop.status(), /Healthy/)
  },

  async 'a rebuild that does not fit waits until its old files are moved away'(world) {
    const shop = await openWith(['big'], 3)
    const node = limitDisk(world, shop, 1.25 * BIG_BYTES)
    await damage(node, 1)
    assert.match(await assertOthersInStep(shop), /space for a copy of 17 MiB: .* move log\/groups\/1 /)
    assert.equal(setAside(node), undefined)
    await node.stop()
    rmSync(join(node.layout.dataDir, 'log/groups/1'), { recursive: true })
    assert.deepEqual(await shop.heal(), [3])
  },

  async 'rebuilds that do not fit together take turns'(world) {
    const shop = await openWith(['big', 'bigger', 'biggest', 'last'], 3)
    await damage(limitDisk(world, shop, 1.5 * BIG_BYTES), 1, 2, 3, 4)
    assert.deepEqual(await shop.heal(), [3])
  },

  async 'a new replica that does not fit pauses above the reserve'(world) {
    const shop = await openWith(['big'], 2)
    limitDisk(world, shop, BIG_BYTES / 4)
    await shop.client.topics.alter('big', { replication: 3 })
    assert.match(await assertOthersInStep(shop), /node 3: its disk has no space for the new replica of big\/0/)
    limitDisk(world, shop, 2 * BIG_BYTES)
    await until('the copy', async () => (await shop.status()).includes('Healthy'), 500)
  },

  async 'the deletion of a topic frees a disk that is at its reserve, while the journal is open'(world) {
    const settings = { 'storage.diskReserveBytes': RESERVE_BYTES }
    const cluster = await startCluster({ nodes: 1, secure: false, settings })
    const { dataDir, adminUrl } = cluster.nodes[0]!.layout
    const disk = { freeBytes: RESERVE_BYTES + SPACE_BYTES, countedFolder: dataDir, flushUs: 5_000 }
    Object.assign(world.host('node-1'), disk)
    const accepts = async (): Promise<boolean> =>
      /^millrace_accepts_appends\S* 1$/m.test(await (await cluster.fetch(`${adminUrl}/metrics`)).text())
    const client = cluster.connect()
    await client.topics.create('later', { partitions: 1 })
    await client.topics.create('busy', { partitions: WRITERS })
    const [later, busy] = [client.topic('later', { value: text }), client.topic('busy', { value: text })]
    const write = async (partition: number): Promise<void> => {
      for (;;) await Promise.allSettled([busy.append({ partition, value: SMALL }), sleep(25)])
    }
    for (let partition = 0; partition < WRITERS; partition++) void write(partition)
    await sleep(1_500)
    const schedule = () => Promise.allSettled([later.schedule({ value: LARGE, delayMs: 3_600_000 })])
    // A refusal may end at the next poll, when the journal gives up its space.
    while (await accepts()) {
      while (await accepts()) await Promise.race([schedule(), sleep(200)])
      await sleep(1_500)
    }
    await client.topics.delete('later')
    await sleep(FREED_MS)
    assert.ok(await accepts(), 'appends are still refused')
  },
}
