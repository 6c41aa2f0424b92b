/**
 * The latest job counts from each partition that has jobs of a flow, stored in the flow's home. Reports hold totals, so
 * they may be late or repeated. After the flow has ended, only the partitions that have not confirmed the end stay
 * listed.
 */
import { create } from '@bufbuild/protobuf'
import {
  type CountsRow,
  CountsRowSchema,
  type ForgottenCounts,
  type JobCounts,
  type JobSource,
  type JobsReport,
} from '@millrace/proto'
import { messageCodec, type Row, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import { RESULT_LIMITS } from './result-limits.ts'

export function endedOf(counts: JobCounts | undefined): bigint {
  return counts === undefined ? 0n : counts.done + counts.dropped + counts.cancelled + counts.removed
}

/** By how much `count` is above `bound`; 0 if it is not. */
export function excess(count: bigint, bound: bigint): bigint {
  return count > bound ? count - bound : 0n
}

export class FlowCounts {
  readonly table: RowTable<CountsRow>
  /** Estimated memory use. */
  bytes = 0

  constructor(rows: readonly Row[] = []) {
    this.table = new RowTable('n', messageCodec(CountsRowSchema), rows)
    for (const { sources } of this.table.all.values()) this.bytes += bytesOf(sources)
  }

  has(id: string): boolean {
    return this.table.all.has(id)
  }

  sourcesOf(id: string): readonly JobSource[] {
    return this.table.get(id)?.sources ?? []
  }

  add(source: JobSource, report: JobsReport): void {
    const sources = this.sourcesOf(report.id)
    const at = sources.findIndex(other => isSame(other, source))
    const known = sources[at]
    // Ignore a job report with a lower log index than the stored one. Older versions send no index, but repeat their
    // reports, which corrects any reordering.
    if (known !== undefined && source.index !== 0n && source.index < known.index) return
    const next = { ...source, report: merged(known?.report, report) }
    this.#put(report.id, known === undefined ? sources.concat(next) : sources.with(at, next))
  }

  /** Adds the partitions that must be notified of a flow's cancellation. */
  notify(id: string, partitions: readonly JobSource[], cancelledBy: string): void {
    const sources = this.sourcesOf(id)
    const unknown = partitions.filter(partition => !sources.some(source => isSame(source, partition)))
    this.#put(id, sources.concat(unknown), cancelledBy)
  }

  forget({ sources, topicIds }: ForgottenCounts): void {
    for (const { source, ids } of sources)
      for (const id of ids) this.remove(id, other => isSame(other, source!) && other.index <= source!.index)
    if (topicIds.length === 0) return
    for (const id of this.table.all.keys()) this.remove(id, ({ topicId }) => topicIds.includes(topicId))
  }

  remove(id: string, test: (source: JobSource) => boolean = () => true): void {
    this.#put(
      id,
      this.sourcesOf(id).filter(source => !test(source)),
    )
  }

  #put(id: string, sources: JobSource[], cancelledBy: string = this.table.get(id)?.cancelledBy ?? ''): void {
    this.bytes += bytesOf(sources) - bytesOf(this.sourcesOf(id))
    if (sources.length === 0) this.table.delete(id)
    else this.table.set(id, create(CountsRowSchema, { sources, cancelledBy }))
  }
}

function isSame(a: JobSource, b: JobSource): boolean {
  return a.partition === b.partition && a.topicId === b.topicId
}

/**
 * Merges two job count reports. Ended and parked jobs stay counted even if the partition has lost the counts of a
 * deleted consumer group.
 */
function merged(known: JobsReport | undefined, report: JobsReport): JobsReport {
  const groups = new Map(report.groups.map(jobs => [jobs.group, jobs]))
  for (const before of known?.groups ?? []) {
    const hasWorked = endedOf(before.counts) + before.counts!.parked > before.counts!.removed
    // At the limit, drop the counts of deleted consumer groups that never handled a job. Short-lived groups would
    // otherwise accumulate in the flow's state.
    if (!groups.has(before.group) && !hasWorked && groups.size >= RESULT_LIMITS.groupsOfFlow) continue
    const now = groups.get(before.group) ?? { ...before, isDeleted: true }
    const counts = (endedOf(before.counts) > endedOf(now.counts) ? before : now).counts!
    const parked = stillParked((now.isDeleted ? before : now).counts!, counts)
    groups.set(before.group, { ...now, counts: { ...counts, parked } })
  }
  const appended = known !== undefined && known.appended > report.appended ? known.appended : report.appended
  return { ...report, id: '', appended, groups: [...groups.values()] }
}

/**
 * A lower bound on how many jobs that were parked in the `earlier` counts are still parked. Assumes that every job that
 * has ended since was one of them, so that none counts as both parked and ended.
 */
function stillParked(earlier: JobCounts, later: JobCounts): bigint {
  return excess(earlier.parked, endedOf(later) - endedOf(earlier))
}

function bytesOf(sources: readonly JobSource[]): number {
  const { jobSource, groupOfSource, addedJobs } = MEMORY_SIZES
  let bytes = sources.length * jobSource
  for (const { report } of sources) {
    if (report === undefined) continue
    bytes += report.groups.length * groupOfSource + (report.sent.length + report.received.length) * addedJobs
    for (const id of report.waitingIds) bytes += addedJobs + id.length
  }
  return bytes
}
