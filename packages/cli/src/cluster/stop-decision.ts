/**
 * Decides, without I/O, whether a node may stop: each Raft group in which it votes must keep a majority of in-sync
 * replicas.
 *
 * A Raft group of one or two replicas always loses its majority, so it only causes a warning. If no other node keeps
 * running, there is no majority to protect.
 */
import { type FollowerStatus, type ReplicaStatus, StopStage } from '@millrace/proto'
import { nameOf } from './cluster-problems.ts'
import { LAG_IN_FLIGHT, type NodeReport } from './cluster-summary.ts'
import { type Leader, leadersOf } from './member-progress.ts'

export interface StopVerdict {
  readonly mayStop: boolean
  /** Why the node may or may not stop, without the node's name. */
  readonly reason: string
  /** Raft groups that accept no writes while the node is down, because they have fewer than three replicas. */
  readonly pausing: readonly string[]
}

/** Commit index by Raft group. */
export type Commits = ReadonlyMap<bigint, bigint>

/** Reported node state, by node id. */
type Nodes = ReadonlyMap<number, KnownNode>

interface KnownNode {
  readonly isLeaving: boolean
  readonly isDiskStuck: boolean
  readonly replicas: ReadonlyMap<bigint, ReplicaStatus>
}

const VOTERS_MIN = 3

export interface StopQuestion {
  /**
   * Commit indexes of the previous poll. Under load a follower always lags, so it counts as in sync if it has reached
   * these.
   */
  readonly earlier?: Commits | undefined
  /**
   * True if the node is shutting down whatever the verdict; false if the caller only asks whether stopping is safe.
   * Stopping the last serving node is approved only if true.
   */
  readonly isStopping?: boolean
}

export function decideStop(
  node: number,
  reports: readonly NodeReport[],
  { earlier = new Map(), isStopping = false }: StopQuestion = {},
): StopVerdict {
  const own = reports.find(report => report.node === node)
  if (own === undefined || !isRunning(own)) return { mayStop: true, reason: 'it is not running', pausing: [] }
  const others = reports.filter(report => report !== own && isRunning(report))
  if (others.length === 0) return { mayStop: true, reason: 'no other node is running', pausing: [] }
  if (isStopping && others.every(hasAnnounced))
    return { mayStop: true, reason: 'all other nodes stop, too', pausing: [] }
  if (own.status === undefined) return { mayStop: false, reason: 'its status cannot be fetched', pausing: [] }
  const nodes = nodesOf(reports)
  const leaders = leadersIn(reports)
  const obstacles: string[] = []
  const pausing: string[] = []
  for (const replica of own.status.replicas) {
    const leader = leaders.get(replica.group)
    const voters = leader === undefined ? [] : votersOf(leader, nodes, earlier)
    const staying = voters.filter(voter => voter.node !== node)
    if (leader === undefined) obstacles.push(`${nameOf(replica)} has no leader`)
    else if (staying.length === voters.length) continue
    else if (voters.length < VOTERS_MIN) pausing.push(nameOf(replica))
    else if (staying.filter(({ problem }) => problem === undefined).length <= voters.length / 2) {
      const reasons = staying.flatMap(({ node, problem }) => (problem === undefined ? [] : [`node ${node} ${problem}`]))
      obstacles.push(`${nameOf(replica)} would lose its majority (${reasons.join(', ') || 'its members change'})`)
    }
  }
  const [first, ...more] = obstacles
  if (first === undefined) return { mayStop: true, reason: 'the others have a majority without it', pausing }
  return { mayStop: false, reason: more.length === 0 ? first : `${first}, and ${more.length} more`, pausing }
}

export function isRunning({ status, isConnected }: NodeReport): boolean {
  return status !== undefined || isConnected === true
}

function hasAnnounced({ status }: NodeReport): boolean {
  return status?.stopStage === StopStage.WAITING || status?.stopStage === StopStage.LEAVING
}

export function commitsOf(reports: readonly NodeReport[]): Commits {
  return new Map([...leadersIn(reports)].map(([group, { status }]) => [group, status.commit]))
}

function nodesOf(reports: readonly NodeReport[]): Nodes {
  return new Map(
    reports.flatMap(({ node, status }) => {
      if (status === undefined) return []
      const replicas = new Map(status.replicas.map(replica => [replica.group, replica]))
      const isDiskStuck = status.problems.some(({ code }) => code === 'DISK_STUCK')
      return [[node, { isLeaving: status.stopStage === StopStage.LEAVING, isDiskStuck, replicas }] as const]
    }),
  )
}

function leadersIn(reports: readonly NodeReport[]): ReadonlyMap<bigint, Leader> {
  return leadersOf(reports.flatMap(({ status }) => status ?? []))
}

interface Voter {
  readonly node: number
  /** Why the voter does not count towards a majority. Undefined if it is in sync. */
  readonly problem: string | undefined
}

function votersOf(leader: Leader, nodes: Nodes, earlier: Commits): readonly Voter[] {
  const followers = leader.status.followers.filter(({ learner }) => !learner)
  return [
    { node: leader.node, problem: nodeProblem(leader.node, nodes) },
    ...followers.map(follower => ({
      node: follower.node,
      problem: nodeProblem(follower.node, nodes) ?? followerProblem(follower, leader.status, nodes, earlier),
    })),
  ]
}

function nodeProblem(node: number, nodes: Nodes): string | undefined {
  const known = nodes.get(node)
  if (known === undefined) return 'does not answer'
  if (known.isDiskStuck) return 'has a disk that hangs'
  return known.isLeaving ? 'is about to stop' : undefined
}

/**
 * Explains why a follower is not in sync. Checks its own status too, because a leader is slow to notice that a follower
 * has restarted or lost its data.
 */
function followerProblem(
  { node, replica, recentlyActive, state, lag, match }: FollowerStatus,
  { group, term }: ReplicaStatus,
  nodes: Nodes,
  earlier: Commits,
): string | undefined {
  const own = nodes.get(node)?.replicas.get(group)
  if (own?.replica !== replica) return 'does not have its replica yet'
  if (!recentlyActive || own.term !== term || own.leaderNode === 0) return 'is out of contact'
  const isLevel = lag <= LAG_IN_FLIGHT || match >= (earlier.get(group) ?? Number.POSITIVE_INFINITY)
  return isLevel && state !== 'snapshot' ? undefined : 'is catching up'
}
