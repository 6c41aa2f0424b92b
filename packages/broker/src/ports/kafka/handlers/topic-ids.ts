/** Ids of topics as Kafka clients know them: the first half of the cluster's id, and the number of the topic. */
import { hash } from 'node:crypto'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'

type Context = Pick<BrokerContext, 'clusterId' | 'topics'>

const HALF_DIGITS = 16

export function topicUuid({ clusterId }: Pick<Context, 'clusterId'>, id: number | bigint): string {
  return digitsOf(clusterId) + id.toString(16).padStart(HALF_DIGITS, '0')
}

/** A generated id begins with a UUID. One that an operator has chosen may be any text, and is hashed. */
function digitsOf(clusterId: string): string {
  const digits = clusterId.replaceAll('-', '').toLowerCase()
  return (/^[0-9a-f]{16}/.test(digits) ? digits : hash('sha256', clusterId)).slice(0, HALF_DIGITS)
}

/** The number of the topic; −1 for an id of another cluster. */
export function topicIdIn(context: Pick<Context, 'clusterId'>, uuid: string): number {
  const id = Number.parseInt(uuid.slice(HALF_DIGITS), 16)
  return topicUuid(context, id) === uuid ? id : -1
}

export function topicWithUuid(context: Context, uuid: string): TopicInfo | undefined {
  const wanted = topicIdIn(context, uuid)
  return context.topics.list().find(({ id }) => id === wanted)
}
