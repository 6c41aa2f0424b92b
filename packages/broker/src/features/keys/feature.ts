/** Look-ups and conditions by key. Reads by key and conditional appends share the code of all reads and appends, in `core/`. */

import { LogService } from '@millrace/proto'
import { LIMITS } from '@millrace/record'
import { PARTITION_ITEMS_MAX } from '../../core/calls/core-limits.ts'
import { onLeadingNodes } from '../../core/calls/routing.ts'
import type { BrokerFeature } from '../contract/broker-feature.ts'
import { latestRecord } from './latest-record.ts'

declare module '../../core/cluster/broker-context.ts' {
  interface FeatureStates {
    readonly keys: undefined
  }
}

export const KEYS: BrokerFeature<'keys'> = {
  createState: () => undefined,
  calls: [onLeadingNodes(LogService.method.latest, latestRecord)],
  requestLimits: {
    lists: {
      'AppendRequest.keyConditions': LIMITS.recordsPerSetMax,
      'AppendStreamRequest.keyConditions': LIMITS.recordsPerSetMax,
      'LatestRequest.partitions': PARTITION_ITEMS_MAX,
      'LatestRequest.moreKeys': LIMITS.keysPerLookUpMax - 1,
    },
    longTexts: {},
  },
  metrics: 'no metrics',
  memoryBytes: 'only in its replicas',
  logBytes: 'holds nothing',
  // Each replica derives its key index from its own log.
  restore: 'nothing to reconcile',
}
