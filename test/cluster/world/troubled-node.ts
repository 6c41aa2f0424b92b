/** One node is in trouble or gets a new replica, and the operator reads the status. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes } from '@millrace/client'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { runMillrace, startCluster } from '../../end-to-end/base/testkit.ts'
import { until } from '../table/base/stage.ts'
import { type Opened, Shop, WAIT_MS } from './shop.ts'

const PARTITIONS = 12
const MIB = 2 ** 20

async function openWide(): Promise<Opened> {
  const opened = await Shop.open()
  await opened[0].client.topics.create('wide', { partitions: PARTITIONS - 1 })
  await opened[0].heal()
  return opened
}

async function problemsIn({ cluster }: Shop): Promise<string> {
  const { stdout } = await runMillrace(['cluster', 'status', '--json'], { env: cluster.env })
  return JSON.parse(stdout).problems.join('\n')
}

/** Each fails by throwing. */
export const TROUBLED_NODES: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'a node that was paused during a write does not blame its disk'(world) {
    const [shop, ...nodes] = await Shop.open()
    const [leader] = await shop.cluster.leaders('orders')
    const node = nodes[leader! - 1]!
    const host = world.host(`node-${leader}`)
    const { flushUs } = host
    // The write ends during the pause, but after the next tick is due.
    host.flushUs = 1_000_000
    const appended = shop.append('second')
    await sleep(10)
    node.kill('SIGSTOP')
    host.flushUs = flushUs
    await sleep(WAIT_MS)
    const logged = mock.method(world, 'log')
    node.kill('SIGCONT')
    await Promise.all([appended, shop.heal()])
    const log = logged.mock.calls.map(call => call.arguments[0]).join('\n')
    assert.match(log, /the event loop stalled/)
    assert.doesNotMatch(log, /has not finished a write/)
  },

  async 'a new replica catches up with appends above the limit, and gets its old data at the limit'() {
    const settings = { 'snapshots.bytesPerSecondMax': MIB / 2 }
    const shop = new Shop(await startCluster({ nodes: 2, secure: false, settings }))
    await shop.client.topics.create('orders', { partitions: 1, replication: 1 })
    const orders = shop.client.topic('orders', { value: bytes })
    const append = () => orders.append({ value: randomBytes(MIB / 8) })
    for (let record = 0; record < 6 * 8; record++) await append()
    setInterval(() => void append(), 125)
    const startedMs = performance.now()
    await shop.millrace('topics', 'alter', 'orders', '--replication', '2')
    await sleep(4_000)
    assert.match(await problemsIn(shop), /^orders\/0 .* node \d by \d+ \(copying: entry \d+ of \d+\)$/)
    await until('the copy to vote', async () => (await problemsIn(shop)) === '', 500)
    // Simulated time: the 6 MiB take 12 s, less the first message and the last.
    const seconds = (performance.now() - startedMs) / 1_000
    assert.ok(seconds > 8 && seconds < 20, `the copy took ${seconds} s`)
  },

  async 'a frozen node is one problem'() {
    const [shop, , , c] = await openWide()
    c.kill('SIGSTOP')
    for (const waitMs of [WAIT_MS, 2 * WAIT_MS]) {
      await sleep(waitMs)
      assert.match(await problemsIn(shop), /^node 3 .*; 12 partitions are under-replicated$/)
    }
  },

  async 'a full disk is one problem'(world) {
    const [shop] = await openWide()
    for (const freeBytes of [100 * MIB, MIB]) {
      world.host('node-3').freeBytes = freeBytes
      await sleep(WAIT_MS)
      for (let record = 0; record < 4 * PARTITIONS; record++) await shop.append(String(record), 'wide')
      await sleep(2 * WAIT_MS)
      const [problem, remedy, ...others] = (await problemsIn(shop)).split('\n')
      assert.equal(problem, 'node 3: its disk is full; 12 partitions are under-replicated')
      assert.match(remedy!, /^node 3: the disk needs space: the largest topics are wide /)
      assert.deepEqual(others, [])
    }
  },
}
