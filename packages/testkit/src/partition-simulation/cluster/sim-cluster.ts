/** Three nodes with a topic, in some runs with a second one, and how they and their clients reach the leaders of partitions. */
import { MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { type CatalogueCommand, CatalogueState, RESULTS_LEVEL } from '@millrace/topics/partitions'
import { SimNetwork } from './sim-network.ts'
import { SimNode } from './sim-node.ts'
import { type Committed, type RaftTiming, SimPartition } from './sim-partition.ts'
import { OTHER_TOPIC, type Peers, TOPIC } from './sim-process.ts'
import type { SimReplica } from './sim-replica.ts'
import { START_MS, type World } from './world.ts'

const NODES = [1, 2, 3]
/** After this time all nodes know a change of the catalogue. */
const CATALOGUE_MS = 10
/** The same for a topic that is replaced, which clients may address before nodes know it. */
const REPLACEMENT_MS = 400

export interface ClusterSettings extends RaftTiming {
  readonly partitions: number
  /** Partition count of the second topic, or 0 for no second topic. */
  readonly otherPartitions: number
  readonly level: number
  /** 0: all records are kept. */
  readonly retentionBytes: number
  /** Clocks differ by up to so much from the start. */
  readonly skewMs: number
  /** Fraction of calls whose response is lost while faults are injected. */
  readonly lostAnswersShare: number
  /** How long a read of a disk takes, at most; 0: no time. */
  readonly diskMs: number
  /** The setting `keys` of the topic at the start. */
  readonly hasKeys: boolean
  /** If set, the group `workers` sends dead letters to the second topic. */
  readonly deadLetters?: { readonly drop: boolean }
  /** Absent: the topic keeps all records. */
  readonly compaction?: {
    readonly tombstoneRetentionMs: number
    readonly keep?: 'latest'
    readonly eraseWithinMs?: number
  }
}

export class SimCluster implements Peers {
  readonly world: World
  readonly nodes: readonly SimNode[]
  /** Those of the first topic that have had a leader. */
  readonly partitions: SimPartition[] = []
  /** The same of the second topic. */
  readonly others: SimPartition[] = []
  /** Called for each entry of the first topic. */
  readonly onCommitted: ((committed: Committed) => void)[] = []
  /** Called after that, and also for entries of the second topic. */
  readonly onAnyCommitted: ((committed: Committed) => void)[] = []
  /** Called for each partition of the first topic, when it has a leader. */
  readonly onPartition: ((partition: SimPartition) => void)[] = []
  /** The feature level that all nodes know. */
  level: number
  /** The latest time of day by which any partition has gone. */
  latestMs = 0
  readonly settings: ClusterSettings
  readonly network: SimNetwork
  /** As it is committed. Nodes follow it. */
  readonly #catalogue = new CatalogueState(undefined, () => undefined)
  #catalogueIndex = 1

  constructor(world: World, settings: ClusterSettings) {
    const { partitions, level, retentionBytes, hasKeys } = settings
    this.world = world
    this.settings = settings
    this.network = new SimNetwork(world, settings.lostAnswersShare)
    this.level = level
    this.nodes = NODES.map(id => new SimNode(world, id, this, world.random.int(settings.skewMs), settings.diskMs))
    for (const node of NODES) this.#found({ type: 'registerNode', node, clientUrl: '', peerAddress: '' })
    this.#found({ type: 'raiseFeatureLevel', level })
    const config = {
      partitions,
      replication: NODES.length,
      retentionMs: 0,
      retentionBytes,
      ...(hasKeys && { keys: true }),
      ...settings.compaction,
    }
    this.#found({ type: 'createTopic', name: TOPIC, config, ifNotExists: false, nodes: NODES })
    if (settings.otherPartitions > 0) this.#found(this.#otherTopicCreation)
  }

  get allPartitions(): readonly SimPartition[] {
    return [...this.partitions, ...this.others]
  }

  /** When the last of the late requests arrives. */
  get lastArrivalMs(): number {
    return this.network.lastArrivalMs
  }

  /** Whether all nodes know that the feature level allows results and flows. */
  get hasResults(): boolean {
    return this.level >= RESULTS_LEVEL
  }

  /** The id that a topic has now; undefined: it was deleted. */
  topicId(topic: string): number | undefined {
    return this.#catalogue.topic(topic)?.info.id
  }

  /** Only before {@link openPartitions}. */
  createGroup(settings: Omit<ConsumerGroupInfo, 'id' | 'topicId' | 'start'>): ConsumerGroupInfo {
    const topicId = this.#topic.id
    this.#found({ type: 'createConsumerGroup', group: { ...settings, topicId, start: [] } })
    return this.#catalogue.consumers.named(topicId, settings.name)!
  }

  /** Starts the partitions that are new in the catalogue. */
  async openPartitions(): Promise<void> {
    await this.#open(TOPIC, this.partitions)
    await this.#open(OTHER_TOPIC, this.others)
  }

  /** Deletes the second topic, and creates another one of its name. */
  async replaceOtherTopic(): Promise<void> {
    this.others.length = 0
    await this.#change({ type: 'deleteTopic', name: OTHER_TOPIC }, REPLACEMENT_MS)
    await this.#change(this.#otherTopicCreation, REPLACEMENT_MS)
    await this.openPartitions()
    this.world.count('replaced topics')
  }

  async addPartitions(count: number): Promise<void> {
    const { id, partitions } = this.#topic
    const changes = { partitions: partitions.length + count }
    await this.#change({ type: 'alterTopic', name: TOPIC, id, changes, nodes: NODES })
    await this.openPartitions()
  }

  /** Turns the setting `keys` on or off. */
  async switchKeys(): Promise<void> {
    const { id, config } = this.#topic
    await this.#change({ type: 'alterTopic', name: TOPIC, id, changes: { keys: config.keys !== true }, nodes: NODES })
  }

  async raiseLevel(level: number): Promise<void> {
    await this.#change({ type: 'raiseFeatureLevel', level })
    this.level = level
  }

  /**
   * A call of a client. It may reach a leader that was deposed and does not know it.
   *
   * @param run what the node does; it may check the answer, which can still get lost
   * @throws MillraceError what `run` throws, or APPEND_TIMEOUT
   */
  call<T>(partition: number, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    return this.callAt(this.partitions[partition]!, run)
  }

  /** The same for a partition of either topic. */
  callAt<T>(partition: SimPartition, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    return this.network.call(() => this.addressed(partition), run)
  }

  /** The same where the request may arrive late. */
  callLate<T>(partition: SimPartition, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    return this.network.callLate(() => this.addressed(partition), run)
  }

  /** A call of a node that may arrive late, twice, or at a leader that was deposed. @throws as {@link call} */
  callUnreliably<T>(topic: string, partition: number, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    const found = (topic === TOPIC ? this.partitions : this.others)[partition]
    if (found === undefined) return this.#refuse(topic)
    return this.network.callUnreliably(() => this.addressed(found), run)
  }

  /** A call of another node. @throws as {@link call} */
  callLeader<T>(partition: number, run: (leader: SimReplica) => Promise<T>): Promise<T> {
    return this.network.call(() => this.partitions[partition]?.leader, run)
  }

  /** A call to the replica on one node. @throws as {@link call} */
  callReplica<T>(group: number, node: number, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    return this.network.call(() => this.allPartitions.find(each => each.group === group)?.replicas.get(node), run)
  }

  /** The replica that a client takes for the leader. */
  addressed({ leader, replicas }: SimPartition): SimReplica {
    for (const replica of replicas.values())
      if (replica !== leader && replica.leading && this.world.random.chance(0.5)) return replica
    return leader
  }

  skewsMs({ id, aheadMs }: Pick<SimNode, 'id' | 'aheadMs'>): readonly number[] {
    const { random, hasFaults } = this.world
    const answering = this.nodes.filter(other => other.id !== id && (!hasFaults || random.chance(0.7)))
    return answering.map(other => other.aheadMs - aheadMs + random.fraction() - 0.5)
  }

  noteTime(timeMs: number): void {
    this.latestMs = Math.max(this.latestMs, timeMs)
  }

  get #topic() {
    return this.#catalogue.topic(TOPIC)!.info
  }

  /** For a partition that is not open. A node that does not know its topic yet says the same as of one that was deleted. */
  async #refuse(topic: string): Promise<never> {
    await this.world.sleep(this.world.random.between(1, 15))
    throw new MillraceError('UNKNOWN_TOPIC', `there is no topic ${topic}`)
  }

  get #otherTopicCreation(): CatalogueCommand {
    const { otherPartitions: partitions, retentionBytes, deadLetters } = this.settings
    const config = {
      partitions,
      replication: NODES.length,
      retentionMs: 0,
      retentionBytes,
      ...(deadLetters && { keys: true }),
    }
    return { type: 'createTopic', name: OTHER_TOPIC, config, ifNotExists: false, nodes: NODES }
  }

  async #open(topic: string, opened: SimPartition[]): Promise<void> {
    const info = this.#catalogue.topic(topic)?.info
    if (info === undefined) return
    for (const { partition: number, group } of info.partitions.slice(opened.length)) {
      const name = { topic, topicId: info.id, number, group }
      const partition = new SimPartition(this.world, name, this.settings, committed => {
        if (topic === TOPIC) for (const listener of this.onCommitted) listener(committed)
        for (const listener of this.onAnyCommitted) listener(committed)
      })
      for (const node of this.nodes) await node.create(partition)
      opened.push(partition)
      if (topic === TOPIC) for (const listener of this.onPartition) listener(partition)
      void partition.elect(this.world.random.pick([...partition.replicas.values()]))
    }
  }

  /** What all nodes know from the start. */
  #found(command: CatalogueCommand): void {
    const at = this.#commitToCatalogue(command)
    for (const { catalogue } of this.nodes) catalogue.apply(command, at)
  }

  /** Resolves when all nodes know it. Changes must be further apart than that takes. */
  async #change(command: CatalogueCommand, withinMs = CATALOGUE_MS): Promise<void> {
    const at = this.#commitToCatalogue(command)
    for (const node of this.nodes)
      this.world.after(this.world.random.int(withinMs), () => {
        node.catalogue.apply(command, at)
        node.process.followCatalogue()
      })
    await this.world.sleep(withinMs)
  }

  #commitToCatalogue(command: CatalogueCommand): { readonly index: number; readonly timestamp: number } {
    const at = { index: ++this.#catalogueIndex, timestamp: START_MS + this.world.nowMs }
    const result = this.#catalogue.apply(command, at)
    if (result.type === 'refused') throw result.error
    this.world.trace?.(`catalogue: ${JSON.stringify(command)}`)
    return at
  }
}
