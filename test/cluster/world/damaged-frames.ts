/** Schedules in which frames go bad on several nodes, while each record keeps an intact copy. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes } from '@millrace/client'
import { TestLog, testBase } from '@millrace/log-store/testing'
import { decodeFrameHeader, FRAME_HEADER_BYTES, frameBytes } from '@millrace/record'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import type { NodeProcess } from '../../end-to-end/base/testkit.ts'
import { flipBit, newestSegment } from '../table/base/folders.ts'
import { ORDERS, Shop } from './shop.ts'

const ALIGNMENT = 8
const IN_HEADER = 40
const SLOW_FLUSH_US = 200_000
const ATTEMPTS_MAX = 20
const OPENER = Buffer.from('opener')
/** A record that bypasses the journal, and so proves that the rounds before it were durable. */
const LARGE = Buffer.from('large'.repeat(20_000))

/** Valid frames of `orders` with the indexes after `index`, once at each alignment. */
function imitation(index: number): Buffer {
  const frames = new TestLog(ORDERS, testBase({ index })).append(12).map(frame => frame.bytes)
  return Buffer.concat(Array.from({ length: ALIGNMENT }, () => [...frames, Buffer.of(0)]).flat())
}

/** Appends each record as a frame of its own. Those that arrive during one slow flush share the next round. */
async function appendSlowly(world: SimulatedWorld, { cluster }: Shop, values: readonly Buffer[]): Promise<void> {
  const hosts = cluster.nodes.map(({ node }) => world.host(`node-${node}`))
  const { flushUs } = hosts[0]!
  for (const host of hosts) host.flushUs = SLOW_FLUSH_US
  const appends: Promise<unknown>[] = []
  for (const value of values) {
    appends.push(cluster.connect().topic('orders', { value: bytes }).append({ key: 'key', value }))
    await sleep(10)
  }
  await Promise.all(appends)
  for (const host of hosts) host.flushUs = flushUs
}

/** The file positions of the frames of these records. Undefined unless they are consecutive in one round. */
function framesOf(node: NodeProcess, values: readonly Buffer[]): number[] | undefined {
  const segment = readFileSync(newestSegment(node, ORDERS)!)
  let at = segment.indexOf(values[0]!)
  if (at < 0) return undefined
  while (at > 0 && typeof decodeFrameHeader(segment, at) === 'string') at--
  const positions: number[] = []
  for (const value of values) {
    const header = decodeFrameHeader(segment, at)
    if (typeof header === 'string') return undefined
    const end = at + frameBytes(header.payloadLength)
    if (!segment.subarray(at, end).includes(value)) return undefined
    positions.push(at)
    at = end
  }
  return positions
}

/** Appends records until four share a round on all nodes, which is a matter of chance. The second imitates frames. */
async function fillRound(world: SimulatedWorld, shop: Shop): Promise<{ round: Buffer[]; all: Buffer[] }> {
  const all: Buffer[] = [Buffer.from('first')]
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    const plain = (name: string): Buffer => Buffer.from(`${name} of attempt ${attempt}.`)
    const round = [plain('head'), imitation(all.length), plain('middle'), plain('tail')]
    await appendSlowly(world, shop, [OPENER, ...round])
    await shop.append(LARGE.toString())
    all.push(OPENER, ...round, LARGE)
    await sleep(1_000)
    if (shop.cluster.nodes.every(node => framesOf(node, round))) return { round, all }
  }
  assert.fail('the records never shared a round')
}

/** Each fails by throwing. */
export const DAMAGED_FRAMES: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'each node has another bad frame in one round, and one payload imitates frames'(world) {
    const [shop, a, b, c] = await Shop.open()
    const { round, all } = await fillRound(world, shop)
    await shop.cluster.processes.stop()
    // The last record of the round lies behind the damage on every node.
    for (const [node, frame, byte] of [
      [a, 0, FRAME_HEADER_BYTES],
      [b, 1, IN_HEADER],
      [c, 2, IN_HEADER],
    ] as const)
      flipBit(newestSegment(node, ORDERS)!, framesOf(node, round)![frame]! + byte)

    assert.deepEqual(await shop.heal(), [])
    for (const { node } of [a, b, c]) {
      await shop.millrace('cluster', 'move-leader', 'orders', '0', `${node}`)
      const batches = await Array.fromAsync(shop.client.topic('orders', { value: bytes }).read({ from: 'earliest' }))
      const values = batches.flatMap(({ records }) => Array.from(records, ({ value }) => Buffer.from(value!)))
      assert.deepEqual(values, all)
    }
  },
}
