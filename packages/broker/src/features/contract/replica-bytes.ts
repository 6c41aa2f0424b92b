import type { FeatureBytes } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** Returns a function that sums one size over all replicas on a node, followers included. */
export function inAllReplicas(size: keyof FeatureBytes): (context: BrokerContext) => number {
  return ({ topics }) =>
    topics
      .list()
      .flatMap(({ name, partitions }) => partitions.map(({ partition }) => topics.partition(name, partition)))
      .reduce((sum, replica) => sum + (replica?.featureBytes[size] ?? 0), 0)
}
