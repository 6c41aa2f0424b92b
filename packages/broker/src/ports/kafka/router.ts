/** Dispatches Kafka requests to their handlers. */
import {
  APIS,
  type Api,
  answerTo,
  apiOf,
  encodeResponseInSteps,
  inSteps,
  KafkaError,
  type RequestHeader,
  Writer,
} from '@millrace/kafka'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { apiVersions, SERVED } from './handlers/api-versions.ts'
import { describeCluster, findCoordinator } from './handlers/cluster.ts'
import { alterConfigs, describeConfigs, incrementalAlterConfigs } from './handlers/configs.ts'
import { fetch } from './handlers/fetch.ts'
import { deleteGroups, describeGroups, listGroups } from './handlers/groups.ts'
import { initProducerId } from './handlers/init-producer-id.ts'
import { listOffsets } from './handlers/list-offsets.ts'
import { heartbeat, joinGroup, leaveGroup, syncGroup } from './handlers/members.ts'
import { metadata } from './handlers/metadata.ts'
import { offsetCommit } from './handlers/offset-commit.ts'
import { offsetDelete } from './handlers/offset-delete.ts'
import { offsetFetch } from './handlers/offset-fetch.ts'
import { produce } from './handlers/produce.ts'
import { createPartitions, createTopics, deleteRecords, deleteTopics } from './handlers/topics.ts'
import { ConnectionEnd, type HandlerOf, type KafkaCall } from './kafka-call.ts'

/** All Kafka APIs except the SASL ones, which the connection handles itself. */
type Answered = Omit<typeof APIS, 'saslHandshake' | 'saslAuthenticate'>

const HANDLERS: { readonly [K in keyof Answered]: HandlerOf<Answered[K]> } = {
  apiVersions,
  metadata,
  describeCluster,
  findCoordinator,
  produce,
  fetch,
  listOffsets,
  initProducerId,
  deleteRecords,
  createTopics,
  deleteTopics,
  createPartitions,
  describeConfigs,
  alterConfigs,
  incrementalAlterConfigs,
  joinGroup,
  syncGroup,
  heartbeat,
  leaveGroup,
  describeGroups,
  listGroups,
  deleteGroups,
  offsetCommit,
  offsetFetch,
  offsetDelete,
}

type AnyHandler = (call: KafkaCall, request: object) => Promise<object | undefined> | object

const BY_KEY: ReadonlyMap<number, AnyHandler> = new Map(
  Object.entries(HANDLERS).map(([name, handler]) => [
    APIS[name as keyof Answered].key,
    handler as unknown as AnyHandler,
  ]),
)

/** @throws ConnectionEnd for a request that this node does not serve */
export function servedApi({ apiKey, version }: RequestHeader): Api {
  const api = apiOf(apiKey)
  if (api !== undefined && version >= api.versions[0] && version <= api.versions[1]) return api
  throw new ConnectionEnd(`request ${api?.name ?? apiKey} of version ${version} is not supported`)
}

/**
 * Calls a Kafka request's handler synchronously and encodes its response incrementally. Returns no buffers if the
 * client expects no response.
 */
export async function answerOf(
  api: Api,
  head: RequestHeader,
  call: KafkaCall,
  request: object,
): Promise<readonly Uint8Array[]> {
  const answer = await BY_KEY.get(api.key)!(call, request)
  if (answer === undefined) return []
  const writer = new Writer()
  return await inSteps(encodeResponseInSteps(api, head, answer, writer), () => {
    call.budget?.checkAnswer(writer.length)
    return yieldIfDue()
  })
}

/**
 * Builds the error response for a request that exceeds the limits. Undefined if the API has no top-level error code.
 */
export function limitAnswer(api: Api, head: RequestHeader): readonly Uint8Array[] | undefined {
  const { errorCode } = api.answer
  if (errorCode === undefined || head.version < errorCode.since || head.version > errorCode.until) return undefined
  const answer: object = { errorCode: KafkaError.INVALID_REQUEST }
  return answerTo(api, head, answer)
}

/**
 * Answers an ApiVersions request of too high a version, so that the client retries with a lower one. Undefined for
 * other requests.
 */
export function newerVersionsAnswer(head: RequestHeader): readonly Uint8Array[] | undefined {
  const { apiVersions: api } = APIS
  if (head.apiKey !== api.key || head.version <= api.versions[1]) return undefined
  return answerTo(api, { ...head, version: 0 }, { errorCode: KafkaError.UNSUPPORTED_VERSION, apiKeys: SERVED })
}
