/**
 * Timelines distinguish records that had the same offset. A restore or recovery loses the end of each partition and
 * reassigns those offsets. So it starts a new timeline, and a reader position names the timeline that it belongs to.
 */

/** The timeline of a cluster that was never restored or recovered. */
export const FIRST_TIMELINE = 0

/** The beginning of a later timeline in one partition. Lists of these are in the order of the restores. */
export interface TimelineStart {
  /** The timeline's id: an unsigned 32-bit number other than {@link FIRST_TIMELINE}. Ids have no order. */
  readonly id: number
  /** The partition's next offset at the restore. */
  readonly offset: number
}

/** The start of a timeline in all partitions of a topic. Partitions beyond `offsets` were added later. */
export interface TopicTimeline {
  readonly id: number
  readonly offsets: readonly number[]
}

export function timelinesOf(
  { timelines = [] }: { readonly timelines?: readonly TopicTimeline[] },
  partition: number,
): readonly TimelineStart[] {
  return timelines.map(({ id, offsets }) => ({ id, offset: offsets[partition] ?? 0 }))
}

/** The timeline of the record before `offset`. Later restores that keep the record do not change it. */
export function timelineAt(starts: readonly TimelineStart[], offset: number): number {
  return starts.findLast(start => start.offset < offset)?.id ?? FIRST_TIMELINE
}

/**
 * The offset up to which the partition still has the records of a timeline: `Infinity` for the current one. An unknown timeline
 * belongs to another restore of the same cluster. Its start is unknown, so none of its positions is valid.
 */
export function timelineEnd(starts: readonly TimelineStart[], timeline: number): number {
  const next = starts.findLastIndex(({ id }) => id === timeline) + 1
  if (next === 0 && timeline !== FIRST_TIMELINE) return 0
  return Math.min(...starts.slice(next).map(({ offset }) => offset))
}
