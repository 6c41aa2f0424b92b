/**
 * One run of an operator who creates, changes and deletes topics, adds nodes, drains and balances them, and upgrades them
 * one by one, while nodes are down and see the catalogue late. Then everything must get the replicas that it should have.
 */
import {
  balancePlan,
  type CatalogueCommand,
  type CatalogueState,
  CHANGE_LEVEL,
  desiredMembersByGroup,
  FeatureLevels,
  movedGroups,
  type ReplicaPlan,
} from '@millrace/topics/changes'
import { RandomStream } from '../simulation/base/random-stream.ts'
import { invariant, type Violation, violationOf } from '../simulation/invariants/violation.ts'
import { SimGroup } from './sim-group.ts'
import { type Committed, SimNode } from './sim-node.ts'

const ROUNDS = 400
const SETTLED_WITHIN = 500
const NODES_MAX = 6
const TOPICS = ['a', 'b', 'c', 'd'] as const
const CONFIG = { retentionMs: 0, retentionBytes: 0 } as const

export interface ChangeRun {
  readonly seed: number
  readonly failure: Violation | undefined
  /** Committed commands of the catalogue. */
  readonly commands: number
  readonly groups: number
}

export function simulateChanges(seed: number): ChangeRun {
  const run = new Run(seed)
  const failure = violationOf(() => run.runToEnd())
  return { seed, failure, commands: run.commands, groups: run.groups }
}

class Run {
  readonly #random: RandomStream
  readonly #log: Committed[] = []
  readonly #nodes: SimNode[] = []
  readonly #groups = new Map<number, SimGroup>()
  /** Replicas that ever were on a disk. */
  readonly #created = new Set<string>()
  /** The groups of every topic, and whether the topic is there. */
  readonly #topics = new Map<number, { groups: readonly number[]; isDeleted: boolean }>()
  /** Software that the catalogue's leader has heard of since it leads. */
  readonly #heard = new Map<number, number>()
  #leader: SimNode

  constructor(seed: number) {
    this.#random = new RandomStream(seed, 'changes')
    const newest = CHANGE_LEVEL
    for (let id = 1; id <= 3; id++) this.#nodes.push(new SimNode(id, this.#random.between(1, newest), ''))
    this.#leader = this.#nodes[0]!
    for (const { id } of this.#nodes) this.#commit({ type: 'registerNode', ...addressOf(id) }, 1)
  }

  get commands(): number {
    return this.#log.length
  }

  get groups(): number {
    return this.#groups.size
  }

  runToEnd(): void {
    for (let round = 0; round < ROUNDS; round++) {
      this.#disturb()
      this.#operate()
      this.#round()
    }
    for (const node of this.#nodes) {
      node.isUp = true
      node.software = CHANGE_LEVEL
    }
    for (const { id } of this.#nodes) this.#commit({ type: 'drainNode', node: id, undo: true }, CHANGE_LEVEL)
    for (let round = 0; this.#problem() !== undefined; round++) {
      invariant(round < SETTLED_WITHIN, 'everything gets the replicas that it should have', () => this.#problem() ?? '')
      this.#round()
    }
  }

  /** Everything that happens without an operator. */
  #round(): void {
    this.#lead()
    for (const node of this.#nodes) {
      if (!node.isUp) continue
      node.follow(this.#log, this.#random.int(4))
      node.reconcile(this.#groups, plan => this.#create(node, plan))
    }
    for (const group of this.#groups.values()) {
      group.work(this.#random)
      if (this.#random.chance(0.3)) group.append(this.#random)
      const leader = this.#nodes.find(({ id }) => id === group.leaderNode)
      const desired = leader && desiredMembersByGroup(leader.state).get(group.id)
      if (desired !== undefined) group.reconcile(desired, this.#random)
    }
  }

  /** The catalogue's leader hears of nodes, and raises the feature level when it may. */
  #lead(): void {
    if (!this.#leader.isUp || this.#random.chance(0.02)) {
      this.#leader = this.#random.pick(this.#nodes.filter(({ isUp }) => isUp))
      this.#heard.clear()
    }
    for (const { id, isUp, software } of this.#nodes)
      if (isUp && this.#random.chance(0.3)) this.#heard.set(id, software)
    this.#heard.set(this.#leader.id, this.#leader.software)
    this.#leader.follow(this.#log, Number.POSITIVE_INFINITY)
    // Earlier software does not know of the highest level.
    if (this.#leader.software === CHANGE_LEVEL) this.#levels().watch()
  }

  #levels(): FeatureLevels {
    const { state } = this.#leader
    return new FeatureLevels({
      clock: { setTimer: () => ({ cancel: () => undefined }) },
      levelOf: node => {
        const known = this.#heard.get(node)
        return known === undefined ? undefined : { known, holds: false }
      },
      nodes: () => state.memberNodes(),
      currentLevel: () => state.counters.featureLevel,
      isEmpty: () => false,
      leads: () => true,
      propose: async level => this.#commit({ type: 'raiseFeatureLevel', level }, 1),
      log: () => undefined,
    })
  }

  #disturb(): void {
    if (!this.#random.chance(0.1)) return
    const node = this.#random.pick(this.#nodes)
    if (!node.isUp) {
      node.isUp = true
      // A restart may be an upgrade.
      node.software = this.#random.between(node.software, CHANGE_LEVEL)
    } else if (this.#nodes.filter(({ isUp }) => isUp).length > 2) node.isUp = false
  }

  #operate(): void {
    if (!this.#random.chance(0.2)) return
    const { state } = this.#leader
    const name = this.#random.pick(TOPICS)
    const topic = state.topic(name)?.info
    const node = this.#random.pick(this.#nodes).id
    const replication = this.#random.between(1, Math.min(4, state.memberNodes().length))
    if (topic === undefined) {
      const config = { ...CONFIG, partitions: this.#random.between(1, 3), replication }
      const nodes = state.nodesFor(replication)
      this.#commit({ type: 'createTopic', name, config, ifNotExists: false, nodes }, 1)
    } else if (this.#random.chance(0.15)) this.#commit({ type: 'deleteTopic', name }, 1)
    else if (this.#nodes.length < NODES_MAX && this.#random.chance(0.1)) this.#join()
    else if (this.#random.chance(0.1)) this.#replace(node)
    else this.#change(this.#random.int(5), topic.partitions.length, { name, id: topic.id }, replication, node)
  }

  /** What the first release does not know. */
  #change(
    which: number,
    partitions: number,
    topic: { readonly name: string; readonly id: number },
    replication: number,
    node: number,
  ): void {
    const { state } = this.#leader
    if (this.#leader.software < CHANGE_LEVEL) return
    if (state.counters.featureLevel < CHANGE_LEVEL) return
    const nodes = state.nodesFor(replication)
    const moved = (): CatalogueCommand => {
      const topics = Array.from(state.topics(), ({ info }) => info)
      return { type: 'moveReplicas', groups: movedGroups(topics, balancePlan(topics, state.nodesFor(1))) }
    }
    const commands: readonly (() => CatalogueCommand)[] = [
      () => ({ type: 'alterTopic', ...topic, changes: { replication }, nodes }),
      () => ({ type: 'alterTopic', ...topic, changes: { partitions: partitions + this.#random.int(3) }, nodes }),
      () => ({ type: 'drainNode', node, undo: false }),
      () => ({ type: 'drainNode', node, undo: true }),
      moved,
    ]
    this.#commit(commands[which]!(), CHANGE_LEVEL)
  }

  #join(): void {
    const node = this.#nodes.length + 1
    this.#nodes.push(this.#admit(node, false))
  }

  /** The node loses its disk, where the others have everything, and begins again. */
  #replace(node: number): void {
    const old = this.#nodes[node - 1]!
    const groups = [...desiredMembersByGroup(this.#leader.state).keys()].filter(id => id > 0)
    const isSafe = groups.every(id => this.#groups.get(id)?.survives(node) === true)
    if (!isSafe || old === this.#leader || !old.isUp) return
    for (const group of this.#groups.values()) group.lose(node)
    this.#nodes[node - 1] = this.#admit(node, true)
  }

  #admit(node: number, replace: boolean): SimNode {
    const { members, counters } = this.#leader.state
    const founded = { replicas: [1, 2, 3].map(id => ({ replica: id, node: id })), nextReplica: 4 }
    const folder = `folder-${this.#log.length}`
    this.#commit({ type: 'admitNode', node, replace, catalogue: members.catalogue ?? founded }, 1)
    this.#commit({ type: 'claimNode', folder, ...addressOf(node) }, 1)
    // Software of the present level is the least that can read the catalogue, and nobody goes back to an earlier one.
    const least = Math.max(counters.featureLevel, this.#nodes[node - 1]?.software ?? 0)
    return new SimNode(node, this.#random.between(least, CHANGE_LEVEL), folder)
  }

  #commit(command: CatalogueCommand, level: number): void {
    this.#log.push({ command, level })
    this.#leader.follow(this.#log, Number.POSITIVE_INFINITY)
    this.#checkTopics(this.#leader.state)
  }

  #create(node: SimNode, { group: id, replica, founding }: ReplicaPlan): SimGroup {
    const name = `${id}/${replica}`
    invariant(
      !this.#created.has(name),
      'a replica is created once',
      () => `replica ${replica} of group ${id} on node ${node.id}`,
    )
    this.#created.add(name)
    let group = this.#groups.get(id)
    if (group === undefined) {
      group = new SimGroup(id, other => this.#nodes[other - 1]?.isUp === true)
      this.#groups.set(id, group)
    }
    if (founding !== undefined) group.begin(founding)
    return group
  }

  /** A topic keeps its partitions, and every group belongs to one partition. */
  #checkTopics(state: CatalogueState): void {
    const there = new Set<number>()
    for (const { info } of state.topics()) {
      const { id, name, config, partitions } = info
      const groups = partitions.map(({ group }) => group)
      const before = this.#topics.get(id)?.groups ?? []
      const isWhole =
        partitions.length === config.partitions &&
        partitions.every(({ partition }, at) => partition === at) &&
        before.every((group, at) => groups[at] === group)
      invariant(isWhole, 'a topic has each partition once, and keeps it', () => `${name}: ${groups}, before ${before}`)
      this.#topics.set(id, { groups, isDeleted: false })
      there.add(id)
    }
    const all = [...this.#topics.values()].flatMap(({ groups }) => groups)
    invariant(new Set(all).size === all.length, 'a group belongs to one partition', () => `${all}`)
    const deleted = [...state.deleted()].flatMap(({ groups }) => groups)
    for (const [id, topic] of this.#topics) {
      topic.isDeleted = !there.has(id)
      const removed = topic.groups.filter(group =>
        deleted.some(({ first, count }) => group >= first && group < first + count),
      )
      const expected = topic.isDeleted ? topic.groups : []
      invariant(
        removed.length === expected.length,
        'deleting a topic removes its groups and no others',
        () => `of topic ${id} with ${topic.groups} it removes ${removed}`,
      )
    }
  }

  /** What is still to be done; undefined: nothing. */
  #problem(): string | undefined {
    const { state } = this.#leader
    if (state.counters.featureLevel < CHANGE_LEVEL) return `the feature level is ${state.counters.featureLevel}`
    for (const [id, { replicas }] of desiredMembersByGroup(state)) {
      const group = this.#groups.get(id)
      if (id === 0) continue
      const [has, wants] = [group?.nodes ?? [], replicas.map(({ node }) => node)].map(nodes =>
        nodes.toSorted().join(' '),
      )
      if (has !== wants || group?.members.length !== replicas.length)
        return `group ${id} is on nodes ${has}, and should be on ${wants}`
    }
    return undefined
  }
}

function addressOf(node: number): { readonly node: number; readonly clientUrl: string; readonly peerAddress: string } {
  return { node, clientUrl: `http://node-${node}`, peerAddress: `node-${node}:7080` }
}
