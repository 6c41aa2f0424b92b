/** Refuses what older nodes would overlook. A cluster has a feature level only when all of its nodes know it. */
import { MillraceError } from '@millrace/record'
import type { TopicView } from './cluster-directory.ts'

/** Of results, appends to several partitions, and flows. */
export const RESULTS_LEVEL = 12
/** Of `until`, `times`, `overlap` and `atLatest`. */
export const SCHEDULE_RULES_LEVEL = 12
/** The level of `after.jobs` and `onParked: 'count'`. */
export const FLOW_RULES_LEVEL = 16
/** From this level on, nodes follow the partitioner of a schedule, and check conditions on keys across partitions. */
export const KEY_PLACES_LEVEL = 17

/** @param features what the caller wants, in the plural. @throws UNSUPPORTED */
export function checkLevel({ featureLevel }: TopicView, needed: number, features: string): void {
  if (featureLevel >= needed) return
  const now = featureLevel === 0 ? 'a node is too old for that' : `the cluster is at ${featureLevel}`
  const advice = '`millrace cluster upgrade --dry-run` says what is missing'
  throw new MillraceError('UNSUPPORTED', `${features} need feature level ${needed}, and ${now}: ${advice}`)
}
