/** DescribeCluster and FindCoordinator. The group coordinator is the catalogue leader. */
import { type APIS, KafkaError } from '@millrace/kafka'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { brokersOf } from './metadata.ts'

const BROKERS_ENDPOINT = 1

export const describeCluster: HandlerOf<typeof APIS.describeCluster> = async (call, { endpointType }) => {
  if (endpointType !== BROKERS_ENDPOINT)
    return { errorCode: KafkaError.MISMATCHED_ENDPOINT_TYPE, errorMessage: 'there are no controllers; ask for brokers' }
  const { context } = call.node
  const controllerId = context.topics.catalogue.leaderNode || -1
  const brokers = await brokersOf(call, new Set([controllerId]))
  return {
    errorCode: KafkaError.NONE,
    clusterId: context.clusterId,
    controllerId,
    brokers: brokers.map(({ nodeId, host, port }) => ({ brokerId: nodeId, host, port })),
  }
}

const GROUP_KEY = 0
const TRANSACTION_KEY = 1
/** FindCoordinator version from which a request may have several keys. librdkafka uses earlier versions. */
const KEYS_VERSION = 4

export const findCoordinator: HandlerOf<typeof APIS.findCoordinator> = async (
  call,
  { key, keyType, coordinatorKeys },
) => {
  const found = keyType === GROUP_KEY ? await coordinatorOf(call) : noCoordinator(call, keyType)
  return { ...found, coordinators: coordinatorKeys.map(name => ({ key: name, ...found })), key }
}

/**
 * Rejects a FindCoordinator request that is not for a consumer group. For transactions, the error code depends on the
 * request version: librdkafka retries indefinitely unless it gets an authorisation error, while the Java client shows
 * the message only for other codes.
 */
function noCoordinator({ version }: KafkaCall, keyType: number) {
  const refusal = { errorCode: KafkaError.INVALID_REQUEST, nodeId: -1, host: '', port: -1 }
  if (keyType !== TRANSACTION_KEY) return { ...refusal, errorMessage: 'only consumer groups are supported' }
  const errorCode = version < KEYS_VERSION ? KafkaError.TRANSACTIONAL_ID_AUTHORIZATION_FAILED : refusal.errorCode
  return { ...refusal, errorCode, errorMessage: 'transactions are not supported; use an idempotent producer' }
}

async function coordinatorOf({ node: { context, addresses } }: KafkaCall) {
  const { leaderNode } = context.topics.catalogue
  const address = leaderNode === 0 ? undefined : await addresses.of(leaderNode)
  if (address !== undefined) return { errorCode: KafkaError.NONE, errorMessage: null, nodeId: leaderNode, ...address }
  const errorMessage = 'this node knows no leader of the catalogue; try again'
  return { errorCode: KafkaError.COORDINATOR_NOT_AVAILABLE, errorMessage, nodeId: -1, host: '', port: -1 }
}
