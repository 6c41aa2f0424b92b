/** Draws the faults of a seed. They overlap, and at most one node loses data, so no fault excuses a loss. */

import type { RandomStream } from '../../../../packages/testkit/src/world/index.ts'
import { SLOW_HANDLER } from '../base/calls.ts'
import {
  callerHost,
  type Fault,
  type FaultKind,
  type FaultOf,
  type Faults,
  nodeHost,
  type Plan,
  WORKERS_HOST,
} from '../base/plan.ts'
import { ENABLED, logUniform, several, someOf } from './draws.ts'
import type { BranchName } from './named-branches.ts'

type Setting = Pick<Plan, 'cluster' | 'topics' | 'callers' | 'calls'>

type TimedFault = FaultOf & Pick<Fault, 'atMs' | 'during'>

interface FaultDraw extends Setting {
  readonly random: RandomStream
  readonly node: number
  readonly nodes: readonly number[]
  readonly forMs: number
  readonly durationMs: number
}

/** Ids of calls are lower. */
const FIRST_ID = 1_001
/** Nodes tolerate clocks that differ by 5 s. */
const SKEW_MS_MAX = 2_000
const FLAPS_MAX = 20

function onNode({ node, forMs }: FaultDraw): Faults['slowDisk'] {
  return { node, forMs }
}

function onNodes({ random, node, nodes, forMs }: FaultDraw): Faults['kill'] {
  return { nodes: random.chance(0.7) ? [node] : random.pick([nodes, someOf(random, nodes)]), forMs }
}

/** Cuts a node off from some hosts, in one direction or both. A short loss takes a single message with it. */
function drawLink({ random, node, nodes, callers, forMs }: FaultDraw): Faults['link'] {
  const peers = nodes.filter(other => other !== node).map(nodeHost)
  const clients = [...[...callers.keys()].map(callerHost), WORKERS_HOST]
  const side = random.pick([peers, clients, [...peers, ...clients]].filter(hosts => hosts.length > 0))
  const others = random.chance(0.5) ? side : someOf(random, side)
  const outward = others.map(other => [nodeHost(node), other] as const)
  const inward = outward.map(([from, to]) => [to, from] as const)
  const how = random.pick(['stall', 'lose'] as const)
  return {
    how,
    links: random.pick([outward, inward, [...outward, ...inward]]),
    forMs: how === 'lose' && random.chance(0.5) ? logUniform(random, 5, 300) : forMs,
  }
}

/** The faults that may come several times, with how often each is drawn among the enabled ones. */
const REPEATED: { readonly [K in FaultKind]?: readonly [weight: number, draw: (draw: FaultDraw) => Faults[K]] } = {
  kill: [3, onNodes],
  stop: [2, onNodes],
  suspend: [2, onNodes],
  powerCut: [1, onNodes],
  link: [6, drawLink],
  lossy: [
    6,
    ({ random, durationMs }) => ({
      side: random.pick(['peers', 'callers', 'callers', 'all'] as const),
      rate: random.pick([0.01, 0.03, 0.1]),
      silenceMs: logUniform(random, 1, 2_000),
      forMs: random.between(1_000, Math.min(durationMs, 10_000)),
    }),
  ],
  slowDisk: [1, onNode],
  slowProcessor: [1, onNode],
  fullDisk: [1, onNode],
  skew: [1, draw => ({ ...onNode(draw), skewMs: draw.random.between(-SKEW_MS_MAX, SKEW_MS_MAX) })],
  drain: [1, onNode],
}

/** The faults of which a seed has at most one, since each uses up the tolerance of the cluster. */
function drawGrave(draw: FaultDraw): FaultOf | undefined {
  const { random, cluster, topics, calls, node, nodes, forMs } = draw
  if (!cluster.isGrown && calls.some(({ operation }) => operation.op === 'backup') && random.chance(ENABLED))
    return { kind: 'restore' }
  if (cluster.nodes < 3 || Object.values(topics).some(({ replication = 3 }) => replication < 3)) return undefined
  if (!random.chance(cluster.isGrown ? 2 * ENABLED : ENABLED)) return undefined
  const [a, b] = random.shuffled(nodes)
  // The first node of a grown cluster is the only one whose settings and oldest folder know no other.
  const victim = cluster.isGrown && random.chance(0.7) ? 1 : node
  const older: FaultOf = {
    kind: 'olderFolder',
    node: victim,
    forMs,
    isBeforeGrowth: cluster.isGrown && victim === 1 && random.chance(0.5),
  }
  const broken: FaultOf = { kind: 'brokenLink', nodes: [a!, b!] }
  return random.pick<FaultOf>([
    ...(cluster.isGrown ? [older, older, older] : [older, broken, broken]),
    broken,
    { kind: 'damagedLastWrite', node: victim, forMs },
    { kind: 'lostFolder', node: victim, forMs },
  ])
}

/** For half of the time the workers lose what the nodes send them, in outages that they survive. */
function drawFlapping({ random, nodes, durationMs }: FaultDraw): TimedFault[] {
  const links = nodes.map(node => [nodeHost(node), WORKERS_HOST] as const)
  const periodMs = random.between(500, 1_200)
  const count = Math.min(FLAPS_MAX, Math.floor(durationMs / periodMs))
  return several(count, at => ({
    kind: 'link',
    how: 'lose',
    links,
    forMs: Math.floor(periodMs / 2),
    atMs: (at + 0.5) * periodMs,
  }))
}

/** The workers lose a few messages, or another fault strikes, while calls race with a handler. */
function drawDuringHandlers({ random, nodes, calls }: FaultDraw, drawAny: () => FaultOf): TimedFault[] {
  const races = new Set(calls.flatMap(({ during }) => (during?.pause === SLOW_HANDLER ? during : [])))
  const links = nodes.map(node => [nodeHost(node), WORKERS_HOST] as const)
  const drawLoss = (): FaultOf => ({ kind: 'link', how: 'lose', links, forMs: random.between(100, 400) })
  return Array.from(races, during => ({ ...(random.chance(0.75) ? drawLoss() : drawAny()), atMs: 0, during }))
}

/** Kills a node at each pause, so that every call with several steps is interrupted if the seed makes it. */
function drawInterruptions({ random, durationMs }: FaultDraw, branches: readonly BranchName[]): TimedFault[] {
  const pauses = branches.filter(({ kind }) => kind === 'pause')
  return pauses.flatMap(({ name }) =>
    several(random.between(1, 2), () => ({
      kind: 'branch',
      name,
      skips: 0,
      action: 'interrupt',
      forMs: logUniform(random, 20, 500),
      atMs: random.int(durationMs),
    })),
  )
}

function drawAtBranch({ random }: FaultDraw, { name }: BranchName): FaultOf {
  const actions = ['delay', 'kill', 'peers', 'peers', 'callers', 'callers', 'all'] as const
  const action = random.pick(actions)
  return { kind: 'branch', name, skips: logUniform(random, 1, 4) - 1, action, forMs: logUniform(random, 20, 1_500) }
}

export function drawFaults(
  random: RandomStream,
  setting: Setting,
  durationMs: number,
  branches: readonly BranchName[],
): Fault[] {
  const nodes = several(setting.cluster.nodes, at => at + 1)
  const newDraw = (): FaultDraw => ({
    ...setting,
    random,
    nodes,
    node: random.pick(nodes),
    forMs: logUniform(random, 50, durationMs / 2),
    durationMs,
  })
  // Half of the faults begin together with a call. The rarer its kind is, the more likely a call is chosen.
  const byOp = [
    ...Map.groupBy(
      setting.calls.filter(({ during, after, atMs }) => during === undefined && after === undefined && atMs > 0),
      ({ operation }) => operation.op,
    ).values(),
  ]
  const callTime = (): number => random.pick(random.pick(byOp)).atMs
  const drawTime = (): number =>
    random.chance(0.5) ? callTime() + logUniform(random, 1, 30) - 1 : random.int(durationMs)
  const kinds = someOf(random, Object.entries(REPEATED)).flatMap(([kind, [weight, draw]]) =>
    several(weight, () => (): FaultOf => ({ kind, ...draw(newDraw()) }) as FaultOf),
  )
  const points = branches.filter(({ kind }) => kind !== 'sometimes' && random.chance(ENABLED))
  const hasWorkers = setting.calls.some(({ operation }) => operation.op === 'work')
  const duringHandlers = drawDuringHandlers(newDraw(), () => random.pick(kinds)())
  // Faults at other times seldom let a worker run long enough for all races with its handlers.
  if (duringHandlers.length > 0 && random.chance(ENABLED)) return withIds(duringHandlers)
  const grave = drawGrave(newDraw())
  return withIds([
    ...several(logUniform(random, 1, 6), () => ({ ...random.pick(kinds)(), atMs: drawTime() })),
    ...points.flatMap(point =>
      several(logUniform(random, 1, point.kind === 'pause' ? 2 : 6), () => ({
        ...drawAtBranch(newDraw(), point),
        atMs: drawTime(),
      })),
    ),
    ...(random.chance(0.5) ? drawInterruptions(newDraw(), branches) : []),
    ...(hasWorkers && random.chance(ENABLED) ? drawFlapping(newDraw()) : []),
    ...duringHandlers,
    ...(grave === undefined ? [] : [{ ...grave, atMs: random.int(durationMs / 2) }]),
  ])
}

function withIds(faults: readonly TimedFault[]): Fault[] {
  return faults.toSorted((a, b) => a.atMs - b.atMs).map((fault, at) => ({ ...fault, id: FIRST_ID + at }))
}
