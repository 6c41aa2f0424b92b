/** Draws a whole run from its seed: the cluster, its settings, topics, callers, calls and faults. */
import { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import type { GroupSettings } from '../base/history.ts'
import { type ClusterPlan, type Fault, LETTERS, type Plan, type TopicPlan } from '../base/plan.ts'
import { CALL_KINDS } from './call-kinds.ts'
import { drawCallers, drawCalls, drawOps, type Workload } from './draw-calls.ts'
import { drawFaults } from './draw-faults.ts'
import { TRAITS } from './draw-records.ts'
import { ENABLED, several } from './draws.ts'
import type { BranchName } from './named-branches.ts'

/** Some time limits are this long. */
const LONG_MS = 60_000
const DAY_MS = 86_400_000
const IDLE_DAYS = [0, 0, 0, 0, 8, 400]
const PROGRAMS = ['flows', 'results', 'streams', 'billing', 'jobs', 'sessions']

/** The values that a seed may draw instead of the defaults. */
const SETTINGS: readonly (readonly Readonly<Record<string, unknown>>[])[] = [
  [{ appendTimeoutMs: 200 }, { appendTimeoutMs: 1_000 }],
  [{ readIdleMs: 200 }],
  [{ shutdownMs: 200 }],
  [{ 'storage.tailCacheBytesMax': 0 }, { 'storage.tailCacheBytesMax': 4_096 }],
  [{ 'snapshots.entries': 3, 'snapshots.trailingEntriesMax': 0 }],
  [{ 'snapshots.chunkBytes': '4KiB' }],
  [{ 'limits.readBufferBytesMax': '64KiB' }],
  [{ 'limits.forwardsMax': 8 }],
]

/** Most of an idle cluster's events are heartbeats, so most seeds have fewer than the default. */
const ELECTIONS = [
  { 'raft.heartbeatMs': 150, 'raft.electionTimeoutMinMs': 600 },
  { 'raft.heartbeatMs': 150, 'raft.electionTimeoutMinMs': 1_500 },
  ...several(8, () => ({ 'raft.heartbeatMs': 300, 'raft.electionTimeoutMinMs': 2_400 })),
]

const SLOW_ELECTIONS = { 'raft.heartbeatMs': 750, 'raft.electionTimeoutMinMs': 6_000 }

export function drawPlan(seed: number, branches: readonly BranchName[]): Plan {
  const stream = (name: string): RandomStream => new RandomStream(seed, `plan of ${name}`)
  const random = stream('the seed')
  const workload: Workload = {
    ops: drawOps(random),
    traits: new Set(TRAITS.filter(() => random.chance(ENABLED))),
    durationMs: random.chance(0.1) ? LONG_MS : random.between(5_000, 10_000),
  }
  const cluster = drawCluster(stream('the cluster'), workload)
  const setting = {
    cluster,
    topics: drawTopics(stream('topics'), cluster, workload),
    groups: Object.fromEntries(
      ['g', 'h']
        .slice(0, random.pick([1, 1, 2]))
        .map(name => [name, drawGroup(random, stream(`the letters of ${name}`))]),
    ),
    callers: drawCallers(stream('callers'), workload.ops, cluster.nodes),
  }
  const forced = branches.filter(({ kind }) => kind !== 'reached' && random.chance(0.6))
  const pauses = forced.flatMap(({ name, kind }) => (kind === 'pause' ? name : []))
  const calls = drawCalls(stream('calls'), setting, workload, pauses)
  const faults = drawFaults(stream('faults'), { ...setting, calls }, workload.durationMs, branches)
  const mayRunPrograms =
    cluster.nodes === 3 && cluster.secure && workload.durationMs < LONG_MS && faults.every(sparesPrograms)
  const idWindowMs = random.pick([1_000, 300_000, 300_000])
  const programs = mayRunPrograms && random.chance(0.06) ? [random.pick(PROGRAMS)] : []
  return {
    seed,
    ...setting,
    idWindowMs,
    forced: forced.map(({ name }) => name),
    programs,
    // A program would take the idle time for a stall.
    idleMs: programs.length > 0 ? 0 : stream('the idle time').pick(IDLE_DAYS) * DAY_MS,
    calls,
    faults,
  }
}

/** The checks of the table's programs allow no loss and no error. */
function sparesPrograms({ kind }: Fault): boolean {
  return kind !== 'restore' && kind !== 'fullDisk' && kind !== 'skew'
}

function drawCluster(random: RandomStream, { durationMs }: Workload): ClusterPlan {
  const nodes = random.pick([1, 1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5] as const)
  const drawn = SETTINGS.flatMap(choices => (random.chance(ENABLED) ? random.pick(choices) : []))
  return {
    nodes,
    isGrown: nodes > 1 && random.chance(0.2),
    secure: random.chance(0.5),
    settings: Object.assign(
      { 'storage.segmentBytesMax': '1MiB', 'retention.intervalMs': '1s' },
      durationMs === LONG_MS ? SLOW_ELECTIONS : random.pick(ELECTIONS),
      ...drawn,
    ),
    latencyUs: random.pick([100, 100, 1_000, 5_000]),
    lossRate: random.pick([0, 0, 1e-4, 1e-3]),
    hosts: several(nodes, () => ({
      flushUs: random.pick([200, 500, 5_000, 20_000]),
      eventUs: random.pick([30, 60, 300]),
    })),
  }
}

/** Most seeds have one topic, in which all their calls meet. */
function drawTopics(random: RandomStream, cluster: ClusterPlan, { ops, traits }: Workload): Record<string, TopicPlan> {
  const kinds = new Set(ops.flatMap(op => CALL_KINDS[op].keys ?? []))
  if (kinds.size === 0) kinds.add(random.chance(traits.has('conditions') ? 0.8 : ENABLED))
  const keyed = [...kinds, ...(kinds.size === 1 && random.chance(0.2) ? [random.chance(0.5)] : [])]
  const drawTopic = (keys: boolean): TopicPlan => ({
    partitions: random.between(1, 3),
    ...(cluster.nodes > 1 &&
      !cluster.isGrown &&
      random.chance(0.15) && { replication: random.pick([1, 2, cluster.nodes]) }),
    keys,
    ...(keys && random.chance(0.25) && { keep: 'latest' }),
    ...(random.chance(0.15) && { retentionMs: random.between(1_000, 4_000) }),
    ...(keys && random.chance(ENABLED) && { tombstoneRetentionMs: 1_000 }),
    ...(keys && random.chance(ENABLED) && { eraseWithinMs: 2_000 }),
  })
  return Object.fromEntries(keyed.map((keys, at) => [['a', 'b'][at], drawTopic(keys)]))
}

function drawGroup(random: RandomStream, letters: RandomStream): GroupSettings {
  const order = random.pick(['key', 'key', 'key', 'partition', 'none'] as const)
  return {
    order,
    keyConcurrency: order === 'none' ? random.int(2) : 0,
    attemptsMax: random.pick([2, 1_000]),
    deathsMax: random.pick([2, 1_000, 1_000, 1_000]),
    ...(letters.chance(0.4) && { deadLetters: { topic: LETTERS, drop: letters.chance(0.5) } }),
    passParked: letters.chance(0.2),
  }
}
