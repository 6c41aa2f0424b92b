/** Topics as people manage them: create, list, describe, alter, delete. Any node takes these calls. */
import { fromJson } from '@bufbuild/protobuf'
import {
  type AlterTopicResponse,
  type CreateTopicResponse,
  TopicConfigSchema,
  type TopicConfig as WireConfig,
  type Topic as WireTopic,
} from '@millrace/proto'
import {
  checkField,
  checkOptions,
  definedOnly,
  type Fields,
  LIMITS,
  MillraceError,
  otherTopicSettings,
  TOPIC_FIELDS,
  topicConfigJson,
  topicSettings,
  validateTopicName,
  withKnownSettings,
} from '@millrace/record'
import { warnOnce } from '../base/warning.ts'
import type { AnyCall, ClusterDirectory } from './cluster-directory.ts'

/** Configuration of a topic; what is absent takes the broker's default. */
export interface TopicConfig {
  /** Default 3. */
  readonly partitions?: number | undefined
  /** Replicas of each partition. Default min(3, nodes). */
  readonly replication?: number | undefined
  /** Age at which records may be removed, in ms. Default 7 days; 0: never. */
  readonly retentionMs?: number | undefined
  /** Bytes per partition above which the oldest records may be removed; 0: no limit, the default. */
  readonly retentionBytes?: number | undefined
  /** `consumed`: a record is removed when every consumer group has done it, and not before. */
  readonly retention?: 'consumed' | undefined
  /**
   * Keep an index by key, for `latest`, reads of one key and conditions. Default false. Such a topic gets no more partitions,
   * and one that has got more cannot have it: choose 12 where growth is likely.
   */
  readonly keys?: boolean | undefined
  /** With `compact` the two limits do not count. Only `keep` starts compaction. Default `delete`. */
  readonly cleanupPolicy?: 'delete' | 'compact' | 'compact,delete' | undefined
  /** `latest` compacts the topic to the newest record of each key. It needs `keys`, and makes 0 the default of `retentionMs`. */
  readonly keep?: 'all' | 'latest' | undefined
  /** How long a tombstone stays after compaction or erasing has removed the older records of its key. Default 1 day. */
  readonly tombstoneRetentionMs?: number | undefined
  /** Compaction leaves younger records alone. Default 0. */
  readonly compactionLagMs?: number | undefined
  /** The bytes of an erased key leave the files within this time. Default 1 day. */
  readonly eraseWithinMs?: number | undefined
}

export interface PartitionDescription {
  readonly partition: number
  /** Nodes that hold a replica. */
  readonly nodes: readonly number[]
  /** 0: none is known to the node that answers. */
  readonly leaderNode: number
  /** Why no replica can go on; absent while one can. */
  readonly haltReason?: string
  readonly term: number
  /** As the node that answers knows them. */
  readonly logStartOffset: number
  readonly highWatermark: number
}

export interface TopicDescription {
  readonly name: string
  readonly config: TopicConfig
  readonly partitions: readonly PartitionDescription[]
}

export interface CallOptions {
  readonly signal?: AbortSignal | undefined
}

/**
 * Shortest time limit for what makes partitions. It is answered when they have leaders, and the node may itself wait for
 * another one, for 10 s.
 */
const CREATE_TIMEOUT_MS = 12_000

const SIGNAL = ['signal']

export class TopicAdmin {
  readonly #directory: ClusterDirectory

  constructor(directory: ClusterDirectory) {
    this.#directory = directory
  }

  /**
   * Creates the topic if it is not there. One that exists stays as it is, and a warning names the settings that differ:
   * `alter` changes them. Without `retentionMs` or `retention`, records are removed after 7 days.
   *
   * @returns whether it was created; its description
   */
  async ensure(
    name: string,
    config: TopicConfig = {},
    options: CallOptions = {},
  ): Promise<{ readonly created: boolean; readonly topic: TopicDescription }> {
    const ensured = await this.#create(name, config, true, options)
    const warning = otherTopicSettings(name, config, ensured.topic.config)
    if (!ensured.created && warning !== undefined) warnOnce(warning)
    return ensured
  }

  /** @throws TOPIC_EXISTS where the name is taken */
  async create(name: string, config: TopicConfig = {}, options: CallOptions = {}): Promise<TopicDescription> {
    const { topic } = await this.#create(name, config, false, options)
    return topic
  }

  async list(options: CallOptions = {}): Promise<TopicDescription[]> {
    checkOptions('topics.list()', options, SIGNAL)
    const { topics } = await this.#directory.call(({ topics: t }, call) => t.listTopics({}, call), options.signal)
    return topics.map(described)
  }

  /** @throws UNKNOWN_TOPIC */
  async describe(name: string, options: CallOptions = {}): Promise<TopicDescription> {
    checkOptions('topics.describe()', options, SIGNAL)
    const { topic } = await this.#directory.call(
      ({ topics }, call) => topics.describeTopic({ name }, call),
      options.signal,
    )
    return described(present(topic))
  }

  /**
   * Changes what `config` names. There can be more partitions, not fewer, and more of them move keys. A limit of age or
   * size ends `retention: 'consumed'`, and the other way round. `keys` and more partitions exclude each other.
   *
   * @throws UNKNOWN_TOPIC, INVALID_ARGUMENT; UNSUPPORTED while nodes of the cluster are too old
   */
  async alter(name: string, config: TopicConfig, options: CallOptions = {}): Promise<TopicDescription> {
    checkOptions('topics.alter()', options, SIGNAL)
    const request = { name, config: wireConfig(config) }
    const alter: AnyCall<AlterTopicResponse> = ({ topics }, call) =>
      topics.alterTopic(request, { ...call, timeoutMs: Math.max(call.timeoutMs, CREATE_TIMEOUT_MS) })
    const answer = this.#directory.change(alter, options.signal).finally(() => this.#directory.forget(name))
    const { topic } = await withKnownSettings(request, config, answer)
    return described(present(topic))
  }

  /**
   * Deletes the topic and its records. Waits up to a minute for results of its jobs that have not reached their topics.
   *
   * @throws UNKNOWN_TOPIC
   */
  async delete(name: string, options: CallOptions = {}): Promise<void> {
    checkOptions('topics.delete()', options, SIGNAL)
    const remove: AnyCall<unknown> = ({ topics }, call) =>
      topics.deleteTopic(
        { name },
        { ...call, timeoutMs: LIMITS.outboxWaitMs + Math.max(call.timeoutMs, CREATE_TIMEOUT_MS) },
      )
    await this.#directory.callOnce(remove, options.signal)
    this.#directory.forget(name)
  }

  async #create(
    name: string,
    config: TopicConfig,
    ifNotExists: boolean,
    options: CallOptions,
  ): Promise<{ created: boolean; topic: TopicDescription }> {
    validateTopicName(name)
    checkOptions(`topics.${ifNotExists ? 'ensure' : 'create'}()`, options, SIGNAL)
    const request = { name, config: wireConfig(config), ifNotExists }
    const create: AnyCall<CreateTopicResponse> = ({ topics }, call) =>
      topics.createTopic(request, { ...call, timeoutMs: Math.max(call.timeoutMs, CREATE_TIMEOUT_MS) })
    // Asked twice, `create` would find its own topic in the way.
    const answer = ifNotExists
      ? this.#directory.change(create, options.signal)
      : this.#directory.callOnce(create, options.signal)
    const { topic, created } = await withKnownSettings(request, config, answer)
    this.#directory.forget(name)
    return { created, topic: described(present(topic)) }
  }
}

function present(topic: WireTopic | undefined): WireTopic {
  if (topic === undefined) throw new MillraceError('INTERNAL', 'a broker answers a topic call without a topic')
  return topic
}

/** @throws INVALID_ARGUMENT naming the setting. On the wire, 0 is the default of numbers that cannot be 0. */
function wireConfig(config: TopicConfig): WireConfig {
  const fields: Fields = TOPIC_FIELDS
  checkOptions('a topic', config, Object.keys(fields))
  for (const [name, value] of Object.entries(definedOnly(config))) checkField(name, fields[name]!, value)
  return fromJson(TopicConfigSchema, topicConfigJson(config))
}

function described(topic: WireTopic): TopicDescription {
  return {
    name: topic.name,
    config: topicSettings(topic.config ?? {}),
    partitions: topic.partitions.map(partition => ({
      ...(partition.haltReason && { haltReason: partition.haltReason }),
      partition: partition.partition,
      nodes: partition.nodes,
      leaderNode: partition.leaderNode,
      term: Number(partition.term),
      logStartOffset: Number(partition.logStartOffset),
      highWatermark: Number(partition.highWatermark),
    })),
  }
}
