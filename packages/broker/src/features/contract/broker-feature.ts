/**
 * The contract of a broker feature. No property is optional, so that the compiler forces a decision on each. A
 * placeholder string that ends in `yet` marks a known omission; `all-features.test.ts` lists them all.
 */
import type { Topics } from '@millrace/topics'
import type { RestoreRule } from '@millrace/topics/offline'
import type { Registry } from '@prometheus-io/client'
import type { RequestLimits } from '../../core/calls/core-limits.ts'
import type { AnyRow } from '../../core/calls/row.ts'
import type { BrokerContext, FeatureStates } from '../../core/cluster/broker-context.ts'

export interface BrokerFeature<Name extends keyof FeatureStates = keyof FeatureStates> {
  /** Creates `context.features[Name]` when a node starts. Must not read `context.features`, and starts no work. */
  readonly createState: (context: BrokerContext) => FeatureStates[Name]
  /** The unary methods of the feature, and where each one runs. */
  readonly calls: readonly AnyRow[]
  readonly requestLimits: RequestLimits
  readonly metrics: AddMetrics | 'no metrics'
  /**
   * Memory that the feature keeps between calls, for the node's `MemoryAccount`. Replica state is listed in
   * `REPLICA_MEMORY` of the topics package, and memory held by calls counts towards `limits.heldBytesMax`.
   */
  readonly memoryBytes: Holdings | 'only in its replicas'
  /** Bytes that the feature's data takes in the node's Raft logs, excluding ordinary records. */
  readonly logBytes: Holdings | 'holds nothing'
  /**
   * Reconciles each partition after `backup restore` and `cluster recover`, where the partitions' logs end at different
   * times.
   */
  readonly restore: RestoreRule | 'nothing to reconcile'
}

/**
 * Registers the metrics that the registry renders. The returned function is called once for each scrape, before the registry is
 * read, and renders the labelled metrics.
 */
export type AddMetrics = (registry: Registry, topics: Topics) => () => Promise<string> | string

/** Each kind of data that a feature holds, by name, with a function that returns its bytes on a node. */
export type Holdings = Readonly<Record<string, (context: BrokerContext) => number>>
