/**
 * Metrics of unavailable partitions and nodes, from this node's view. No leader can report a leaderless partition, so
 * every node counts those that it knows of.
 */
import type { Registry } from '@prometheus-io/client'
import { addGauge } from '../../base/support/metric-values.ts'
import {
  countLeaderless,
  countUnderReplicated,
  otherMembers,
  type PartitionSources,
} from '../../core/problems/seen-replicas.ts'

export function addPartitionMetrics(registry: Registry, sources: PartitionSources): void {
  const gauges: readonly (readonly [string, string, () => number])[] = [
    [
      'millrace_under_replicated_partitions',
      'Partitions that this node leads with fewer replicas up to date than they should have.',
      () => countUnderReplicated(sources),
    ],
    [
      'millrace_leaderless_partitions',
      'Partitions of the cluster without a leader that this node knows of.',
      () => countLeaderless(sources),
    ],
    [
      'millrace_unreachable_nodes',
      'Other nodes of the cluster that this node cannot reach.',
      () => otherMembers(sources).filter(({ node }) => !sources.isConnected(node)).length,
    ],
    [
      'millrace_connected_nodes',
      'Other nodes of the cluster that this node is connected to.',
      () => otherMembers(sources).filter(({ node }) => sources.isConnected(node)).length,
    ],
  ]
  for (const [name, help, read] of gauges) addGauge(registry, name, help, read)
}
