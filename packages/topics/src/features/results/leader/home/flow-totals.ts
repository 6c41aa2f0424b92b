/**
 * Computes a flow's progress from the reports of partitions. Pure.
 *
 * A flow with `jobs` never ends early, although its reports come from different moments. Child jobs are counted twice:
 * as sent, before their parent ends, and as received, together with their append. The flow waits until the n jobs
 * appended by clients are reported, no reported job is open, and each partition has received what the others have sent.
 * Transfers keep their order, so the children of each ended job are then reported too, and so have ended. A child that
 * is reported before its parent does not count as one of the n.
 *
 * A flow whose last record is a result has no n. Its first jobs are children of that job, so it waits for the report of
 * the job's partition instead.
 */
import { create } from '@bufbuild/protobuf'
import {
  type FlowCondition,
  FlowConditionSchema,
  type FlowProgress,
  FlowProgressSchema,
  type FlowRow,
  type GroupJobs,
  type JobCounts,
  JobCountsSchema,
  type JobSource,
  type JobsReport,
} from '@millrace/proto'
import type { CatalogueState } from '../../../../catalogue/catalogue-state.ts'
import { endedOf, excess } from '../../state/flow-counts.ts'
import { compareIds } from '../../state/flow-table.ts'
import { targetKey } from '../../state/outbox.ts'
import { wasDeleted } from '../flow-home.ts'

type Reported = JobSource & { readonly report: JobsReport }

/** The jobs that one condition of a flow counts in one partition. */
interface Share {
  readonly source: Reported
  readonly counts: JobCounts
}

/** Child jobs that one partition has sent to another, which has not reported them. */
interface Unreceived {
  readonly topicId: number
  readonly jobs: bigint
  /** Whether the topic of either partition was deleted, so that the flow no longer waits for them. */
  readonly isLost: boolean
}

const NO_JOBS = create(JobCountsSchema)
const COUNTS = ['appended', 'done', 'dropped', 'cancelled', 'removed', 'parked'] as const

export class FlowTotals {
  readonly #after: readonly FlowCondition[]
  readonly #sources: readonly Reported[]
  readonly #catalogue: CatalogueState
  readonly #sender: string

  /** @param sender see `FlowRow.sender` */
  constructor(after: readonly FlowCondition[], sources: readonly JobSource[], catalogue: CatalogueState, sender = '') {
    this.#sender = sender
    this.#after = after
    this.#sources = sources.filter((source): source is Reported => source.report !== undefined)
    this.#catalogue = catalogue
  }

  get isFulfilled(): boolean {
    return this.#after.every(condition => this.#holds(condition))
  }

  /** The flow's progress per condition or, if it has none, per topic and consumer group that has reported jobs. */
  get progress(): FlowProgress[] {
    const unreceived = this.#unreceived()
    return (this.#after.length > 0 ? this.#after : this.#seen()).map(condition => {
      const shares = this.#sharesOf(condition)
      const total = create(JobCountsSchema)
      for (const { counts } of shares) for (const name of COUNTS) total[name] += counts[name]
      const missingFromCaller = condition.awaitsAll ? excess(condition.done, sum(shares, callersJobs)) : 0n
      if (condition.awaitsAll) {
        const own = unreceived.filter(({ topicId }) => !this.#isLeftToOthers(condition, topicId))
        const lost = sum(own, ({ jobs, isLost }) => (isLost ? jobs : 0n))
        total.missing = missingFromCaller + sum(own, ({ jobs }) => jobs) - lost
        total.appended += lost
        total.removed += lost
      }
      const open = shares
        .filter(({ counts }) => endedFor(condition, counts) < counts.appended)
        .map(({ source: { topic, partition }, counts }) => ({ topic, partition, counts }))
        .sort((a, b) => compareIds(a.topic, b.topic) || a.partition - b.partition)
      return create(FlowProgressSchema, { condition, counts: total, open, missingFromCaller })
    })
  }

  /** The number of reported jobs that some consumer group of the flow has not ended. */
  get openJobs(): bigint {
    const byPartition = new Map<string, bigint>()
    for (const { topic, partition, counts } of this.progress.flatMap(({ open }) => open)) {
      const key = `${topic}/${partition}`
      const known = byPartition.get(key) ?? 0n
      byPartition.set(key, known + excess(counts!.appended - endedOf(counts), known))
    }
    return sum([...byPartition.values()], jobs => jobs)
  }

  /**
   * Whether the flow's jobs in this partition count as ended regardless of which consumer group ends them. That is so
   * if a flow condition waits for all jobs in all topics, but no condition covers this topic, by naming either the
   * topic or only a group that consumes it.
   */
  awaitsAnyGroup(source: JobSource): boolean {
    const isAwaited = this.#after.some(({ awaitsAll, topic }) => awaitsAll && topic === '')
    return isAwaited && !this.#after.some(condition => this.#names(condition, source))
  }

  #holds(condition: FlowCondition): boolean {
    const shares = this.#sharesOf(condition)
    if (!condition.awaitsAll) return sum(shares, ({ counts }) => endedFor(condition, counts)) >= condition.done
    if (shares.some(({ counts }) => endedFor(condition, counts) < counts.appended)) return false
    const named = shares.filter(({ source }) => this.#names(condition, source))
    return sum(named, callersJobs) >= condition.done && !this.#hasJobsInTransit && this.#hasSenderReported
  }

  /** The sender's report precedes the last record, but a restore drops all reports. */
  get #hasSenderReported(): boolean {
    const sender = this.#sender
    return sender === '' || this.#sources.some(source => targetKey(source) === sender) || this.#isDeleted(sender)
  }

  /** @param key names a partition, as in `AddedJobs.key` */
  #isDeleted(key: string): boolean {
    return wasDeleted(this.#catalogue, Number.parseInt(key, 10))
  }

  get #hasJobsInTransit(): boolean {
    return this.#unreceived().some(({ isLost }) => !isLost)
  }

  #unreceived(): readonly Unreceived[] {
    const received = new Map<string, bigint>()
    for (const source of this.#sources)
      for (const { key, jobs } of source.report.received) received.set(`${key} ${targetKey(source)}`, jobs)
    return this.#sources.flatMap(source => {
      const from = targetKey(source)
      return source.report.sent.flatMap(({ key, jobs: sent }) => {
        const jobs = excess(sent, received.get(`${from} ${key}`) ?? 0n)
        if (jobs === 0n) return []
        return { topicId: Number.parseInt(key, 10), jobs, isLost: this.#isDeleted(from) || this.#isDeleted(key) }
      })
    })
  }

  /** Whether only other conditions cover a topic. None covers one that was deleted before its first report. */
  #isLeftToOthers(condition: FlowCondition, topicId: number): boolean {
    const source = this.#sources.find(source => Number(source.topicId) === topicId) ?? {
      topicId: BigInt(topicId),
      topic: this.#catalogue.topicById(topicId)?.info.name ?? '',
    }
    return !this.#names(condition, source) && this.#after.some(other => other.awaitsAll && this.#names(other, source))
  }

  #sharesOf(condition: FlowCondition): readonly Share[] {
    const { topic, group, awaitsAll, done } = condition
    // A flow condition that waits for all jobs in all topics also counts those that other consumer groups end, in
    // topics that no condition covers. If it has a minimum number of jobs, it does so only once its own group consumes
    // some topic of the flow. A flow whose last record is a result may never give its group a job, so it does so once
    // that group exists.
    const isOptional = (): boolean => done === 0n && (this.#sender === '' || this.#exists(group))
    const countsOthers = awaitsAll && (this.#sources.some(source => this.#names(condition, source)) || isOptional())
    return this.#sources.flatMap(source => {
      const isNamed = this.#names(condition, source)
      if (!isNamed && (topic !== '' || (awaitsAll && !this.awaitsAnyGroup(source)))) return []
      const { groups, appended, cancelledFlows, waitingFlows } = source.report
      const isCounted = isNamed || countsOthers
      const ofOthers = countsOthers && !isNamed ? this.#countsOfOthers(condition, source) : undefined
      const ended = (isNamed ? groups.find(jobs => jobs.group === group)?.counts : ofOthers) ?? NO_JOBS
      const inner = isCounted ? cancelledFlows : 0n
      const counts = {
        ...ended,
        appended: appended + inner + (awaitsAll ? waitingFlows : 0n),
        cancelled: ended.cancelled + inner,
      }
      return {
        source,
        counts: wasDeleted(this.#catalogue, source.topicId) ? afterDeletion(condition, source, counts) : counts,
      }
    })
  }

  /**
   * The counts in a topic that no condition covers. A flow whose last record is a result waits for the slowest consumer
   * group in use, since any group may still add jobs, as the one that splits pages does. Other flows count the fastest.
   */
  #countsOfOthers(condition: FlowCondition, source: Reported): JobCounts | undefined {
    const slowestFirst = (groups: readonly GroupJobs[]): JobCounts[] =>
      groups
        .map(({ counts }) => counts ?? NO_JOBS)
        .sort((a, b) => Number(endedFor(condition, a) - endedFor(condition, b)))
    const awaited = this.#sender === '' ? [] : source.report.groups.filter(({ isDeleted }) => !isDeleted)
    return slowestFirst(awaited)[0] ?? slowestFirst(this.#groupsWithAllJobs(source)).at(-1)
  }

  /**
   * The consumer groups that missed the fewest of the flow's jobs. A group that started late reports the earlier jobs
   * as removed, so using its counts would end the flow too early.
   */
  #groupsWithAllJobs({ topicId, report: { groups } }: Reported): readonly GroupJobs[] {
    const removed = new Map(groups.map(({ group, counts }) => [group, Number(counts?.removed ?? 0)]))
    const least = Math.min(
      ...this.#catalogue.consumers.ofTopic(Number(topicId)).map(({ name }) => removed.get(name) ?? 0),
    )
    return groups.filter(({ group }) => removed.get(group)! <= least)
  }

  #exists(group: string): boolean {
    for (const { name } of this.#catalogue.consumers.list()) if (name === group) return true
    return false
  }

  /** Whether a flow condition names the partition's topic or one of its consumer groups. */
  #names({ topic, group }: FlowCondition, source: Pick<JobSource, 'topic' | 'topicId' | 'report'>): boolean {
    if (topic !== '') return topic === source.topic
    const hasReported = source.report?.groups.some(jobs => jobs.group === group) === true
    return hasReported || this.#catalogue.consumers.named(Number(source.topicId), group) !== undefined
  }

  #seen(): FlowCondition[] {
    const names = this.#sources.flatMap(({ topic, report: { groups } }) =>
      groups.length === 0 ? `${topic}/` : groups.map(({ group }) => `${topic}/${group}`),
    )
    return [...new Set(names)].sort().map(name => {
      const slash = name.indexOf('/')
      return create(FlowConditionSchema, { topic: name.slice(0, slash), group: name.slice(slash + 1) })
    })
  }
}

type EndedFlow = Pick<FlowRow, 'after' | 'counts'>

interface TotalAtEnd {
  readonly condition: FlowCondition
  readonly jobs: JobCounts
  readonly needed: bigint
}

/** Whether a flow has ended before its conditions held. */
export function hasEndedEarly(flow: EndedFlow): boolean {
  return totalsAtEnd(flow).some(isUnmet)
}

/** Whether a flow has ended before its conditions held, while jobs could still run. Parked jobs do not run. */
export function wasCutShort(flow: EndedFlow): boolean {
  const totals = totalsAtEnd(flow)
  return totals.some(isUnmet) && totals.some(hasRunnableJobs)
}

function isUnmet({ condition, jobs, needed }: TotalAtEnd): boolean {
  return endedFor(condition, jobs) < needed
}

function hasRunnableJobs({ jobs, needed }: TotalAtEnd): boolean {
  return [needed, jobs.appended].some(all => endedOf(jobs) + jobs.parked < all)
}

function totalsAtEnd({ after, counts }: EndedFlow): readonly TotalAtEnd[] {
  return after.map((condition, i) => {
    const jobs = counts[i] ?? NO_JOBS
    return { condition, jobs, needed: condition.awaitsAll ? jobs.appended + jobs.missing : condition.done }
  })
}

function endedFor({ countsParked }: FlowCondition, counts: JobCounts): bigint {
  return endedOf(counts) + (countsParked ? counts.parked : 0n)
}

/**
 * Adjusts a flow's job counts for a deleted topic. Ended jobs still count. Unfinished jobs from clients are subtracted,
 * since they can be appended again; unfinished child jobs count as removed.
 */
function afterDeletion(condition: FlowCondition, source: Reported, counts: JobCounts): JobCounts {
  const ended = endedFor(condition, counts)
  const lost = BigInt(condition.awaitsAll ? Math.min(Number(counts.appended - ended), Number(addedIn(source))) : 0)
  return {
    ...counts,
    appended: ended + lost,
    removed: counts.removed + lost,
    parked: condition.countsParked ? counts.parked : 0n,
  }
}

/** Counts the jobs and inner flows that clients added directly, excluding child jobs. */
function callersJobs({ source, counts }: Share): bigint {
  return counts.appended + source.report.finishedFlows - addedIn(source)
}

function addedIn({ report }: Reported): bigint {
  return sum(report.received, ({ jobs }) => jobs)
}

function sum<T>(items: readonly T[], numberOf: (item: T) => bigint): bigint {
  return items.reduce((total, item) => total + numberOf(item), 0n)
}
