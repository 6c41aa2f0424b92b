/** Compaction. Reads of compacted records share the code of all reads, in `core/`. */

import { ClusterService } from '@millrace/proto'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { addCompactionMetrics } from './compaction-metrics.ts'
import { readKept } from './read-kept.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly compaction: undefined
  }
}

export const COMPACTION: BrokerFeature<'compaction'> = {
  createState: () => undefined,
  calls: [onThisNode(ClusterService.method.readKept, readKept)],
  requestLimits: { lists: {}, longTexts: {} },
  metrics: addCompactionMetrics,
  memoryBytes: 'only in its replicas',
  logBytes: 'holds nothing',
  // A restore needs no reconciliation, because kept files refer only to their own partition.
  restore: 'nothing to reconcile',
}
