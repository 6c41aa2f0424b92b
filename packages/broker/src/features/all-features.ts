/** The one list of the broker's features. Calls, limits, metrics, node state, restore and recovery are assembled from it. */

import type { RestoreRule } from '@millrace/topics/offline'
import type { BrokerContext, FeatureStates } from '../core/cluster/broker-context.ts'
import { COMPACTION } from './compaction/feature.ts'
import { CONSOLE } from './console/feature.ts'
import type { BrokerFeature } from './contract/broker-feature.ts'
import { ERASURE } from './erasure/feature.ts'
import { GROUPS } from './groups/feature.ts'
import { KEYS } from './keys/feature.ts'
import { RESULTS } from './results/feature.ts'
import { SCHEDULES } from './schedules/feature.ts'
import { STREAMS } from './streams/feature.ts'

/**
 * All features in dependency order: each may import earlier ones. The order also determines that of metrics and of
 * restored entries.
 */
export const FEATURES_BY_NAME: { readonly [Name in keyof FeatureStates]: BrokerFeature<Name> } = {
  keys: KEYS,
  compaction: COMPACTION,
  erasure: ERASURE,
  schedules: SCHEDULES,
  results: RESULTS,
  streams: STREAMS,
  groups: GROUPS,
  console: CONSOLE,
}

export const FEATURES: readonly BrokerFeature[] = Object.values(FEATURES_BY_NAME)

export function createFeatureStates(context: BrokerContext): FeatureStates {
  const states = Object.entries(FEATURES_BY_NAME).map(([name, feature]) => [name, feature.createState(context)])
  return Object.fromEntries(states) as FeatureStates
}

/**
 * The features' rules for reconciling partitions after a restore, last feature first. That order must not change: all
 * replicas have to get the same entries.
 */
export function restoreRules(): readonly RestoreRule[] {
  return FEATURES.toReversed().flatMap(({ restore }) => (typeof restore === 'string' ? [] : [restore]))
}
