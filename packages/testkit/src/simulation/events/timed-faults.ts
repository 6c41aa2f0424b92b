/**
 * Faults that occur from time to time. Each has a random stream of its own, and returns whether it took effect at once.
 */
import type { FaultName } from '../base/coverage.ts'
import { RandomStream } from '../base/random-stream.ts'
import type { Replica } from '../replica.ts'
import type { SimGroup } from '../sim-group.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'
import { survives } from './damage.ts'
import { snapshotDisk } from './older-folder.ts'

/** What faults act on. */
export interface Scene {
  readonly world: World
  readonly nodes: readonly SimNode[]
  readonly groups: readonly SimGroup[]
}

/** Longer than the log store takes to write its mark. */
const MARK_US = 2_000_000

type Fault = (scene: Scene, random: RandomStream) => boolean

const TIMED: Partial<Record<FaultName, Fault>> = {
  clog,
  partition: (scene, random) => split(scene, random, false),
  oneWayPartition: (scene, random) => split(scene, random, true),
  unevenPartition,
  isolatedLeader,
  halfOpen,
  crash,
  cleanRestart,
  powerLoss,
  pause,
  slowDisk,
  diskStall,
  syncError,
  diskFull,
  lostTail,
  bitRot,
  wipe,
  lostSegments,
  liveRot,
  damagedLastWrite,
  olderFolder,
}

/** Schedules every fault of the seed until the faults end. */
export function startFaults(scene: Scene): void {
  const { plan } = scene.world
  for (const [name, fault] of Object.entries(TIMED) as [FaultName, Fault][]) {
    if (plan.faults.has(name)) repeat(scene, name, fault, new RandomStream(plan.seed, `fault ${name}`))
  }
}

function repeat(scene: Scene, name: FaultName, fault: Fault, random: RandomStream): void {
  const { queue, plan, coverage, faulty } = scene.world
  queue.after(random.exponential(plan.faultEveryUs), () => {
    if (!faulty()) return
    if (fault(scene, random)) coverage.hit(name)
    repeat(scene, name, fault, random)
  })
}

/** Mostly up to a few election timeouts, sometimes much less. */
function duration({ world }: Scene, random: RandomStream): number {
  const electionUs = world.plan.tickUs * world.plan.electionTicks
  return random.exponential(random.pick([electionUs / 10, electionUs, 3 * electionUs]))
}

function clog(scene: Scene, random: RandomStream): boolean {
  const link = someLink(scene, random)
  if (link === undefined) return false
  scene.world.network.clog(link[0].id, link[1].id, scene.world.queue.nowUs + duration(scene, random))
  return true
}

function split(scene: Scene, random: RandomStream, oneWay: boolean): boolean {
  if (scene.nodes.length < 2) return false
  const nodes = random.shuffled(scene.nodes)
  const size = random.between(1, nodes.length - 1)
  const links = nodes.slice(0, size).flatMap(a => nodes.slice(size).map(b => [a, b] as const))
  cut(scene, random, oneWay ? links : bothWays(links), random.chance(0.5))
  return true
}

/** A partial partition: one node reaches both sides, or each node cannot reach its neighbour in a ring. */
function unevenPartition(scene: Scene, random: RandomStream): boolean {
  const [bridge, ...rest] = random.shuffled(scene.nodes)
  if (bridge === undefined || rest.length < 2) return false
  if (random.chance(0.5)) {
    const half = Math.ceil(rest.length / 2)
    const links = rest.slice(0, half).flatMap(a => rest.slice(half).map(b => [a, b] as const))
    cut(scene, random, bothWays(links), random.chance(0.5))
  } else {
    cut(
      scene,
      random,
      [bridge, ...rest].map((node, i, all) => [node, all[(i + 1) % all.length] ?? node] as const),
      true,
    )
  }
  return true
}

/**
 * A leader that cannot send, cannot receive, or neither. It keeps leading for a while, and may be replaced meanwhile.
 */
function isolatedLeader(scene: Scene, random: RandomStream): boolean {
  const leader = random.pick(scene.groups).leader()
  const others = scene.nodes.filter(node => node !== leader?.node)
  if (leader === undefined || others.length === 0) return false
  const out = others.map(node => [leader.node, node] as const)
  const back = others.map(node => [node, leader.node] as const)
  // Sometimes one follower stays connected and gets entries that the others never get.
  const spared = random.chance(0.5) ? 1 : 0
  cut(scene, random, random.pick([out, back, bothWays(out)]).slice(spared), random.chance(0.7))
  return true
}

function halfOpen(scene: Scene, random: RandomStream): boolean {
  const link = someLink(scene, random)
  if (link !== undefined) cut(scene, random, [link], true)
  return link !== undefined
}

type Links = readonly (readonly [SimNode, SimNode])[]

function bothWays(links: Links): Links {
  return links.flatMap(([a, b]) => [[a, b] as const, [b, a] as const])
}

function someLink(scene: Scene, random: RandomStream): readonly [SimNode, SimNode] | undefined {
  const [from, to] = random.shuffled(scene.nodes)
  return from === undefined || to === undefined ? undefined : [from, to]
}

function cut(scene: Scene, random: RandomStream, links: Links, silent: boolean): void {
  const { network, queue } = scene.world
  for (const [from, to] of links) network.cut(from.id, to.id, silent)
  queue.after(duration(scene, random), () => {
    for (const [from, to] of links) network.reconnect(from.id, to.id, silent)
  })
}

function crash(scene: Scene, random: RandomStream): boolean {
  const up = scene.nodes.filter(node => node.isUp)
  if (up.length === 0) return false
  // A crash during a write is more likely to lose data.
  const busy = up.filter(isWriting)
  crashAndRestart(scene, random, random.pick(busy.length > 0 && random.chance(0.5) ? busy : up))
  return true
}

function isWriting(node: SimNode): boolean {
  return [...node.replicas.values()].some(replica => !replica.disk.idle)
}

/** A node shuts down cleanly and starts again. */
function cleanRestart(scene: Scene, random: RandomStream): boolean {
  const serving = scene.nodes.filter(node => node.isServing)
  if (serving.length === 0) return false
  const node = random.pick(serving)
  node.stop(() => scene.world.queue.after(duration(scene, random), () => node.start()))
  return true
}

/** A new leader crashes soon: before its term is on disk, before another replica has its entries, or just after. */
export function crashNewLeader(scene: Scene, node: SimNode): void {
  const { plan, queue, coverage, random } = scene.world
  if (!plan.faults.has('crashNewLeader') || !random.host.chance(0.4)) return
  queue.after(random.host.int(2 * plan.network.delayMostUs), () => {
    if (!node.isUp || !scene.world.faulty()) return
    coverage.hit('crashNewLeader')
    // After a quick restart no other leader may have been elected yet.
    const electionUs = plan.tickUs * plan.electionTicks
    const downUs = random.host.chance(0.5) ? random.host.int(electionUs / 10) : duration(scene, random.host)
    crashAndRestart(scene, random.host, node, downUs)
  })
}

function powerLoss(scene: Scene, random: RandomStream): boolean {
  const up = scene.nodes.filter(node => node.isUp)
  for (const node of up) crashAndRestart(scene, random, node, duration(scene, random), false)
  return up.length > 0
}

function crashAndRestart(
  scene: Scene,
  random: RandomStream,
  node: SimNode,
  downUs: number = duration(scene, random),
  mayBeKilled = true,
): void {
  const { queue, plan, coverage, network } = scene.world
  const tears = plan.faults.has('tornWrite') && random.chance(0.7)
  if (tears && isWriting(node)) coverage.hit('tornWrite')
  node.crash(tears ? 'powerLostTearing' : mayBeKilled && random.chance(0.5) ? 'killed' : 'powerLost')
  network.reset(node.id)
  if (plan.faults.has('bitFlip') && random.chance(0.5) && node.disk.flipInCopy(random)) coverage.hit('bitFlip')
  queue.after(downUs, () => node.start())
}

function pause(scene: Scene, random: RandomStream): boolean {
  const up = scene.nodes.filter(node => node.isUp && !node.isPaused)
  if (up.length === 0) return false
  random.pick(up).pause(scene.world.queue.nowUs + duration(scene, random))
  return true
}

function slowDisk(scene: Scene, random: RandomStream): boolean {
  const { disk } = random.pick(scene.nodes)
  disk.slowness = random.between(5, 50)
  scene.world.queue.after(duration(scene, random), () => {
    disk.slowness = 1
  })
  return true
}

function diskStall(scene: Scene, random: RandomStream): boolean {
  random.pick(scene.nodes).disk.stall(scene.world.queue.nowUs + duration(scene, random))
  return true
}

/** An fsync fails. The data may be lost at a power loss, although it can be read until then. */
function syncError(scene: Scene, random: RandomStream): boolean {
  random.pick(scene.nodes).disk.failNextSync()
  return false
}

function diskFull(scene: Scene, random: RandomStream): boolean {
  random.pick(scene.nodes).disk.fullUntilUs = scene.world.queue.nowUs + duration(scene, random)
  return false
}

/** The end of a log is missing after a stop. The replica must detect it. */
function lostTail(scene: Scene, random: RandomStream): boolean {
  return damage(scene, random, 'lostTail', (victim, folder) => victim.node.disk.cutNewestSegment(folder, random))
}

/** A bit has flipped anywhere in a log. The replica must detect it. */
function bitRot(scene: Scene, random: RandomStream): boolean {
  return damage(scene, random, 'bitRot', (victim, folder) => victim.node.disk.flipInFolder(folder, random))
}

/** Sealed segment files are missing after a stop. Entries that they had replaced must not reappear. */
function lostSegments(scene: Scene, random: RandomStream): boolean {
  return damage(scene, random, 'lostSegments', (victim, folder) => victim.node.disk.removeSealed(folder, random))
}

/** A bit flips in a sealed segment of a running replica. Only the real host repairs damage while it runs. */
function liveRot(scene: Scene, random: RandomStream): boolean {
  const victim = someReplica(scene, random)
  if (scene.world.hosting === undefined || victim === undefined) return false
  if (!victim.isRunning || !victim.node.isServing || !survives(victim.group, victim.id)) return false
  if (!victim.node.disk.flipInSealed(`log/groups/${victim.group.id}`, random)) return false
  victim.disk.hasRot = true
  return true
}

/** A node is killed, and the last write to one of its logs goes bad, before or after the mark has recorded it. */
function damagedLastWrite(scene: Scene, random: RandomStream): boolean {
  const victim = someReplica(scene, random)
  if (victim === undefined || !victim.isRunning || !survives(victim.group, victim.id)) return false
  const { node, group } = victim
  // If the machine keeps running, a later power loss cannot take the write away, and the evidence with it.
  if (!node.disk.isNewestSegmentDurable(`log/groups/${group.id}`)) return false
  node.crash('killed')
  scene.world.network.reset(node.id)
  scene.world.queue.after(duration(scene, random), () => node.start())
  if (!node.disk.damageLastWrite(`log/groups/${group.id}`)) return false
  victim.disk.isDamaged = true
  victim.disk.hasRot = true
  node.disk.hasFlip = true
  return true
}

/** A snapshot of a node's disk is made now, and put back later. */
function olderFolder(scene: Scene, random: RandomStream): boolean {
  const { queue, network, coverage, faulty } = scene.world
  const node = random.pick(scene.nodes)
  const putBack = snapshotDisk(node)
  queue.after(duration(scene, random), () => {
    if (!faulty() || !putBack()) return
    coverage.hit('olderFolder')
    network.reset(node.id)
    queue.after(duration(scene, random), () => node.start())
  })
  return false
}

/** Stops a node and damages the log of one of its replicas, if the group keeps a majority without that replica. */
function damage(
  scene: Scene,
  random: RandomStream,
  name: FaultName,
  inflict: (victim: Replica, folder: string) => boolean,
): boolean {
  const victim = someReplica(scene, random)
  if (victim === undefined || !victim.isRunning || !survives(victim.group, victim.id)) return false
  const { world } = scene
  const { group, node } = victim
  node.stop(() => {
    world.queue.after(duration(scene, random), () => node.start())
    // Without space the stop is like a crash: the mark may lack the newest rounds, and their loss cannot be detected.
    const endedCleanly = node.disk.fullUntilUs < world.queue.nowUs - MARK_US && victim.disk.idle
    if (!world.faulty() || !endedCleanly || group.replicas.get(victim.id) !== victim || !survives(group, victim.id))
      return
    if (!inflict(victim, `log/groups/${group.id}`)) return
    victim.disk.isDamaged = true
    // Prevents a second flip, which could hide this damage before the next start has detected it.
    node.disk.hasFlip = true
    victim.disk.hasRot ||= name !== 'lostTail'
    world.coverage.hit(name)
  })
  return false
}

/** A disk is lost with all its data. The ids of its replicas are never used again. */
function wipe(scene: Scene, random: RandomStream): boolean {
  const node = random.pick(scene.nodes)
  const victims = [...node.replicas.values()]
  if (victims.length === 0 || !victims.every(victim => survives(victim.group, victim.id))) return false
  node.replaceDisk()
  for (const victim of victims) {
    victim.group.lost.add(victim.id)
    victim.group.destroy(victim)
  }
  scene.world.queue.after(duration(scene, random), () => node.start())
  return true
}

function someReplica(scene: Scene, random: RandomStream): Replica | undefined {
  const replicas = [...random.pick(scene.groups).replicas.values()]
  return replicas.length === 0 ? undefined : random.pick(replicas)
}
