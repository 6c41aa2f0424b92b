/** Three nodes with one topic, and the network over which they and their clients call the leaders of its partitions. */
import { MillraceError } from '@millrace/record'
import type { ConsumerGroupInfo } from '@millrace/topics/consumers'
import { type CatalogueCommand, CatalogueState } from '@millrace/topics/partitions'
import { Violation } from '../../simulation/invariants/violation.ts'
import { SimNode } from './sim-node.ts'
import { type Committed, SimPartition } from './sim-partition.ts'
import { type Peers, TOPIC } from './sim-process.ts'
import type { SimReplica } from './sim-replica.ts'
import { START_MS, type World } from './world.ts'

const NODES = [1, 2, 3]
/** After this time all nodes know a change of the catalogue. */
const CATALOGUE_MS = 10
const CALL_TIMEOUT_MS = 700
/** No call here deserves one of them. */
const UNEXPECTED = new Set(['INTERNAL', 'INVALID_ARGUMENT', 'CORRUPT_BATCH', 'UNSUPPORTED', 'PARTITION_HALTED'])

export interface ClusterSettings {
  readonly partitions: number
  readonly level: number
  /** 0: all records are kept. */
  readonly retentionBytes: number
  /** Clocks differ by up to so much from the start. */
  readonly skewMs: number
  /** Of the calls while there are faults. */
  readonly lostAnswersShare: number
  /** From a proposal to its commit, at most. */
  readonly commitMs: number
  /** How long a read of a disk takes, at most; 0: no time. */
  readonly diskMs: number
  /** The setting `keys` of the topic at the start. */
  readonly hasKeys: boolean
}

export class SimCluster implements Peers {
  readonly world: World
  readonly nodes: readonly SimNode[]
  /** Those that have had a leader. */
  readonly partitions: SimPartition[] = []
  /** Called for each entry of each partition. */
  readonly onCommitted: ((committed: Committed) => void)[] = []
  /** Called for each partition, when it has a leader. */
  readonly onPartition: ((partition: SimPartition) => void)[] = []
  /** The feature level that all nodes know. */
  level: number
  /** The latest time of day by which any partition has gone. */
  latestMs = 0
  readonly #settings: ClusterSettings
  /** As it is committed. Nodes follow it. */
  readonly #catalogue = new CatalogueState(undefined, () => undefined)
  #catalogueIndex = 1

  constructor(world: World, settings: ClusterSettings) {
    const { partitions, level, retentionBytes, hasKeys } = settings
    this.world = world
    this.#settings = settings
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
    }
    this.#found({ type: 'createTopic', name: TOPIC, config, ifNotExists: false, nodes: NODES })
  }

  /** Only before {@link openPartitions}. */
  createGroup(settings: Omit<ConsumerGroupInfo, 'id' | 'topicId' | 'start'>): ConsumerGroupInfo {
    const topicId = this.#topic.id
    this.#found({ type: 'createConsumerGroup', group: { ...settings, topicId, start: [] } })
    return this.#catalogue.consumers.named(topicId, settings.name)!
  }

  /** Starts the partitions that are new in the catalogue. */
  async openPartitions(): Promise<void> {
    for (const { partition: number, group } of this.#topic.partitions.slice(this.partitions.length)) {
      const partition = new SimPartition(this.world, number, group, this.#settings.commitMs, committed => {
        for (const listener of this.onCommitted) listener(committed)
      })
      for (const node of this.nodes) await node.create(partition)
      this.partitions.push(partition)
      for (const listener of this.onPartition) listener(partition)
      void partition.elect(this.world.random.pick([...partition.replicas.values()]))
    }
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
    return this.#call(() => this.addressed(this.partitions[partition]!), run)
  }

  /** A call of another node. @throws as {@link call} */
  callLeader<T>(partition: number, run: (leader: SimReplica) => Promise<T>): Promise<T> {
    return this.#call(() => this.partitions[partition]?.leader, run)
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

  #call<T>(target: () => SimReplica | undefined, run: (replica: SimReplica) => Promise<T>): Promise<T> {
    const { world } = this
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    let isAnswered = false
    world.after(CALL_TIMEOUT_MS, () => isAnswered || reject(new MillraceError('APPEND_TIMEOUT', 'no answer')))
    world.after(world.random.between(1, 15), () => {
      const replica = target()
      if (replica === undefined) return
      const answer = (tell: () => void): void => {
        if (!replica.process.isUp || (world.hasFaults && world.random.chance(this.#settings.lostAnswersShare))) return
        isAnswered = true
        world.after(world.random.between(1, 15), tell)
      }
      run(replica).then(
        value => answer(() => resolve(value)),
        (error: unknown) => {
          if (!(error instanceof MillraceError)) world.fail(error)
          else if (UNEXPECTED.has(error.code))
            world.fail(new Violation('a valid call is not refused for good', `${error.code}: ${error.message}`))
          else answer(() => reject(error))
        },
      )
    })
    return promise
  }

  /** What all nodes know from the start. */
  #found(command: CatalogueCommand): void {
    const at = this.#commitToCatalogue(command)
    for (const { catalogue } of this.nodes) catalogue.apply(command, at)
  }

  /** Resolves when all nodes know it. Changes must be further apart than that takes. */
  async #change(command: CatalogueCommand): Promise<void> {
    const at = this.#commitToCatalogue(command)
    for (const node of this.nodes)
      this.world.after(this.world.random.int(CATALOGUE_MS), () => {
        node.catalogue.apply(command, at)
        node.process.followCatalogue()
      })
    await this.world.sleep(CATALOGUE_MS)
  }

  #commitToCatalogue(command: CatalogueCommand): { readonly index: number; readonly timestamp: number } {
    const at = { index: ++this.#catalogueIndex, timestamp: START_MS + this.world.nowMs }
    const result = this.#catalogue.apply(command, at)
    if (result.type === 'refused') throw result.error
    this.world.trace?.(`catalogue: ${JSON.stringify(command)}`)
    return at
  }
}

/** For callers that try again later, or not at all. Other errors are thrown. */
export function ignoreRefusal(error: unknown): undefined {
  if (error instanceof MillraceError) return undefined
  throw error
}
