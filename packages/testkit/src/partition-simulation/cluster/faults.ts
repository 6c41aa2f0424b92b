/** What goes wrong with nodes and partitions. Each fault begins and leaves the cluster able to go on. */
import { TOPIC_LIMITS } from '@millrace/topics/partitions'
import type { SimCluster } from './sim-cluster.ts'
import { ignoreRefusal } from './sim-network.ts'
import type { SimNode } from './sim-node.ts'
import type { SimPartition } from './sim-partition.ts'
import type { SimReplica } from './sim-replica.ts'
import { damageTables } from './table-faults.ts'

/** Right clocks differ by so much from the real time. */
export const SKEW_MS = 1_000
/** Only this node loses kept files, so a majority always has its own. */
export const FAULTY_DISK_NODE = 3

export type FaultName =
  | 'deposed leader'
  | 'deposed busy leader'
  | 'deposed sender'
  | 'crash'
  | 'returning leader'
  | 'snapshot'
  | 'stall'
  | 'throttle'
  | 'full disk'
  | 'lost range'
  | 'removed records'
  | 'removed old records'
  | 'wrong clock'
  | 'damaged tables'
  | 'crash that damages tables'
  | 'no room for tables'
  | 'prepared snapshot'
  | 'no room for folds'
  | 'damaged kept file'
  | 'lost kept files'

export const FAULTS: Readonly<Record<FaultName, (cluster: SimCluster, partition: SimPartition) => unknown>> = {
  'deposed leader': (cluster, partition) => partition.elect(otherThan(cluster, partition, partition.leader.process.id)),
  'deposed busy leader': deposeWhenBusy,
  'deposed sender': deposeSender,
  crash: cluster => crash(cluster, cluster.world.random.pick(cluster.nodes)),
  'returning leader': leadAfterRestart,
  snapshot: sendSnapshot,
  stall: ({ world }, partition) => {
    partition.stalledUntilMs = world.nowMs + world.random.int(600)
  },
  throttle: ({ world }, partition) => {
    partition.throttledUntilMs = world.nowMs + world.random.int(300)
  },
  'full disk': ({ world }, { leader }) => {
    leader.process.fullUntilMs = world.nowMs + world.random.int(1_500)
  },
  'lost range': loseRange,
  'removed records': removeRecords,
  'removed old records': (cluster, partition) => {
    const { logStartOffset, highWatermark } = partition.leader.replica.core
    return removeRecords(cluster, partition, cluster.world.random.between(logStartOffset, highWatermark))
  },
  'wrong clock': setClocks,
  'damaged tables': ({ world, nodes }, { group }) => damageTables(world, world.random.pick(nodes).keyStore, group),
  'crash that damages tables': async (cluster, { group }) => {
    const node = cluster.world.random.pick(cluster.nodes)
    await damageTables(cluster.world, node.keyStore, group)
    await crash(cluster, node)
  },
  'no room for tables': ({ world, nodes }) => {
    world.random.pick(nodes).process.disk.fullUntilMs = world.nowMs + world.random.int(300)
  },
  'prepared snapshot': (cluster, partition) =>
    otherThan(cluster, partition, partition.leader.process.id).offerSnapshot(),
  'no room for folds': ({ world, nodes, settings }) => {
    // The longer outage lets the other replicas purge an erasure and expire its tombstone meanwhile.
    const durationMs = world.random.int(settings.compaction?.eraseWithinMs === undefined ? 4_000 : 12_000)
    world.random.pick(nodes).process.disk.withoutReserveUntilMs = world.nowMs + durationMs
  },
  'damaged kept file': damageKeptFile,
  'lost kept files': async (cluster, { group }) => {
    const node = cluster.nodes[FAULTY_DISK_NODE - 1]!
    void node.keptStore.drop(group)
    await crash(cluster, node)
  },
}

function otherThan({ world }: SimCluster, { replicas }: SimPartition, node: number): SimReplica {
  return world.random.pick([...replicas.values()].filter(each => each.process.id !== node && !each.awaitsSnapshot))
}

/** Waits a while for a commit that leaves several entries under way. */
async function deposeWhenBusy(cluster: SimCluster, partition: SimPartition): Promise<void> {
  const { world } = cluster
  for (const endMs = world.nowMs + 500; world.nowMs < endMs; ) {
    const { commit } = partition
    await world.sleep(5)
    const { uncommitted, process } = partition.leader
    if (world.hasFaults && partition.commit > commit && uncommitted.length > 1)
      return partition.elect(otherThan(cluster, partition, process.id))
  }
}

/** Transfers of the leader are held up, and arrive after those of its successor. */
async function deposeSender(cluster: SimCluster, partition: SimPartition): Promise<void> {
  const { world } = cluster
  const { process } = partition.leader
  process.cutOffUntilMs = world.nowMs + world.random.between(300, 900)
  await world.sleep(world.random.int(300))
  if (world.hasFaults && partition.leader.process === process)
    await partition.elect(otherThan(cluster, partition, process.id))
}

/** The node starts again at once. @param losing a partition that it leads */
async function crash(cluster: SimCluster, node: SimNode, losing?: SimPartition): Promise<void> {
  node.process.crash()
  const led = cluster.allPartitions.filter(({ leader }) => leader.process.id === node.id)
  const started = led.map(partition => partition.elect(otherThan(cluster, partition, node.id), partition === losing))
  await node.restart(cluster.allPartitions)
  await started[losing === undefined ? 0 : led.indexOf(losing)]
}

/** The node whose clock is furthest ahead starts again, and leads before it has compared its clock. */
async function leadAfterRestart(cluster: SimCluster, partition: SimPartition): Promise<void> {
  const node = cluster.nodes.reduce((a, b) => (a.aheadMs >= b.aheadMs ? a : b))
  await crash(cluster, node)
  const replica = partition.replicas.get(node.id)!
  if (replica !== partition.leader) await partition.elect(replica)
}

async function sendSnapshot(cluster: SimCluster, partition: SimPartition): Promise<void> {
  const { leader } = partition
  const replica = otherThan(cluster, partition, leader.process.id)
  if (leader.leading && replica.isFollower) await replica.restoreFrom(leader)
}

function damageKeptFile({ world, nodes }: SimCluster, { group }: SimPartition): void {
  const files = nodes[FAULTY_DISK_NODE - 1]!.keptStore.filesOf(group)
  if (files.size === 0) return
  const [name, stored] = world.random.pick([...files])
  const bytes = Uint8Array.from(stored)
  bytes[world.random.int(bytes.length)]! ^= 1 << world.random.int(8)
  if (world.random.chance(0.8)) files.set(name, bytes)
  else files.delete(name)
  world.count('damaged kept files')
}

/** Entries pile up, and are damaged on all replicas before any has applied them. Often the log is trimmed right after that. */
async function loseRange(cluster: SimCluster, partition: SimPartition): Promise<void> {
  const { world, nodes } = cluster
  const stallMs = world.random.int(600)
  partition.stalledUntilMs = world.nowMs + stallMs
  await world.sleep(stallMs)
  // Its topic may have been deleted meanwhile.
  if (!cluster.allPartitions.includes(partition)) return
  await crash(cluster, nodes.find(({ process }) => process === partition.leader.process)!, partition)
  if (world.random.chance(0.5)) await removeRecords(cluster, partition)
  else await partition.leader.process.features.retention.runPass()
}

/** An operator removes the records so far, or those below an offset, and retention has its next pass. */
async function removeRecords(_: SimCluster, { leader }: SimPartition, below?: number): Promise<void> {
  await leader.replica.core.startLogAt(below ?? leader.replica.core.highWatermark).catch(ignoreRefusal)
  await leader.process.features.retention.runPass()
}

/** At most one of them is wrong. */
function setClocks({ world: { random }, nodes }: SimCluster): void {
  const wrong = random.pick(nodes)
  for (const node of nodes) {
    const isWrong = node === wrong && random.chance(0.7)
    const offMs = isWrong ? 20_000 + random.int(1_000_000) : random.int(SKEW_MS)
    const aheadMs = random.chance(0.5) ? offMs : -offMs
    // A node cannot tell a small change of its clock from one that runs a little fast, whatever it was before.
    const movedMs = Math.abs(aheadMs - node.aheadMs)
    const isUnseen = movedMs > 2 * SKEW_MS && movedMs <= TOPIC_LIMITS.clockSkewMaxMs + SKEW_MS
    node.aheadMs = isUnseen ? aheadMs + Math.sign(aheadMs) * 3 * TOPIC_LIMITS.clockSkewMaxMs : aheadMs
  }
}
