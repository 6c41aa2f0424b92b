/**
 * The nodes of the cluster, for operators who change them. Every change is a command for the catalogue, proposed on its
 * leader. The leader of each Raft group then changes the members of its group (member-reconciler.ts).
 */
import type { GroupHandle } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import type { NodeLevel } from '../base/cluster-level.ts'
import type { PartitionInfo } from '../base/topic-config.ts'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import { type DesiredMembers, replicaOn } from '../placement/desired-members.ts'
import type { AvoidedNodes } from '../placement/replica-load.ts'
import { balancePlan, movedGroups, type ReplicaMove } from './balance-plan.ts'
import type { CatalogueCommand, NodeChanges, NodeInfo, UnfitPlace } from './catalogue-command.ts'
import type { CatalogueMachine } from './catalogue-machine.ts'
import { CATALOGUE_GROUP } from './catalogue-machine.ts'
import { type CatalogueProposals, changesNodes } from './catalogue-proposals.ts'
import type { FeatureLevels } from './feature-levels.ts'
import { isFolderOf } from './wanted-replicas.ts'

/** A node that joins the cluster, possibly again with a new data folder. */
export interface JoiningNode extends NodeInfo {
  /** Random id of the node's data folder, the same in every attempt to join. */
  readonly folder: string
  /** The id that the folder had until it was found to be an older copy. Admits it, if that is the node's folder. */
  readonly replacedFolder?: string | undefined
}

/** The id that the catalogue has for a node's replica, or 0. It may be used only if this call has assigned it. */
export interface RenewedReplica {
  readonly replica: number
  readonly isNew: boolean
}

export interface MemberNode {
  readonly node: number
  /** Whether a new data folder may join as this node. */
  readonly admits: boolean
  /** Whether the node is admitted but has never joined. It has no address, and the cluster does not miss it. */
  readonly awaited: boolean
  /** Whether the node's removal has begun. */
  readonly removed: boolean
  /** Whether the node is removed, and is either disconnected or has no partitions left. Its peers then ignore it. */
  readonly departed: boolean
  /** Whether the node is drained for maintenance: it gets no leaderships and no new replicas. */
  readonly drained: boolean
  readonly rack?: string
}

export interface MemberGroup {
  readonly group: number
  /** The topic name; '' for the catalogue. */
  readonly topic: string
  readonly partition: number
  /** The desired replicas, the preferred leader first. */
  readonly replicas: PartitionInfo['replicas']
}

/** Methods that change something work on the catalogue's leader; on other nodes they throw NOT_LEADER or NO_LEADER. */
export interface ClusterMembers {
  /**
   * Lets one new data folder join, either in place of the lost folder of an existing node (`replace`) or as a new node.
   * Does nothing when that is already allowed.
   *
   * @throws MillraceError INVALID_ARGUMENT, also while the node is being removed
   */
  admit(node: number, replace: boolean): Promise<void>
  /**
   * Joins the cluster.
   *
   * @returns the id of the node's replica of the catalogue, always the same for one folder
   * @throws MillraceError INVALID_ARGUMENT when the node was not admitted, or another folder has joined in its place
   */
  claim(joining: JoiningNode): Promise<{ readonly catalogueReplica: number }>
  /**
   * Gives the node a new replica id in place of this one.
   *
   * @throws MillraceError INVALID_ARGUMENT if the node has another folder; UNSUPPORTED
   */
  renew(unfit: UnfitPlace): Promise<RenewedReplica>
  /**
   * Removes the node and moves its replicas to others. Does nothing once its removal has begun.
   *
   * @throws MillraceError INVALID_ARGUMENT when there are too few other nodes
   */
  remove(node: number): Promise<void>
  /**
   * Drains a node for maintenance: it gets no leaderships and no new replicas, and its replicas move to other nodes
   * where possible. `undo` ends the drain.
   *
   * @throws MillraceError INVALID_ARGUMENT if a partition could accept no appends without the node, or no other node
   * may lead; UNSUPPORTED
   */
  drain(node: number, undo: boolean): Promise<void>
  /**
   * Changes the node's rack or addresses. The addresses then override those in configuration files.
   *
   * @throws MillraceError INVALID_ARGUMENT, UNSUPPORTED
   */
  update(node: number, changes: NodeChanges): Promise<void>
  /**
   * Spreads the replicas evenly over the nodes. Nodes that are down or full get none.
   *
   * @returns the planned moves
   * @throws MillraceError UNSUPPORTED
   */
  balance(dryRun: boolean): Promise<readonly ReplicaMove[]>
  /** The feature level that each node supports, as far as this node has heard from it. */
  featureLevels(): readonly NodeLevel[]
  /**
   * Raises the cluster's feature level to the highest that all nodes support, even if a node's configuration pins it.
   *
   * @throws MillraceError CHANGE_IN_PROGRESS naming the nodes that do not support the highest level
   */
  raiseFeatureLevel(): Promise<void>
  /** The nodes according to the local catalogue replica. */
  nodes(): readonly MemberNode[]
  groups(): readonly MemberGroup[]
}

/** A rebalance of more Raft groups is split into several commands. */
const GROUPS_PER_COMMAND = 1_000

/**
 * @param findAvoided asks the nodes whether they run and can store; never rejects
 * @param stillServes whether a removed node runs and may still have partitions
 */
export function clusterMembers(
  machine: CatalogueMachine,
  handle: GroupHandle,
  proposals: CatalogueProposals,
  levels: FeatureLevels,
  findAvoided: () => Promise<AvoidedNodes>,
  stillServes: (node: number) => boolean,
): ClusterMembers {
  const avoidedNodes = (): Promise<AvoidedNodes> => {
    proposals.mustLead()
    return findAvoided()
  }
  const isRemoved = (node: number): boolean => machine.state.members.get(node)?.removed === true
  const balance = async (dryRun: boolean, avoided: AvoidedNodes): Promise<readonly ReplicaMove[]> => {
    const { state } = machine
    const topics = Array.from(state.topics(), ({ info }) => info)
    const moves = balancePlan(topics, state.nodesFor(1), node => state.rackOf(node), avoided)
    if (dryRun) return moves
    const groups = movedGroups(topics, moves)
    // Propose all commands in one tick: a change that landed between two of them would be undone by the later one.
    const proposed: Promise<unknown>[] = []
    for (let at = 0; at < groups.length; at += GROUPS_PER_COMMAND)
      proposed.push(proposals.propose({ type: 'moveReplicas', groups: groups.slice(at, at + GROUPS_PER_COMMAND) }))
    await Promise.all(proposed)
    return moves
  }
  const drain = async (node: number, undo: boolean, avoided: AvoidedNodes): Promise<void> => {
    if (!undo) assertSuccessor(machine.state, handle, node)
    await proposals.propose({ type: 'drainNode', node, undo, avoided })
  }
  return {
    async admit(node, replace) {
      proposals.mustLead()
      checkNode(node)
      if (isRemoved(node) && replicaOn(membersOf(handle), node) !== 0) throw stillBeingRemoved(node)
      await proposals.propose({ type: 'admitNode', node, replace, catalogue: membersOf(handle) })
    },
    async claim({ replacedFolder, ...joining }) {
      proposals.mustLead()
      const { node, folder } = joining
      checkNode(node)
      if (!/^[\x21-\x7e]{1,64}$/.test(folder)) throw invalid('a folder id has 1 to 64 printable characters')
      const claim = () => proposals.propose({ type: 'claimNode', ...joining })
      const replace = async (): ReturnType<typeof claim> => {
        if (!isFolderOf(machine.state, node, replacedFolder!)) return await claim()
        // A node that was put back during maintenance stays drained.
        const drain = machine.state.isDrained(node) ? ({ type: 'drainNode', node, undo: false } as const) : undefined
        const admit = proposals.propose({ type: 'admitNode', node, replace: true, catalogue: membersOf(handle) })
        return (await Promise.all([admit, claim(), drain && proposals.propose(drain)]))[1]
      }
      const result = await (replacedFolder === undefined ? claim() : proposals.after(changesNodes, replace))
      if (result.type !== 'claimed') throw new MillraceError('INTERNAL', `a claim was answered with ${result.type}`)
      return { catalogueReplica: result.catalogueReplica }
    },
    async renew(unfit) {
      proposals.mustLead()
      const members = unfit.group === CATALOGUE_GROUP && { catalogue: membersOf(handle) }
      const result = await proposals.propose({ type: 'renewReplica', ...unfit, ...members })
      if (result.type !== 'renewed') throw new MillraceError('INTERNAL', `a renewal was answered with ${result.type}`)
      return { replica: result.replica, isNew: result.isNew }
    },
    async remove(node) {
      const avoided = await avoidedNodes()
      // Repeating a removal succeeds, unless that would hide a later admission of the node.
      if (isRemoved(node) && machine.state.members.get(node)?.admits !== true) return
      await proposals.propose({ type: 'removeNode', node, catalogue: membersOf(handle), avoided })
    },
    async drain(node, undo) {
      const avoided = await avoidedNodes()
      await proposals.after(changesNodes, () => drain(node, undo, avoided))
    },
    async update(node, changes) {
      proposals.mustLead()
      if (Object.keys(changes).length === 0) throw invalid(`node ${node}: nothing was named that is to be changed`)
      await proposals.propose({ type: 'updateNode', node, changes })
    },
    async balance(dryRun) {
      const avoided = await avoidedNodes()
      return proposals.after(changesPlacement, () => balance(dryRun, avoided))
    },
    featureLevels: () => levels.nodes(),
    async raiseFeatureLevel() {
      proposals.mustLead()
      await levels.raise()
    },
    nodes() {
      const { state } = machine
      const known = new Set([...state.nodes(), ...state.members.list()].map(({ node }) => node))
      return [...known]
        .sort((a, b) => a - b)
        .map(node => {
          const { admits = false, removed = false, drained = false } = state.members.get(node) ?? {}
          const rack = state.rackOf(node)
          const departed = removed && !stillServes(node)
          const awaited = admits && state.node(node) === undefined
          return { node, admits, awaited, removed, departed, drained, ...(rack !== undefined && { rack }) }
        })
    },
    groups: () => memberGroups(machine),
  }
}

/** Whether a command changes where the replicas of existing partitions are, or may be. */
function changesPlacement(command: CatalogueCommand): boolean {
  if (command.type === 'alterTopic') return command.changes.replication !== undefined
  return command.type === 'moveReplicas' || changesNodes(command)
}

function memberGroups({ state }: CatalogueMachine): readonly MemberGroup[] {
  const groups: MemberGroup[] = []
  const desired = state.members.catalogue
  if (desired !== undefined)
    groups.push({ group: CATALOGUE_GROUP, topic: '', partition: 0, replicas: desired.replicas })
  for (const { info } of state.topics()) {
    for (const { group, partition, replicas } of info.partitions) {
      groups.push({ group, topic: info.name, partition, replicas })
    }
  }
  return groups
}

/** The current members of group 0, and the first unused replica id. */
function membersOf(handle: GroupHandle): DesiredMembers {
  const { voters, votersOutgoing, learners, places, lastReplica = 0 } = handle.status().configuration
  const members = new Set([...voters, ...learners])
  const replicas = places.flatMap(({ replica, node }) => (members.has(replica) ? [{ replica, node }] : []))
  const used = [lastReplica, ...members, ...votersOutgoing, ...places.map(({ replica }) => replica)]
  return { replicas, nextReplica: Math.max(...used) + 1 }
}

/** @throws MillraceError INVALID_ARGUMENT unless another node may lead the catalogue, now or once it is promoted */
function assertSuccessor(state: CatalogueMachine['state'], handle: GroupHandle, node: number): void {
  const { voters, places } = handle.status().configuration
  const others = state.memberNodes().filter(other => other !== node && !state.isDrained(other))
  const refusal = `node ${node} cannot be drained: no other node could lead`
  if (others.length === 0) throw invalid(`${refusal}. Add a node, or undo another drain`)
  if (voters.length < TOPIC_LIMITS.catalogueVotersMax) return
  if (!places.some(place => others.includes(place.node) && voters.includes(place.replica)))
    throw invalid(`${refusal} the catalogue, since the rest are learners. Undo another drain, or remove a drained node`)
}

/** The catalogue has only the desired replicas, so it cannot tell which partitions still depend on the node. */
function stillBeingRemoved(node: number): MillraceError {
  const remedy = `Keep it running until millrace cluster remove-node ${node} succeeds, or add a node with another number`
  return invalid(`node ${node} is still being removed, and a partition may need its data folder. ${remedy}`)
}

function checkNode(node: number): void {
  if (!Number.isInteger(node) || node < 1 || node > 65_535) throw invalid(`node ${node}: a number from 1 to 65535`)
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
