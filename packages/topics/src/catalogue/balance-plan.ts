/**
 * Plans the fewest replica moves that give every node about the same number of replicas and preferred leaders. Pure.
 */
import type { TopicInfo } from '../base/topic-config.ts'
import { type AvoidedNodes, NONE_AVOIDED, rankOf } from '../placement/replica-load.ts'
import type { MovedGroup } from './catalogue-command.ts'

/** A replica that moves from one node to another. */
export interface ReplicaMove {
  readonly topic: string
  readonly partition: number
  readonly group: number
  readonly from: number
  readonly to: number
}

interface Placed {
  readonly topic: string
  readonly partition: number
  readonly group: number
  /** The nodes of the partition's replicas, the preferred leader first. */
  readonly nodes: number[]
}

interface Load {
  readonly node: number
  readonly partitions: Set<Placed>
  readonly isAvoided: boolean
  leaders: number
}

type RackOf = (node: number) => string | undefined

/**
 * @param nodes the nodes eligible for replicas
 * @param rackOf no move puts two replicas of a partition into one rack, and replicas that share a rack are separated
 * @param avoided these nodes get no replicas, but may lose some
 */
export function balancePlan(
  topics: Iterable<TopicInfo>,
  nodes: readonly number[],
  rackOf: RackOf = () => undefined,
  avoided: AvoidedNodes = NONE_AVOIDED,
): readonly ReplicaMove[] {
  const loads = new Map<number, Load>()
  for (const node of nodes)
    loads.set(node, { node, partitions: new Set(), isAvoided: rankOf(node, avoided) > 0, leaders: 0 })
  for (const { name, partitions } of topics) {
    for (const { partition, group, replicas } of partitions) {
      const placed = { topic: name, partition, group, nodes: replicas.map(({ node }) => node) }
      for (const node of placed.nodes) loads.get(node)?.partitions.add(placed)
      const first = loads.get(placed.nodes[0] ?? 0)
      if (first !== undefined) first.leaders++
    }
  }
  const emptiestFirst = (): readonly Load[] =>
    [...loads.values()].sort((a, b) => a.partitions.size - b.partitions.size || a.node - b.node)
  const moves: ReplicaMove[] = []
  for (const placed of new Set([...loads.values()].flatMap(load => [...load.partitions]))) {
    const isFree = ({ node, isAvoided }: Load): boolean =>
      !isAvoided && !placed.nodes.includes(node) && !isRackTaken(placed.nodes, node, rackOf)
    for (const [at, from] of placed.nodes.entries()) {
      if (!loads.has(from) || !isRackTaken(placed.nodes.slice(0, at), from, rackOf)) continue
      const to = emptiestFirst().find(isFree)
      if (to !== undefined) moves.push(moved(placed, loads.get(from)!, to))
    }
  }
  for (;;) {
    const move = nextMove(emptiestFirst(), rackOf)
    if (move === undefined) return moves
    moves.push(move)
  }
}

/** Whether one of `nodes` is in the same rack as `node`. */
function isRackTaken(nodes: readonly number[], node: number, rackOf: RackOf): boolean {
  const rack = rackOf(node)
  return rack !== undefined && nodes.some(other => rackOf(other) === rack)
}

function moved(placed: Placed, from: Load, to: Load): ReplicaMove {
  const at = placed.nodes.indexOf(from.node)
  placed.nodes[at] = to.node
  from.partitions.delete(placed)
  to.partitions.add(placed)
  if (at === 0) {
    from.leaders--
    to.leaders++
  }
  const { topic, partition, group } = placed
  return { topic, partition, group, from: from.node, to: to.node }
}

/** Moves a replica from the most loaded node to the least loaded node that can accept one. */
function nextMove(sorted: readonly Load[], rackOf: RackOf): ReplicaMove | undefined {
  for (const from of sorted.toReversed()) {
    for (const to of sorted) {
      if (from.partitions.size - to.partitions.size <= 1) break
      const placed = to.isAvoided ? undefined : choose(from, to, rackOf)
      if (placed !== undefined) return moved(placed, from, to)
    }
  }
  return undefined
}

function choose(from: Load, to: Load, rackOf: RackOf): Placed | undefined {
  let other: Placed | undefined
  for (const placed of from.partitions) {
    const others = placed.nodes.filter(node => node !== from.node)
    if (others.includes(to.node) || isRackTaken(others, to.node, rackOf)) continue
    if ((placed.nodes[0] === from.node) === from.leaders > to.leaders) return placed
    other ??= placed
  }
  return other
}

/** The nodes of each affected Raft group after the moves. */
export function movedGroups(topics: Iterable<TopicInfo>, moves: readonly ReplicaMove[]): readonly MovedGroup[] {
  const wanted = new Map<number, number[]>()
  const moving = new Set(moves.map(({ group }) => group))
  for (const { partitions } of topics)
    for (const { group, replicas } of partitions)
      if (moving.has(group))
        wanted.set(
          group,
          replicas.map(({ node }) => node),
        )
  for (const { group, from, to } of moves) {
    const nodes = wanted.get(group)!
    nodes[nodes.indexOf(from)] = to
  }
  return [...wanted].map(([group, nodes]) => ({ group, nodes }))
}
