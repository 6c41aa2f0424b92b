/** A partition that a Kafka client reads. Members read with the permission of their group, which a request does not name. */
import { Permission } from '@millrace/proto'
import type { Partition } from '@millrace/topics'
import { ANY } from '../access/permissions.ts'
import { servedPartition } from '../catalogue/led-partition.ts'
import type { KafkaCall } from './kafka-call.ts'

/** @throws MillraceError if the client may not read it, or this node does not lead it */
export async function readablePartition({ access, node }: KafkaCall, topic: string, index: number): Promise<Partition> {
  if (!access.may(Permission.READ, topic)) access.require(Permission.CONSUME, topic, ANY)
  return await servedPartition(node.context, topic, index)
}
