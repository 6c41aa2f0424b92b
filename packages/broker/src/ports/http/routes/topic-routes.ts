/** Routes below /v1/topics: list, create, describe, change and delete topics, and trim a partition. */
import { fromJson } from '@bufbuild/protobuf'
import { type Topic, type TopicConfig, TopicConfigSchema, TopicService } from '@millrace/proto'
import {
  MillraceError,
  plainFields,
  TOPIC_FIELDS,
  type TopicSettings,
  topicConfigJson,
  topicSettings,
  withoutUnknownOffsets,
} from '@millrace/record'
import * as v from 'valibot'
import { sendJson, warningsJson } from '../http-error.ts'
import { membersOf, readObject } from '../json-body.ts'
import { booleanParameter, numberParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const { createTopic, listTopics, describeTopic, alterTopic, deleteTopic, trimPartition } = TopicService.method

export async function listRoute({ call, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  const { topics } = await call(listTopics, {})
  sendJson(response, 200, { topics: topics.map(topicJson) })
}

export async function describeRoute({ call, topic: name, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  const { topic, groupsBehind } = await call(describeTopic, { name })
  sendJson(response, 200, { ...topicJson(topic!), ...(groupsBehind.length > 0 && { groupsBehind }) })
}

/** 201 if the topic was created, 200 if it exists and `ifNotExists` is set. */
export async function createRoute(route: RouteCall): Promise<void> {
  const { call, query, response } = route
  parseQuery(query, [])
  const body = await readObject(route, createSchema, '{"name":"orders","partitions":3}')
  const { name, ifNotExists, ...config } = body
  const { topic, created } = await call(createTopic, { name, ifNotExists, config: configOf(config) })
  sendJson(response, created ? 201 : 200, { created, ...topicJson(topic!) })
}

/** Changes the topic settings that are present in the body. */
export async function alterRoute(route: RouteCall): Promise<void> {
  const { call, topic: name, query, response } = route
  parseQuery(query, [])
  const config = configOf(await readObject(route, v.object(settings), '{"retentionMs":86400000}'))
  const { topic, warnings } = await call(alterTopic, { name, config })
  sendJson(response, 200, { ...topicJson(topic!), ...warningsJson(warnings) })
}

export async function deleteRoute({ call, topic: name, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  await call(deleteTopic, { name })
  sendJson(response, 200, { deleted: name })
}

/** Removes the records of a partition that are below an offset. */
export async function trimRoute({ call, topic, query, response }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['partition', 'before', 'force'])
  const partition = numberParameter(parameters, 'partition')
  const before = numberParameter(parameters, 'before')
  if (partition === undefined || before === undefined) {
    const missing = partition === undefined ? 'partition' : 'before'
    throw new MillraceError('INVALID_ARGUMENT', `parameter ${missing}: is missing; say ?partition=0&before=OFFSET`)
  }
  const force = booleanParameter(parameters, 'force')
  const { logStartOffset } = await call(trimPartition, { topic, partition, beforeOffset: BigInt(before), force })
  sendJson(response, 200, { topic, partition, logStartOffset: Number(logStartOffset) })
}

const settings = membersOf(TOPIC_FIELDS)
const createSchema = v.object({
  name: v.string('must be text'),
  ...settings,
  ifNotExists: v.optional(v.boolean('must be true or false'), false),
})

function configOf(body: TopicSettings): TopicConfig {
  return fromJson(TopicConfigSchema, topicConfigJson(body))
}

/** The JSON form of a topic. */
function topicJson({ name, id, config, partitions }: Topic): object {
  // Omit each partition's Raft group id, which only operator tools need.
  const shown = partitions.map(({ group: _, ...partition }) => ({
    ...plainFields(partition),
    ...withoutUnknownOffsets(partition),
    ...(partition.compaction && { compaction: plainFields(partition.compaction) }),
  }))
  return { name, id: Number(id), config: topicSettings(config!), partitions: shown }
}
