/** Elections of hundreds of groups at once, in real nodes. Seeds take turns at four situations. */
import { RandomStream } from '../simulation/base/random-stream.ts'
import { invariant, Violation } from '../simulation/invariants/violation.ts'
import { ElectionCluster, URGENT_GROUP } from './election-cluster.ts'

interface ElectionRun {
  readonly failure: Violation | undefined
  readonly counts: Readonly<Record<string, number>>
}

interface Situation {
  /** The nodes of each group. */
  readonly places: readonly (readonly number[])[]
  readonly run: (cluster: ElectionCluster, random: RandomStream, print: (line: string) => void) => Promise<void>
}

const THREE = [1, 2, 3]
const FAILOVER_MS_MAX = 500
/** Among the roughly 330 groups that lose their leader. */
const SPLIT_VOTES_MAX = 5
/** A time without an election that counts as rest. */
const REST_MS = 5_000
const STORM_MS_MAX = 120_000
/** Each group needs one at least. */
const STORM_ELECTIONS_MAX = 450

const SITUATIONS: readonly Situation[] = [
  { places: groupsOn(THREE, 1_000), run: failover },
  { places: groupsOn(THREE, 200), run: threeCrashes },
  { places: [...groupsOn(THREE, 300), ...groupsOn([1, 3, 4], 300), ...groupsOn([1, 2, 4], 20)], run: stuckVoter },
  { places: groupsOn(THREE, 200), run: urgentGroup },
]

export async function simulateElections(
  seed: number,
  print: (line: string) => void = () => undefined,
): Promise<ElectionRun> {
  const { places, run } = SITUATIONS[seed % SITUATIONS.length]!
  const cluster = new ElectionCluster(seed, places)
  try {
    for (const node of new Set(places.flat())) await cluster.start(node)
    await untilLed(cluster, cluster.groups, 'new groups get leaders', 10_000)
    await cluster.run(1_000)
    await run(cluster, new RandomStream(seed, 'elections'), print)
    return { failure: undefined, counts: { terms: cluster.terms } }
  } catch (error) {
    if (error instanceof Violation) return { failure: error, counts: {} }
    throw error
  }
}

/**
 * With good disks the limit must cost little: 1,000 groups. Only a split vote excuses a late group. It happens when both
 * survivors get their election slots at the same moment, and it costs a second term.
 */
async function failover(cluster: ElectionCluster, random: RandomStream, print: (line: string) => void): Promise<void> {
  const terms = cluster.groups.map(group => cluster.leaderOf(group)!.term)
  await cluster.crash(random.pick(THREE))
  const ms = await cluster.run(FAILOVER_MS_MAX, () => unled(cluster, cluster.groups).length === 0)
  const late = unled(cluster, cluster.groups)
  print(`all but ${late.length} groups are led after ${ms} ms`)
  invariant(late.length <= SPLIT_VOTES_MAX, 'a failover is quick', () => `${late.length} groups have no leader`)
  await untilLed(cluster, late, 'a split vote is resolved', FAILOVER_MS_MAX)
  const unexcused = late.filter(group => cluster.leaderOf(group)!.term <= terms[group]! + 1)
  invariant(unexcused.length === 0, 'a failover is quick', () => `groups ${unexcused} are late without a split vote`)
}

/** Slow disks on a busy machine, whose nodes crash one after the other. */
async function threeCrashes(cluster: ElectionCluster, random: RandomStream, print: (line: string) => void) {
  for (const node of THREE) cluster.syncMs.set(node, 50)
  cluster.messageMs = 0.5
  cluster.leaderNewsMs = 60
  const before = cluster.terms
  for (const node of random.shuffled(THREE)) {
    await cluster.run(random.between(2_000, 5_000))
    await cluster.crash(node)
    await cluster.run(random.between(2_000, 5_000))
    await cluster.start(node)
  }
  let ms = 0
  for (let terms = 0; terms !== cluster.terms; ms += await cluster.run(REST_MS)) {
    invariant(ms < STORM_MS_MAX, 'elections come to rest', () => `they go on after ${ms} ms`)
    ms += await untilLed(cluster, cluster.groups, 'elections come to rest', STORM_MS_MAX - ms)
    terms = cluster.terms
  }
  const elections = cluster.terms - before
  print(`all groups are at rest after ${ms - REST_MS} ms and ${elections} elections`)
  invariant(elections <= STORM_ELECTIONS_MAX, 'few elections are in vain', () => `there were ${elections}`)
}

/** Node 3 grants pre-votes and stores no vote. Without node 1, its groups cannot elect; the last ones can. */
async function stuckVoter(cluster: ElectionCluster, _: RandomStream, print: (line: string) => void): Promise<void> {
  cluster.syncMs.set(3, 3_600_000)
  await cluster.crash(1)
  const able = cluster.groups.slice(-20)
  print(`the others are led after ${await untilLed(cluster, able, 'groups that can elect do not wait', 1_000)} ms`)
}

/** On slow disks the other groups need several seconds. */
async function urgentGroup(cluster: ElectionCluster, _: RandomStream, print: (line: string) => void): Promise<void> {
  for (const node of THREE) cluster.syncMs.set(node, 100)
  await cluster.crash(cluster.leaderOf(URGENT_GROUP)!.leaderNode)
  const ms = await untilLed(cluster, [URGENT_GROUP], 'the catalogue goes first', 10_000)
  const waiting = unled(cluster, cluster.groups).length
  print(`the catalogue is led after ${ms} ms, before ${waiting} other groups`)
  invariant(waiting >= 15, 'the catalogue goes first', () => `only ${waiting} groups come later`)
}

/** @returns the time that it took */
async function untilLed(
  cluster: ElectionCluster,
  groups: readonly number[],
  name: string,
  limitMs: number,
): Promise<number> {
  const ms = await cluster.run(limitMs, () => unled(cluster, groups).length === 0)
  const left = unled(cluster, groups).length
  invariant(left === 0, name, () => `${left} groups have no leader after ${limitMs} ms`)
  return ms
}

function unled(cluster: ElectionCluster, groups: readonly number[]): number[] {
  return groups.filter(group => cluster.leaderOf(group) === undefined)
}

function groupsOn(nodes: readonly number[], count: number): readonly (readonly number[])[] {
  return Array.from({ length: count }, () => nodes)
}
