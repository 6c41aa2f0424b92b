/**
 * Rejects options that older nodes would silently ignore. A cluster reaches a feature level only when all nodes support
 * it.
 */
import { MillraceError } from '@millrace/record'
import type { TopicView } from './topic-view.ts'

/** Feature level required for results, atomic appends across partitions, and flows. */
export const RESULTS_LEVEL = 12
/** Feature level required for the schedule options `until`, `times`, `overlap` and `atLatest`. */
export const SCHEDULE_RULES_LEVEL = 12
/** Feature level required for `after.jobs` and `onParked: 'count'`. */
export const FLOW_RULES_LEVEL = 16
/** From this feature level on, nodes honour a schedule's partitioner and check key conditions across partitions. */
export const KEY_PLACEMENT_LEVEL = 17
/** Feature level required for a flow's last record among the results of a job. */
export const FAN_OUT_LEVEL = 21

/**
 * @param features plural name of the feature, for the error message
 * @throws UNSUPPORTED if the feature level is too low
 */
export function checkLevel({ featureLevel }: TopicView, needed: number, features: string): void {
  if (featureLevel >= needed) return
  const now = featureLevel === 0 ? 'a node is too old for that' : `the cluster is at ${featureLevel}`
  const advice = '`millrace cluster upgrade --dry-run` says what is missing'
  throw new MillraceError('UNSUPPORTED', `${features} need feature level ${needed}, and ${now}: ${advice}`)
}
