import type { Partition, Topics } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/**
 * Returns a function that sums the bytes of one kind of feature data over all replicas on a node, followers included.
 */
export function inAllReplicas(bytesOf: (partition: Partition) => number): (context: BrokerContext) => number {
  return ({ topics }) => localPartitions(topics).reduce((sum, partition) => sum + bytesOf(partition), 0)
}

export function localPartitions(topics: Topics): readonly Partition[] {
  return topics
    .list()
    .flatMap(({ name, partitions }) => partitions.flatMap(({ partition }) => topics.partition(name, partition) ?? []))
}
