/**
 * One run of a topic on three nodes, with the product's partitions, consumer groups, schedules, keys, results and retention over a Raft that
 * is reduced to its results. Faults occur for a while. Then every client must finish, and all replicas must be equal.
 *
 * A run changes limits of the product and globals of its thread, so nothing else may run there meanwhile.
 */
import { FEATURE_LEVEL, watchInvariants } from '@millrace/record'
import { inMacrotasks } from '../simulation/base/macrotasks.ts'
import { invariant, Violation } from '../simulation/invariants/violation.ts'
import type { CounterOperation } from './checks/counter-history.ts'
import { FAULTS } from './cluster/faults.ts'
import { SimCluster } from './cluster/sim-cluster.ts'
import { World } from './cluster/world.ts'
import type { Plan } from './focus-plan.ts'
import { drawPlan, FOCUSES, type Focus } from './plan.ts'
import type { Workload } from './workloads/workload.ts'

/** For how long clients may go on after the last fault: a member that is gone keeps its records for 45 s. */
const SETTLE_MS = 150_000
const POLL_MS = 500
/** Between two checkpoints in the cluster, at most. */
const CHECKPOINT_MS = 2_500

export interface PartitionRun {
  readonly failure: Violation | undefined
  /** How much has happened, by what it is. */
  readonly counts: Readonly<Record<string, number>>
  /** Equal for two runs of a seed. */
  readonly fingerprint: string
  /** Calls of clients that have to be linearizable, which the caller checks. Empty after a failure. */
  readonly history: readonly CounterOperation[]
}

/**
 * @param focus absent: seeds take turns. A seed runs alike whether its focus was given or not
 * @param print gets a line for each event
 */
export async function simulatePartitions(
  seed: number,
  focus: Focus = FOCUSES[seed % FOCUSES.length]!,
  print?: (line: string) => void,
): Promise<PartitionRun> {
  const world = new World(seed, print)
  const plan = drawPlan(focus, world.random)
  world.trace?.(`${focus}: ${JSON.stringify(plan)}`)
  const fail = (error: unknown): void => world.fail(error)
  const restores = [
    ...plan.limits.map(([limits, values]) => replace(limits, values)),
    watchInvariants(({ invariant, stack = '' }) => fail(new Violation(invariant, stack))),
    replace(Math, { random: () => world.random.fraction() }),
  ]
  // Product and clients run in microtasks for which nobody waits.
  process.on('uncaughtException', fail).on('unhandledRejection', fail)
  let history: PartitionRun['history'] | undefined
  try {
    void run(world, plan).then(calls => {
      history = calls
    })
    await inMacrotasks(() => history === undefined && world.runNext(Number.POSITIVE_INFINITY)).catch(fail)
    await new Promise(resolve => setImmediate(resolve))
  } finally {
    process.off('uncaughtException', fail).off('unhandledRejection', fail)
    // In reverse, because a plan may replace one limit twice.
    for (const restore of restores.toReversed()) restore()
  }
  const fingerprint = `${world.nowMs} ${world.random.next()}`
  return { failure: world.failure, counts: world.counts, fingerprint, history: history ?? [] }
}

async function run(world: World, plan: Plan): Promise<PartitionRun['history']> {
  const { random } = world
  const cluster = new SimCluster(world, plan)
  const workloads = plan.workloads(cluster)
  await cluster.openPartitions()
  world.repeat(plan.faultPauseMs, () => world.hasFaults && injectFault(cluster, plan))
  world.repeat(CHECKPOINT_MS, () => {
    const partition = random.pick(cluster.allPartitions)
    if (world.hasFaults) void random.pick([...partition.replicas.values()]).checkpoint()
    if (world.hasFaults && random.chance(0.3)) partition.checkReplicas()
  })
  await changeCatalogue(cluster, plan)
  await world.sleep(plan.faultsEndMs - world.nowMs)
  world.trace?.('faults are over')
  world.hasFaults = false
  for (const node of cluster.nodes) node.aheadMs = 0
  await finish(world, workloads)
  for (const partition of cluster.allPartitions) {
    for (const replica of partition.replicas.values()) if (replica.isFollower) replica.catchUp()
    partition.checkReplicas()
    const isReadable = cluster.hasResults || partition.state.results.entries().length === 0
    invariant(isReadable, 'nothing is stored above the feature level', () => partition.name)
    for (const replica of partition.replicas.values()) await replica.checkpoint()
  }
  return workloads.flatMap(workload => workload.history?.() ?? [])
}

function injectFault(cluster: SimCluster, { faults }: Plan): void {
  const { world, allPartitions } = cluster
  const [name, partition] = [world.random.pick(faults), world.random.pick(allPartitions)]
  world.trace?.(`${name}: ${partition.name}`)
  FAULTS[name](cluster, partition)
}

/** Adds partitions, turns `keys` on and off, replaces a topic, and in some runs ends an upgrade. */
async function changeCatalogue(cluster: SimCluster, plan: Plan): Promise<void> {
  const { growths, keySwitches, replacesTopic, level, faultsEndMs } = plan
  const { world } = cluster
  const changes = growths.map(count => () => cluster.addPartitions(count))
  for (let i = 0; i < keySwitches; i++) changes.push(() => cluster.switchKeys())
  if (replacesTopic) changes.push(() => cluster.replaceOtherTopic())
  if (level < FEATURE_LEVEL && world.random.chance(0.5)) changes.push(() => cluster.raiseLevel(FEATURE_LEVEL))
  for (const change of world.random.shuffled(changes)) {
    await world.sleep(1 + world.random.int(faultsEndMs / 2 / changes.length))
    await change()
  }
}

async function finish(world: World, workloads: readonly Workload[]): Promise<void> {
  const limitMs = world.nowMs + SETTLE_MS
  for (const workload of workloads) {
    for (let left = workload.unfinished(); left !== undefined; left = workload.unfinished()) {
      invariant(world.nowMs < limitMs, 'every client finishes once faults are over', () => left)
      await world.sleep(POLL_MS)
    }
  }
}

/** @returns puts back what was there */
function replace(owner: object, values: object): () => void {
  const before = Object.fromEntries(Object.keys(values).map(name => [name, Reflect.get(owner, name)]))
  Object.assign(owner, values)
  return () => void Object.assign(owner, before)
}
