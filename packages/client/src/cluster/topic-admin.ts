/** Topic administration: create, list, describe, alter, delete. Any node accepts these calls. */
import { fromJson } from '@bufbuild/protobuf'
import {
  type AlterTopicResponse,
  type CreateTopicResponse,
  TopicConfigSchema,
  type TopicConfig as WireConfig,
  type Topic as WireTopic,
} from '@millrace/proto'
import {
  assertSameSettings,
  checkField,
  checkOptions,
  definedOnly,
  type Fields,
  hasUnknownOffsets,
  LIMITS,
  MillraceError,
  namedTopicTexts,
  TOPIC_FIELDS,
  topicConfigJson,
  topicSettings,
  topicTexts,
  validateTopicName,
  withKnownSettings,
} from '@millrace/record'
import { warn } from '../base/warning.ts'
import type { AnyCall } from './any-call.ts'
import type { ClusterDirectory } from './cluster-directory.ts'

/** Configuration of a topic. Settings omitted at creation get the broker's defaults. */
export interface TopicConfig {
  /** Number of partitions. Default 3. */
  readonly partitions?: number | undefined
  /** Replicas of each partition. Default min(3, nodes). */
  readonly replication?: number | undefined
  /** Age at which records may be removed, even unhandled ones. Default 0, which means no age limit. */
  readonly retentionMs?: number | undefined
  /** Size per partition above which the oldest records may be removed. Default 0, which means no size limit. */
  readonly retentionBytes?: number | undefined
  /** With `consumed`, a record is removed only after every consumer group has finished it. */
  readonly retention?: 'consumed' | undefined
  /**
   * Maintains a key index, which `latest`, single-key reads and conditions need. Default false. An indexed topic cannot
   * gain partitions, and a topic that has gained partitions cannot be indexed, so choose 12 partitions if you expect
   * growth.
   */
  readonly keys?: boolean | undefined
  /**
   * The cleanup policy `compact` only disables `retentionMs` and `retentionBytes`. Unlike in Kafka, compaction has its
   * own setting, `keep: 'latest'`. Default `delete`.
   */
  readonly cleanupPolicy?: 'delete' | 'compact' | 'compact,delete' | undefined
  /** `latest` compacts the topic to the newest record of each key. It requires `keys`. Default `all`. */
  readonly keep?: 'all' | 'latest' | undefined
  /** How long a tombstone stays after compaction or erasing has removed the older records of its key. Default 1 day. */
  readonly tombstoneRetentionMs?: number | undefined
  /** Minimum age at which a record may be compacted. Default 0. */
  readonly compactionLagMs?: number | undefined
  /** The bytes of an erased key are purged from all files within this time. Default 1 day. */
  readonly eraseWithinMs?: number | undefined
}

/** A partition's replicas, leader and range of offsets. */
export interface PartitionDescription {
  /** The partition's number, from 0. */
  readonly partition: number
  /** Nodes that hold a replica. */
  readonly nodes: readonly number[]
  /** Node id of the leader, or 0 if the responding node knows of no leader. */
  readonly leaderNode: number
  /** Why all replicas have halted. Absent while any replica can make progress. */
  readonly haltReason?: string
  /** The Raft term, which rises with each election. */
  readonly term: number
  /** First readable offset. Like `highWatermark`, it is the responding node's view, and NaN if no replica responds. */
  readonly logStartOffset: number
  /** The offset after the last committed record. */
  readonly highWatermark: number
}

/** A topic with its settings and partitions. */
export interface TopicDescription {
  readonly name: string
  readonly config: TopicConfig
  readonly partitions: readonly PartitionDescription[]
}

/** Options of a call that can be cancelled. */
export interface CallOptions {
  /** Cancels the call, which then rejects with CANCELLED. */
  readonly signal?: AbortSignal | undefined
}

/**
 * Minimum timeout of calls that create partitions. The response waits for their leaders, and the node may itself wait
 * 10 s for another node.
 */
const CREATE_TIMEOUT_MS = 12_000

const SIGNAL = ['signal']

/** Manages topics. It is available as `client.topics`. */
export class TopicAdmin {
  readonly #directory: ClusterDirectory

  constructor(directory: ClusterDirectory) {
    this.#directory = directory
  }

  /**
   * Creates the topic unless it exists. In an existing topic, the settings in `config` take effect. A setting that an
   * operator has altered keeps its value while the program names the same one as before.
   * Waits up to `connectTimeoutMs` for a node to respond.
   *
   * @returns whether the topic was created, and its description
   * @throws SETTINGS_DIFFER for another number of partitions, and for a change that would remove records
   */
  async ensure(
    name: string,
    config: TopicConfig = {},
    options: CallOptions = {},
  ): Promise<{ readonly created: boolean; readonly topic: TopicDescription }> {
    return await this.#create(name, config, true, options)
  }

  /**
   * Creates a topic.
   * @throws TOPIC_EXISTS if the name is taken
   */
  async create(name: string, config: TopicConfig = {}, options: CallOptions = {}): Promise<TopicDescription> {
    const { topic } = await this.#create(name, config, false, options)
    return topic
  }

  /** Lists the topics with their configuration and partitions. */
  async list(options: CallOptions = {}): Promise<TopicDescription[]> {
    checkOptions('topics.list()', options, SIGNAL)
    const { topics } = await this.#directory.call(({ topics: t }, call) => t.listTopics({}, call), options.signal)
    return topics.map(described)
  }

  /**
   * Returns a topic's configuration and partitions. They may be outdated if no up-to-date node responds in a second.
   * @throws UNKNOWN_TOPIC
   */
  async describe(name: string, options: CallOptions = {}): Promise<TopicDescription> {
    checkOptions('topics.describe()', options, SIGNAL)
    const { topic } = await this.#directory.describeTopic(name, options.signal)
    return described(present(topic))
  }

  /**
   * Changes the settings given in `config`. The partition count can only grow, which remaps keys to partitions. An age
   * or size limit replaces `retention: 'consumed'`, and vice versa. A topic with added partitions can never get `keys`,
   * which erasing needs, so the call warns about that.
   *
   * @throws UNKNOWN_TOPIC, INVALID_ARGUMENT; UNSUPPORTED until the cluster is upgraded
   */
  async alter(name: string, config: TopicConfig, options: CallOptions = {}): Promise<TopicDescription> {
    checkOptions('topics.alter()', options, SIGNAL)
    const request = { name, config: wireConfig(config) }
    const alter: AnyCall<AlterTopicResponse> = ({ topics }, call) =>
      topics.alterTopic(request, { ...call, timeoutMs: Math.max(call.timeoutMs, CREATE_TIMEOUT_MS) })
    const answer = this.#directory.change(alter, options.signal).finally(() => this.#directory.forget(name))
    const { topic, warnings } = await withKnownSettings(request, config, answer)
    for (const warning of warnings) warn(warning)
    return described(present(topic))
  }

  /**
   * Deletes the topic and its records. First waits up to a minute for its jobs' results to reach their target topics.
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
    // `create` is not idempotent: a retry would fail with TOPIC_EXISTS.
    const answer = ifNotExists
      ? this.#directory.ensure(create, options.signal)
      : this.#directory.callOnce(create, options.signal)
    const { topic: message, created, isCompared } = await withKnownSettings(request, config, answer)
    this.#directory.forget(name)
    const topic = described(present(message))
    if (!created && !isCompared)
      assertSameSettings({ topic: name, wanted: namedTopicTexts(config), current: topicTexts(topic.config) })
    return { created, topic }
  }
}

function present(topic: WireTopic | undefined): WireTopic {
  if (topic === undefined) throw new MillraceError('INTERNAL', 'the broker returned no topic')
  return topic
}

/**
 * Validates and encodes a topic configuration. On the wire, 0 selects the default for settings that cannot be 0.
 * @throws INVALID_ARGUMENT naming the setting
 */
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
      logStartOffset: hasUnknownOffsets(partition) ? Number.NaN : Number(partition.logStartOffset),
      highWatermark: hasUnknownOffsets(partition) ? Number.NaN : Number(partition.highWatermark),
    })),
  }
}
