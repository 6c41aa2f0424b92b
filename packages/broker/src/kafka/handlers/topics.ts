/** Creates, changes and deletes topics, by the calls that every client of Millrace uses. */
import { type APIS, KafkaError } from '@millrace/kafka'
import { Permission, TopicService } from '@millrace/proto'
import { MillraceError, topicSettings } from '@millrace/record'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { type ErrorAnswer, errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { mapInPieces, onceForEach } from './in-pieces.ts'
import { topicUuid, topicWithUuid } from './topic-ids.ts'
import { changesOf, describedSettings, type RetentionSettings } from './topic-settings.ts'

const calls = TopicService.method
const DONE = { errorCode: KafkaError.NONE, errorMessage: null } as const
/** Of numbers that a client leaves to the cluster. */
const DEFAULT = -1
/** Topics or partitions of one request that are changed at a time. */
const AT_A_TIME = 32

export const createTopics: HandlerOf<typeof APIS.createTopics> = async (call, { topics, validateOnly }) => ({
  topics: await mapInPieces(
    call,
    topics,
    AT_A_TIME,
    async ({ name, numPartitions, replicationFactor, assignments, configs }) => {
      try {
        call.access.require(Permission.MANAGE, name)
        if (assignments.length > 0)
          throw new KafkaRefusal(KafkaError.INVALID_REPLICA_ASSIGNMENT, 'Millrace places replicas itself')
        const settings = changesOf(name, configs)
        const config = {
          partitions: countOf(numPartitions, KafkaError.INVALID_PARTITIONS, 'partitions'),
          replication: countOf(replicationFactor, KafkaError.INVALID_REPLICATION_FACTOR, 'replicas'),
          ...settings,
        }
        if (validateOnly) return { name, ...DONE }
        return { name, ...DONE, ...(await created(call, name, config)) }
      } catch (error) {
        return { name, ...createError(error) }
      }
    },
  ),
})

type NewConfig = RetentionSettings & { readonly partitions: number; readonly replication: number }

async function created(call: KafkaCall, name: string, config: NewConfig) {
  const { context } = call.node
  const { topic } = await context.call(calls.createTopic, { name, config }, { access: call.access })
  const kept = topicSettings(topic!.config!)
  return {
    topicId: topicUuid(context, topic!.id),
    numPartitions: kept.partitions,
    replicationFactor: kept.replication,
    configs: describedSettings(kept, null),
  }
}

/** 0 in the calls of Millrace stands for the default. */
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
      await context.call(calls.deleteTopic, { name }, { access: call.access })
      return { ...subject, ...DONE }
    } catch (error) {
      return { ...subject, ...errorAnswer(error) }
    }
  }
  return { responses: await mapInPieces(call, wanted, AT_A_TIME, remove) }
}

export const createPartitions: HandlerOf<typeof APIS.createPartitions> = async (call, { topics, validateOnly }) => {
  const add = async ({ name, count: partitions, assignments }: (typeof topics)[number]) => {
    try {
      call.access.require(Permission.MANAGE, name)
      if (assignments !== null && assignments.length > 0)
        throw new KafkaRefusal(KafkaError.INVALID_REPLICA_ASSIGNMENT, 'Millrace places replicas itself')
      countOf(partitions, KafkaError.INVALID_PARTITIONS, 'partitions')
      const { access, node } = call
      if (!validateOnly) await node.context.call(calls.alterTopic, { name, config: { partitions } }, { access })
      return { name, ...DONE }
    } catch (error) {
      const { errorCode, errorMessage } = errorAnswer(error)
      const isCount = errorCode === KafkaError.INVALID_REQUEST
      return { name, errorCode: isCount ? KafkaError.INVALID_PARTITIONS : errorCode, errorMessage }
    }
  }
  return { results: await mapInPieces(call, topics, AT_A_TIME, add) }
}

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
      const before = offset < 0 ? await endOf(topic, partition) : BigInt(offset)
      const request = { topic, partition, beforeOffset: before, force: true }
      const { logStartOffset } = await context.call(calls.trimPartition, request, { access: call.access })
      return { partitionIndex: partition, errorCode: KafkaError.NONE, lowWatermark: Number(logStartOffset) }
    } catch (error) {
      return { partitionIndex: partition, lowWatermark: -1, errorCode: errorAnswer(error).errorCode }
    }
  }
  const places = topics.flatMap(({ name, partitions }) => partitions.map(partition => ({ name, partition })))
  const trimmed = (await mapInPieces(call, places, AT_A_TIME, ({ name, partition }) => trim(name, partition))).values()
  return {
    topics: topics.map(({ name, partitions }) => ({ name, partitions: partitions.map(() => trimmed.next().value!) })),
  }
}
