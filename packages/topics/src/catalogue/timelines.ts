/** The catalogue's history of restores and recoveries. See `timeline.ts` of the record package. */
import type { TopicInfo } from '../base/topic-config.ts'

/** Software below this level does not know timelines. */
export const TIMELINE_LEVEL = 15

/** The history of a cluster that was restored or recovered. */
export interface Lineage {
  /** The id with which the cluster was founded, before its first restore. */
  readonly originClusterId: string
  /** Id of the current timeline. */
  readonly timeline: number
}

export interface StartTimeline {
  readonly type: 'startTimeline'
  readonly timeline: number
  readonly previousClusterId: string
  /** The next offset of each partition, by Raft group. Unlisted partitions are empty. */
  readonly ends: ReadonlyMap<number, number>
}

export function withTimeline(topic: TopicInfo, { timeline, ends }: StartTimeline): TopicInfo {
  const offsets = topic.partitions.map(({ group }) => ends.get(group) ?? 0)
  return { ...topic, timelines: [...(topic.timelines ?? []), { id: timeline, offsets }] }
}
