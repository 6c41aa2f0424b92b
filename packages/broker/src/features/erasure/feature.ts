/** Erases keys and streams. Compaction's folds remove their records. */

import { ERASE_LIMIT_MS, ErasureService, LogService } from '@millrace/proto'
import { PARTITION_ITEMS_MAX } from '../../core/calls/core-limits.ts'
import { onNamedNode, onPartitionLeaders } from '../../core/calls/routing.ts'
import { onThisNode } from '../../core/calls/row.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { describeErasure, listPurges } from './describe-erasure.ts'
import { erase, prepareErasure, storeErasure } from './erase.ts'
import { addErasureMetrics } from './erasure-metrics.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly erasure: undefined
  }
}

const limitMs = (): number => ERASE_LIMIT_MS

export const ERASURE: BrokerFeature<'erasure'> = {
  createState: () => undefined,
  calls: [
    onThisNode(LogService.method.erase, erase, { limitMs }),
    onThisNode(LogService.method.describeErasure, describeErasure),
    { ...onPartitionLeaders(ErasureService.method.prepareErasure, prepareErasure), limitMs },
    { ...onPartitionLeaders(ErasureService.method.storeErasure, storeErasure), limitMs },
    onNamedNode(ErasureService.method.listPurges, listPurges, ({ node }) => node),
  ],
  requestLimits: { lists: { 'StoreErasureRequest.tombstonePartitions': PARTITION_ITEMS_MAX }, longTexts: {} },
  metrics: addErasureMetrics,
  memoryBytes: 'only in its replicas',
  logBytes: 'holds nothing',
  // A restore loses the erasures after its backup, which the caller has to repeat.
  restore: 'nothing to reconcile',
}
