/** Which function answers which request. */
import { APIS, answerTo, apiOf, KafkaError, type Reader, type RequestHead, readBody } from '@millrace/kafka'
import { apiVersions, SERVED } from './handlers/api-versions.ts'
import { describeCluster, findCoordinator } from './handlers/cluster.ts'
import { describeConfigs, incrementalAlterConfigs } from './handlers/configs.ts'
import { fetch } from './handlers/fetch.ts'
import { deleteGroups, describeGroups, listGroups } from './handlers/groups.ts'
import { initProducerId } from './handlers/init-producer-id.ts'
import { listOffsets } from './handlers/list-offsets.ts'
import { heartbeat, joinGroup, leaveGroup, syncGroup } from './handlers/members.ts'
import { metadata } from './handlers/metadata.ts'
import { offsetCommit } from './handlers/offset-commit.ts'
import { offsetFetch } from './handlers/offset-fetch.ts'
import { produce } from './handlers/produce.ts'
import { createPartitions, createTopics, deleteRecords, deleteTopics } from './handlers/topics.ts'
import { ConnectionEnd, type HandlerOf, type KafkaCall } from './kafka-call.ts'

/** All but those with which a connection logs in. */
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
}

type AnyHandler = (call: KafkaCall, request: object) => Promise<object | undefined> | object

const BY_KEY: ReadonlyMap<number, AnyHandler> = new Map(
  Object.entries(HANDLERS).map(([name, handler]) => [
    APIS[name as keyof Answered].key,
    handler as unknown as AnyHandler,
  ]),
)

/** Answers a request whose bytes are read. */
export type AnswerRequest = (call: KafkaCall) => Promise<readonly Uint8Array[]>

/**
 * @param reader of what follows the head
 * @throws ProtocolError; ConnectionEnd for a request that this node does not serve
 */
export function readRequest(head: RequestHead, reader: Reader): AnswerRequest {
  const { apiKey, version } = head
  const api = apiOf(apiKey)
  if (api === APIS.apiVersions && version > APIS.apiVersions.versions[1]) return newerVersions(head)
  if (api === undefined || version < api.versions[0] || version > api.versions[1])
    throw new ConnectionEnd(`request ${api?.name ?? apiKey} of version ${version} is not supported`)
  const request = readBody(api, head, reader)
  return async call => {
    const answer = await BY_KEY.get(apiKey)!(call, request)
    return answer === undefined ? [] : answerTo(api, head, answer)
  }
}

/** A client that is newer than this node asks again with a version that both know. */
function newerVersions(head: RequestHead): AnswerRequest {
  const answer = { errorCode: KafkaError.UNSUPPORTED_VERSION, apiKeys: SERVED }
  return async () => answerTo(APIS.apiVersions, { ...head, version: 0 }, answer)
}
