/** Kafka topic UUIDs: the first half of the cluster id, followed by the numeric topic id. */
import { hash } from 'node:crypto'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'

type Context = Pick<BrokerContext, 'clusterId' | 'topics'>

const HALF_DIGITS = 16

export function topicUuid({ clusterId }: Pick<Context, 'clusterId'>, id: number | bigint): string {
  return digitsOf(clusterId) + id.toString(16).padStart(HALF_DIGITS, '0')
}

/**
 * Derives 16 hex digits from a cluster id. Generated ids start with a UUID; arbitrary operator-chosen ones are hashed.
 */
function digitsOf(clusterId: string): string {
  const digits = clusterId.replaceAll('-', '').toLowerCase()
  return (/^[0-9a-f]{16}/.test(digits) ? digits : hash('sha256', clusterId)).slice(0, HALF_DIGITS)
}

/** Extracts the numeric topic id from a Kafka UUID; -1 if it belongs to another cluster. */
export function topicIdIn(context: Pick<Context, 'clusterId'>, uuid: string): number {
  const id = Number.parseInt(uuid.slice(HALF_DIGITS), 16)
  return topicUuid(context, id) === uuid ? id : -1
}

export function topicWithUuid(context: Context, uuid: string): TopicInfo | undefined {
  const wanted = topicIdIn(context, uuid)
  return context.topics.list().find(({ id }) => id === wanted)
}
