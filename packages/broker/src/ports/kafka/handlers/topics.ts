/** Kafka's topic admin requests, implemented with the ordinary TopicService calls. */
import { create } from '@bufbuild/protobuf'
import { type APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission, TopicConfigSchema, TopicService } from '@millrace/proto'
import { LIMITS, MillraceError, topicSettings } from '@millrace/record'
import { changeRefusal, namedSettings, resolveConfig, type TopicConfig, type TopicInfo } from '@millrace/topics'
import { knownTopic } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { type ErrorAnswer, errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import type { SettingChanges } from '../settings/known-settings.ts'
import { changesAtLevel, changesOf, describedSettings } from '../settings/topic-settings.ts'
import { ManagedTopics } from './managed-topics.ts'
import { mapRequestItems, onceForEach } from './request-items.ts'
import { topicUuid, topicWithUuid } from './topic-ids.ts'

const calls = TopicService.method
const DONE = { errorCode: KafkaError.NONE, errorMessage: null } as const
/** The partition count or replication factor that selects the cluster's default. */
const DEFAULT = -1
/** The DeleteRecords offset that means the high watermark. */
const END = -1
/** Topics or partitions of one request that are changed concurrently. */
const CONCURRENT_CHANGES = 32
const PLACED_BY_HAND = new KafkaRefusal(KafkaError.INVALID_REPLICA_ASSIGNMENT, 'Millrace places replicas itself')

type NewTopic = MessageOf<typeof APIS.createTopics.request>['topics'][number]

export const createTopics: HandlerOf<typeof APIS.createTopics> = async (call, { topics, validateOnly }) => {
  const { context } = call.node
  const managed = new ManagedTopics(
    call,
    topics.map(({ name }) => name),
  )
  const createOne = async (asked: NewTopic) => {
    const { name } = asked
    try {
      // As in Kafka, report an existing topic before validating its settings: applications create their topics at every
      // start.
      if ((await managed.find(name)) !== undefined) throw exists(name)
      const { config, resolved } = checkedConfig(call, asked)
      if (validateOnly) return { name, ...DONE, ...described(resolved) }
      const { topic, created } = await context.call(calls.createTopic, { name, config }, { access: call.access })
      if (!created) throw exists(name)
      return { name, ...DONE, topicId: topicUuid(context, topic!.id), ...described(topicSettings(topic!.config!)) }
    } catch (error) {
      return { name, ...createError(error), configs: [] }
    }
  }
  return { topics: await mapRequestItems(call, topics, CONCURRENT_CHANGES, createOne) }
}

function exists(name: string): KafkaRefusal {
  return new KafkaRefusal(KafkaError.TOPIC_ALREADY_EXISTS, `topic ${name} exists already`)
}

/** @returns the config to send to the catalogue, and that config with defaults resolved */
function checkedConfig(
  { node }: KafkaCall,
  { name, numPartitions, replicationFactor, assignments, configs }: NewTopic,
) {
  if (assignments.length > 0) throw PLACED_BY_HAND
  const counts = {
    partitions: countOf(numPartitions, KafkaError.INVALID_PARTITIONS, 'partitions'),
    replication: countOf(replicationFactor, KafkaError.INVALID_REPLICATION_FACTOR, 'replicas'),
  }
  const nodes = memberCount(node.context)
  const resolve = (config: typeof counts & SettingChanges): TopicConfig =>
    resolveConfig({ name, config: namedSettings(create(TopicConfigSchema, config)), ifNotExists: false }, nodes)
  const changes = changesAtLevel(name, changesOf(name, resolve(counts), configs), node.context.topics.level)
  const config = { ...counts, ...changes }
  return { config, resolved: resolve(config) }
}

/**
 * Counts the cluster's nodes by their known addresses, because a new cluster may not register them in the catalogue
 * until its first topic.
 */
function memberCount({ members, directory }: BrokerContext): number {
  const removed = new Set(members.nodes().flatMap(({ node, removed }) => (removed ? [node] : [])))
  return directory.nodes.filter(({ node }) => !removed.has(node)).length
}

function described(config: TopicConfig) {
  return {
    numPartitions: config.partitions,
    replicationFactor: config.replication,
    configs: describedSettings(config, null),
  }
}

/** Validates a partition count or replication factor, and maps Kafka's default, -1, to Millrace's default, 0. */
function countOf(count: number, code: KafkaError, what: string): number {
  if (count === DEFAULT) return 0
  if (count > 0) return count
  throw new KafkaRefusal(code, `${count} ${what}: there has to be one at least, or -1 for the default`)
}

const SETTING_ERRORS: Readonly<Record<string, KafkaError>> = {
  partitions: KafkaError.INVALID_PARTITIONS,
  replication: KafkaError.INVALID_REPLICATION_FACTOR,
}

function createError(error: unknown): ErrorAnswer {
  const answer = errorAnswer(error)
  const setting = error instanceof MillraceError ? String(error.details.setting) : ''
  return { ...answer, errorCode: SETTING_ERRORS[setting] ?? answer.errorCode }
}

export const deleteTopics: HandlerOf<typeof APIS.deleteTopics> = async (call, { topics, topicNames }) => {
  const { context } = call.node
  const wanted = [...topics, ...topicNames.map(name => ({ name, topicId: '' }))]
  const remove = async ({ name: given, topicId }: (typeof wanted)[number]) => {
    const name = given ?? topicWithUuid(context, topicId)?.name
    if (name === undefined || (given === null && !call.access.may(Permission.KNOW_TOPIC, name)))
      return { name: null, topicId, errorCode: KafkaError.UNKNOWN_TOPIC_ID }
    const subject = given === null ? { name, topicId } : { name }
    try {
      const known = knownTopic(context.topics, name)
      await context.call(calls.deleteTopic, { name }, { access: call.access })
      return { ...subject, ...(known && { topicId: topicUuid(context, known.id) }), ...DONE }
    } catch (error) {
      return { ...subject, ...errorAnswer(error) }
    }
  }
  return { responses: await mapRequestItems(call, wanted, CONCURRENT_CHANGES, remove) }
}

export const createPartitions: HandlerOf<typeof APIS.createPartitions> = async (call, { topics, validateOnly }) => {
  const managed = new ManagedTopics(
    call,
    topics.map(({ name }) => name),
  )
  const add = async ({ name, count: partitions, assignments }: (typeof topics)[number]) => {
    try {
      checkMorePartitions(await managed.get(name), partitions)
      if (assignments !== null && assignments.length > 0) throw PLACED_BY_HAND
      const { access, node } = call
      if (!validateOnly) await node.context.call(calls.alterTopic, { name, config: { partitions } }, { access })
      return { name, ...DONE }
    } catch (error) {
      const { errorCode, errorMessage } = errorAnswer(error)
      const isCount = error instanceof MillraceError && error.code === 'INVALID_ARGUMENT'
      return { name, errorCode: isCount ? KafkaError.INVALID_PARTITIONS : errorCode, errorMessage }
    }
  }
  return { results: await mapRequestItems(call, topics, CONCURRENT_CHANGES, add) }
}

function checkMorePartitions(topic: TopicInfo, count: number): void {
  const { name, config } = topic
  const max = LIMITS.partitionsPerTopicMax
  if (count <= config.partitions || count > max) {
    const message = `topic ${name} has ${config.partitions} partitions: ask for more than that, up to ${max}, not for ${count}`
    throw new KafkaRefusal(KafkaError.INVALID_PARTITIONS, message)
  }
  // Avoid INVALID_PARTITIONS here, which in Kafka means that another client has already added the partitions.
  const reason = changeRefusal(topic, { ...config, partitions: count }, false)
  if (reason !== undefined) throw new KafkaRefusal(KafkaError.POLICY_VIOLATION, reason)
}

const ONLY_COMPACTED = new KafkaRefusal(KafkaError.POLICY_VIOLATION, 'the cleanup.policy of the topic lacks delete')

export const deleteRecords: HandlerOf<typeof APIS.deleteRecords> = async (call, { topics }) => {
  const { context } = call.node
  const describe = onceForEach(name => context.call(calls.describeTopic, { name }, { access: call.access }))
  const endOf = async (name: string, partition: number): Promise<bigint> =>
    (await describe(name)).topic!.partitions[partition]?.highWatermark ?? 0n
  const trim = async (
    topic: string,
    { partitionIndex: partition, offset }: { partitionIndex: number; offset: number },
  ) => {
    try {
      call.access.require(Permission.MANAGE, topic)
      if (knownTopic(context.topics, topic)?.config.cleanupPolicy === 'compact') throw ONLY_COMPACTED
      if (offset < END) throw new KafkaRefusal(KafkaError.OFFSET_OUT_OF_RANGE, `offset ${offset} is negative`)
      const before = offset === END ? await endOf(topic, partition) : BigInt(offset)
      const request = { topic, partition, beforeOffset: before, force: true }
      const { logStartOffset } = await context.call(calls.trimPartition, request, { access: call.access })
      return { partitionIndex: partition, errorCode: KafkaError.NONE, lowWatermark: Number(logStartOffset) }
    } catch (error) {
      return { partitionIndex: partition, lowWatermark: -1, errorCode: errorAnswer(error).errorCode }
    }
  }
  const places = topics.flatMap(({ name, partitions }) => partitions.map(partition => ({ name, partition })))
  const trimmed = (
    await mapRequestItems(call, places, CONCURRENT_CHANGES, ({ name, partition }) => trim(name, partition))
  ).values()
  return {
    topics: topics.map(({ name, partitions }) => ({ name, partitions: partitions.map(() => trimmed.next().value!) })),
  }
}
