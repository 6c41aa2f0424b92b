/** Faults of links, disks, clocks and power, which only the simulation can cause. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { currentWorld, type Host, PowerCut } from '../../../../packages/testkit/src/world/index.ts'
import { type NodeProcess, runMillrace, type TestCluster } from '../../../end-to-end/base/testkit.ts'
import type { ClusterEvent } from '../base/parts.ts'

/** Longer than an election timeout and than the SDK's attempt, and shorter than a lease. */
const CUT_MS = 4_000
/** Long enough for a node to refuse tokens, and for the programs to make rounds afterwards. */
const BROKEN_MS = 30_000
const OUT_OF_TOUCH_MS = 12_000
const LOSS_MS = 700
const SLOW_FLUSH_US = 700_000
/** Long enough that most nodes have a write under way. */
const BUSY_FLUSH_US = 30_000
const DARK_MS = 1_500
const SKEW_MS = 5_000

export function hostOf({ node }: NodeProcess): Host {
  return currentWorld()!.host(`node-${node}`)
}

/** The hosts of the programs and of their workers. */
function callers(): Host[] {
  return ['test', 'workers'].map(name => currentWorld()!.host(name))
}

/** The victim cannot send to the other nodes, then cannot hear them, and then cannot send to one of them and to the programs. */
export const oneWayCuts: ClusterEvent = async ({ victim, others }, programs) => {
  const world = currentWorld()!
  const [own, peers] = [hostOf(victim), others.map(hostOf)]
  for (const links of [
    peers.map(peer => [own, peer] as const),
    peers.map(peer => [peer, own] as const),
    [peers[0]!, world.host('test')].map(host => [own, host] as const),
  ]) {
    await programs.amidWrites()
    for (const [from, to] of links) world.links.cut(from, to, CUT_MS)
    await sleep(CUT_MS)
    await programs.progress(1)
  }
}

/** Holds back all packets between two nodes. Resolves when they pass again. */
export function breakLink(a: NodeProcess, b: NodeProcess, ms: number): Promise<void> {
  const { links } = currentWorld()!
  links.cut(hostOf(a), hostOf(b), ms)
  links.cut(hostOf(b), hostOf(a), ms)
  return sleep(ms)
}

export type Nodes = [NodeProcess, NodeProcess, NodeProcess, ...NodeProcess[]]

/** The nodes of a cluster of at least three, with the catalogue's leader first. */
export async function byCatalogueRole(cluster: TestCluster): Promise<Nodes> {
  const { leader } = (await cluster.processes.summary()).partitions.find(({ topic }) => topic === '')!
  return cluster.nodes.toSorted((a, b) => Number(b.node === leader) - Number(a.node === leader)) as Nodes
}

/** The link between the two followers of the catalogue breaks, and then that between its leader and one of them. */
export const brokenLink: ClusterEvent = async ({ cluster }, programs) => {
  const [leader, a, b] = await byCatalogueRole(cluster)
  for (const other of [b, leader]) {
    await programs.amidWrites()
    const endMs = Date.now() + BROKEN_MS
    const restored = breakLink(a, other, BROKEN_MS)
    await sleep(OUT_OF_TOUCH_MS)
    await programs.progress()
    assert.ok(Date.now() < endMs, `programs waited for the link between nodes ${a.node} and ${other.node}`)
    await restored
  }
}

/** Each node in turn goes on committing while its answers are lost: to the programs and workers, and then to one peer at a time. */
export const lostAnswers: ClusterEvent = async ({ cluster }, programs) => {
  const world = currentWorld()!
  const hosts = cluster.nodes.map(hostOf)
  for (const sender of hosts)
    for (const receivers of [callers(), ...hosts.filter(host => host !== sender).map(peer => [peer])]) {
      await programs.amidWrites()
      for (const receiver of receivers) world.links.lose(sender, receiver, LOSS_MS)
      await sleep(LOSS_MS)
      await programs.progress(1)
    }
}

export const slowDisk: ClusterEvent = async ({ victim }, programs) => {
  const host = hostOf(victim)
  const { flushUs } = host
  host.flushUs = SLOW_FLUSH_US
  await programs.progress()
  host.flushUs = flushUs
}

/** The victim's clock is set ahead and another one back. The victim is killed, so that its partitions get other clocks. */
export const clockSkew: ClusterEvent = async (stage, programs) => {
  const { victim, others } = stage
  stage.skewMs = SKEW_MS
  hostOf(victim).skewMs = SKEW_MS
  hostOf(others[0]!).skewMs = -SKEW_MS
  await programs.progress()
  await victim.crash()
  await programs.progress()
  for (const node of stage.cluster.nodes) hostOf(node).skewMs = 0
  await victim.restart()
}

/** All nodes lose their power at one moment, and with it any part of what they have not flushed. */
export const powerCut: ClusterEvent = async (stage, programs) => {
  const { cluster } = stage
  const world = currentWorld()!
  const random = world.stream(`power cut ${Date.now()}`)
  const cuts = cluster.nodes.map(node => {
    const host = hostOf(node)
    const { flushUs } = host
    // LMDB flushes each transaction before it returns.
    const cut = new PowerCut(node.layout.dataDir, 'state', random)
    Object.assign(host, { powerCut: cut, flushUs: BUSY_FLUSH_US })
    return { host, cut, flushUs }
  })
  await programs.progress(2)
  await programs.amidWrites()
  while (cuts.every(({ cut }) => cut.begun.size === 0)) await sleep(1)
  // A machine without power is silent: it neither closes nor refuses a connection.
  for (const { host } of cuts)
    for (const caller of callers()) {
      world.links.lose(host, caller, DARK_MS)
      world.links.cut(caller, host, DARK_MS)
    }
  await cluster.processes.crash()
  for (const { host, cut, flushUs } of cuts) {
    Object.assign(host, { powerCut: undefined, flushUs })
    await cut.restore()
  }
  await Promise.all(cluster.nodes.map(({ layout }) => verifyAfterPowerCut(layout.dataDir)))
  await cluster.processes.start()
}

/** The mark has two copies because a power cut may tear one. `log verify` cannot tell that from damage, and reports it. */
async function verifyAfterPowerCut(dataDir: string): Promise<void> {
  const { exitCode, stdout, stderr } = await runMillrace(['log', 'verify', dataDir, '--json'])
  if (exitCode === 0) return
  const { damage } = JSON.parse(stdout || '{"damage":[]}') as { damage: readonly { file: string; what: string }[] }
  const isTornMark = damage.length === 1 && /^log\/mark-[ab]$/.test(damage[0]!.file) && /checksum/.test(damage[0]!.what)
  if (!isTornMark) throw new Error(`millrace log verify ${dataDir} ended with ${exitCode}: ${stderr}${stdout}`)
}
