/**
 * Keeps the partition replicas of this node as the catalogue wants them: opens and removes them, changes the members of their
 * Raft groups, rebuilds unfit ones, and balances leaderships.
 */

import type { ReplicaPlace } from '@millrace/raft-node'
import { FIRST_FEATURE_LEVEL } from '@millrace/record'
import {
  type Contradiction,
  describeContradiction,
  PARTITION_PARTS,
  type PartitionPart,
} from '../base/contradiction.ts'
import { CATALOGUE_GROUP } from '../catalogue/catalogue-machine.ts'
import { RECOVERY_LEVEL } from '../catalogue/feature-levels.ts'
import { desiredMembersByGroup, type ReplicaPlan, WantedReplicas } from '../catalogue/wanted-replicas.ts'
import type { HostedPartition } from '../features/build-partition.ts'
import type { BalancedGroup } from '../replicas/leader-balancer.ts'
import { LeaderBalancer } from '../replicas/leader-balancer.ts'
import { finalMembers, LeftReplicas } from '../replicas/left-replicas.ts'
import { MemberReconciler } from '../replicas/member-reconciler.ts'
import { NodeDepartures } from '../replicas/node-departures.ts'
import type { NoticedGroups } from '../replicas/noticed-groups.ts'
import { PeerConditions } from '../replicas/peer-conditions.ts'
import type { ReplicaFactory } from '../replicas/replica-opener.ts'
import { type RebuildServices, ReplicaRebuilder } from '../replicas/replica-rebuilder.ts'
import type { FailedReplica } from '../replicas/replica-set.ts'
import { onUnfit, ReplicaSet } from '../replicas/replica-set.ts'
import type { CataloguePosition } from './catalogue-position.ts'
import { type LocalCatalogue, markUnfit } from './open-catalogue.ts'
import type { TopicsOptions } from './topics-options.ts'

interface UpkeepParts {
  readonly catalogue: LocalCatalogue
  readonly position: CataloguePosition
  readonly noticed: NoticedGroups
  readonly factory: ReplicaFactory<HostedPartition>
}

export class ReplicaUpkeep {
  readonly replicas: ReplicaSet<HostedPartition>
  /** Number of entries since startup that were inconsistent with a partition's state, by kind of state. */
  readonly contradictions: Map<PartitionPart, number> = new Map(PARTITION_PARTS.map(part => [part, 0]))
  readonly #options: TopicsOptions
  readonly #catalogue: LocalCatalogue
  readonly #position: CataloguePosition
  readonly #balancer: LeaderBalancer
  readonly #reconciler: MemberReconciler
  readonly #leftReplicas: LeftReplicas
  readonly #rebuilder: ReplicaRebuilder | undefined
  #wanted: WantedReplicas | undefined

  constructor(options: TopicsOptions, { catalogue, position, noticed, factory }: UpkeepParts) {
    const { clock, groupMembers, rebuilds, log } = options
    this.#options = options
    this.#catalogue = catalogue
    this.#position = position
    this.#balancer = this.#createBalancer()
    this.replicas = new ReplicaSet(
      {
        ...options,
        onContradiction: (plan, contradiction) => this.#contradicted(plan, contradiction),
        whenCatalogueCurrent: done => position.whenCurrent(done),
        isNewGroup: group => position.isNewGroup(group),
        remedyFor: plan => this.#rebuilder?.remedyFor(plan),
        markUnfit: (group, cause) => markUnfit(options, catalogue.machine, group, cause),
      },
      clock,
      noticed,
      factory,
    )
    this.#leftReplicas = new LeftReplicas(clock, this.replicas, groupMembers, log)
    this.#reconciler = this.#createReconciler()
    this.#rebuilder = rebuilds && this.#createRebuilder(rebuilds)
  }

  start(): void {
    this.#balancer.start()
    this.#reconciler.start()
    this.#leftReplicas.start()
    this.#rebuilder?.start()
    const { handle, machine } = this.#catalogue
    onUnfit(handle, cause => void markUnfit(this.#options, machine, CATALOGUE_GROUP, cause))
  }

  /** Ends all changes of replicas. The replicas keep running. */
  async stop(): Promise<void> {
    this.#balancer.stop()
    this.#reconciler.stop()
    this.#leftReplicas.stop()
    await this.#rebuilder?.stop()
  }

  catalogueChanged(): void {
    const { nodeId, folder } = this.#options
    const { state } = this.#catalogue.machine
    this.#reconciler.desiredMembers = desiredMembersByGroup(state)
    this.#wanted = new WantedReplicas(state, nodeId, folder, this.#position.hasCaughtUp)
    if (this.#position.isAsNewAsFolder) this.replicas.reconcile(this.#wanted)
  }

  holdLeadership(group: number): void {
    const replica = this.replicas.get(group)
    if (replica?.handle.leading) this.#balancer.hold(group, replica.core.term)
  }

  failed(): readonly (FailedReplica & { readonly reason: string })[] {
    return Array.from(this.replicas.failed(), ({ plan, error }) => {
      const remedy = this.#rebuilder?.remedyFor(plan)
      return { plan, error, reason: remedy === undefined ? error.message : `${error.message}; ${remedy}` }
    })
  }

  get #featureLevel(): number {
    return this.#catalogue.machine.state.counters.featureLevel
  }

  #createBalancer(): LeaderBalancer {
    const { node, nodeId, clock, timing, logStore, peerCondition, isCutOff } = this.#options
    const peers = new PeerConditions(clock, peerCondition)
    const isDrained = (id: number): boolean => this.#catalogue.machine.state.isDrained(id)
    const conditions = {
      mayLead: () => logStore.acceptsAppends && !isCutOff() && !isDrained(nodeId),
      canTakeOver: (id: number) => peers.mayLead(id) && !isDrained(id),
      featureLevel: () => this.#featureLevel,
    }
    return new LeaderBalancer(node, clock, () => this.#balancedGroups(), conditions, timing)
  }

  /** The catalogue has no preferred leader: its leadership only moves away from a node that is drained or cut off. */
  *#balancedGroups(): Iterable<BalancedGroup> {
    const handle = this.#catalogue.handle
    if (this.#catalogue.machine.state.isDrained(this.#options.nodeId) || this.#options.isCutOff()) {
      const { places } = handle.status().configuration
      yield { plan: { group: CATALOGUE_GROUP, places }, replica: { leading: handle.leading, handle } }
    }
    for (const { plan, replica } of this.replicas.open()) {
      // The plan of a replica that is moving away still has the old placement.
      const places = this.#reconciler.desiredMembers.get(plan.group)?.replicas ?? plan.places
      yield { plan: { group: plan.group, places }, replica: replica.core }
    }
  }

  #createReconciler(): MemberReconciler {
    const { clock, groupMembers, log } = this.#options
    const departures = new NodeDepartures({
      clock,
      groups: () =>
        [...this.#catalogue.machine.state.topics()].flatMap(({ info }) => info.partitions.map(({ group }) => group)),
      groupMembers: async () => {
        const members = new Map(await groupMembers())
        for (const { plan, replica } of this.replicas.open()) {
          const final = replica.handle.leading ? finalMembers(replica.handle.status()) : undefined
          if (final !== undefined) members.set(plan.group, final)
        }
        return members
      },
    })
    // Nodes of the first release never report their members as final.
    const needsCatalogue = (place: ReplicaPlace): boolean =>
      this.#featureLevel > FIRST_FEATURE_LEVEL &&
      this.#catalogue.machine.state.members.get(place.node)?.removed === true &&
      departures.mayHavePartitions(place)
    return new MemberReconciler(clock, this.#catalogue.handle, this.replicas, needsCatalogue, log)
  }

  #createRebuilder(services: RebuildServices): ReplicaRebuilder {
    const { clock, logStore, groupMembers, log, node } = this.#options
    return new ReplicaRebuilder({
      ...services,
      clock,
      logStore,
      groupMembers,
      log,
      replicas: this.replicas,
      isAllowed: () => this.#featureLevel >= RECOVERY_LEVEL,
      wanted: () => (this.#wanted?.isCurrent === true && this.#wanted.nextGroup > 0 ? this.#wanted : undefined),
      statusOf: group => node.group(group)?.status(),
      hasLostRange: group => {
        const { machine, handle } = this.replicas.get(group) ?? {}
        return machine?.losses.ranges.some(({ last }) => last > handle!.log.base.index) === true
      },
      lastPurge: group => Number(this.replicas.get(group)?.machine.erasures.purge.index ?? 0),
    })
  }

  #contradicted({ topic, partition, group }: ReplicaPlan, contradiction: Contradiction): void {
    const { part } = contradiction
    this.contradictions.set(part, this.contradictions.get(part)! + 1)
    const message = `${topic}/${partition}: ${describeContradiction(contradiction)}`
    this.#options.log({ level: 'error', group, message })
  }
}
