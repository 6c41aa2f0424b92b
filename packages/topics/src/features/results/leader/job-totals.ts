/**
 * What the partitions of a flow's jobs have reported, in the memory of the leader where the flow waits. They report totals, and
 * the highest counts, so reports may be late, lost or repeated. A new leader has them all again within seconds.
 */
import { create } from '@bufbuild/protobuf'
import {
  type FlowCondition,
  FlowConditionSchema,
  type FlowProgress,
  FlowProgressSchema,
  type JobCounts,
  JobCountsSchema,
  type JobsReport,
  type ReportJobsRequest,
} from '@millrace/proto'

interface Source {
  readonly topic: string
  readonly topicId: bigint
  readonly partition: number
  appended: bigint
  readonly groups: Map<string, JobCounts>
}

export function endedOf({ done, dropped, cancelled, removed }: JobCounts): bigint {
  return done + dropped + cancelled + removed
}

export class JobTotals {
  /** When the last report came: monotonic time. */
  heardMs = 0
  readonly #sources = new Map<string, Source>()

  add(from: ReportJobsRequest, { appended, groups }: JobsReport): void {
    const source = this.#sourceOf(from)
    if (source === undefined) return
    if (appended > source.appended) source.appended = appended
    for (const { group, counts } of groups) {
      const known = source.groups.get(group)
      if (counts !== undefined && (known === undefined || endedOf(counts) >= endedOf(known)))
        source.groups.set(group, counts)
    }
  }

  holds(condition: FlowCondition): boolean {
    let ended = 0n
    for (const { groups } of this.#sourcesOf(condition)) ended += endedOf(groups.get(condition.group) ?? NO_JOBS)
    return ended >= condition.done
  }

  progressOf(condition: FlowCondition): FlowProgress {
    const all = this.#sourcesOf(condition).map(({ topic, partition, appended, groups }) => {
      return { topic, partition, counts: { ...(groups.get(condition.group) ?? NO_JOBS), appended } }
    })
    const counts = create(JobCountsSchema)
    for (const one of all) for (const name of COUNTS) counts[name] += one.counts[name]
    const open = all.filter(one => endedOf(one.counts) < one.counts.appended)
    open.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
    return create(FlowProgressSchema, { condition, counts, open })
  }

  /** For a flow that was not scheduled: one for each topic and group that has reported. */
  get seen(): FlowCondition[] {
    const names = [...this.#sources.values()].flatMap(({ topic, groups }) =>
      Array.from(groups.size === 0 ? [''] : groups.keys(), group => `${topic}/${group}`),
    )
    return [...new Set(names)].sort().map(name => {
      const slash = name.indexOf('/')
      return create(FlowConditionSchema, { topic: name.slice(0, slash), group: name.slice(slash + 1) })
    })
  }

  /** A topic that was created again counts from 0. @returns undefined for the one that it has replaced */
  #sourceOf({
    fromTopic: topic,
    fromTopicId: topicId,
    fromPartition: partition,
  }: ReportJobsRequest): Source | undefined {
    const key = `${topic}/${partition}`
    const known = this.#sources.get(key)
    if (known?.topicId === topicId) return known
    for (const [name, other] of this.#sources) {
      if (other.topic !== topic) continue
      if (other.topicId > topicId) return undefined
      if (other.topicId < topicId) this.#sources.delete(name)
    }
    const source = { topic, topicId, partition, appended: 0n, groups: new Map<string, JobCounts>() }
    this.#sources.set(key, source)
    return source
  }

  #sourcesOf({ topic }: FlowCondition): readonly Source[] {
    return [...this.#sources.values()].filter(source => topic === '' || source.topic === topic)
  }
}

const NO_JOBS = create(JobCountsSchema)
const COUNTS = ['appended', 'done', 'dropped', 'cancelled', 'removed', 'parked'] as const
