/** Decides what a partition keeps of a flow when its home says that it has ended. Pure, and part of apply. */
import { create } from '@bufbuild/protobuf'
import { type AddedJobs, AddedJobsSchema, type ClosedFlow } from '@millrace/proto'
import { flowStartedBy } from './flow-names.ts'
import { compareIds } from './flow-table.ts'
import type { JobsOfFlow } from './jobs-of-flow.ts'
import { type Outbox, targetKey } from './outbox.ts'
import type { ResultTables } from './result-tables.ts'

/** Whether the partition goes on tracking the flow, because it has jobs that a later call may cancel. */
export function staysOpen({ jobs, flows }: ResultTables, key: string, closed: ClosedFlow): boolean {
  const flow = closed.keepsOpen ? jobs.table.get(key) : undefined
  if (flow === undefined) return false
  return flows.innerFlowsOf(key) !== undefined || closed.awaitedGroups.some(group => hasOpenJobs(flow, group))
}

function hasOpenJobs({ jobs, groups }: JobsOfFlow, group: string): boolean {
  const ended = [...groups.values()].find(({ name }) => name === group)
  return (ended?.jobs.size ?? 0) < jobs.size
}

/**
 * Counts, by target partition, the child jobs of the new flow that a last record in the outbox is about to begin.
 *
 * @returns undefined if the outbox has no such last record
 */
export function jobsOfRestart(outbox: Outbox, key: string, { restartsAfter }: ClosedFlow): AddedJobs[] | undefined {
  if (restartsAfter === undefined) return undefined
  let first = Number.POSITIVE_INFINITY
  for (const { number, records } of outbox.items.all.values())
    if (number > restartsAfter && flowStartedBy(records) === key) first = Math.min(first, number)
  if (first === Number.POSITIVE_INFINITY) return undefined
  const byTarget = new Map<string, bigint>()
  for (const { number, records, added, awaitsHomes } of outbox.items.all.values()) {
    // Only the items that wait for the last record are certain not to have left.
    const children = number > first && awaitsHomes === true ? added?.find(jobs => jobs.key === key) : undefined
    if (children === undefined) continue
    const target = targetKey(records)
    byTarget.set(target, (byTarget.get(target) ?? 0n) + children.jobs)
  }
  const sent = Array.from(byTarget, ([target, jobs]) => create(AddedJobsSchema, { key: target, jobs }))
  return sent.sort((a, b) => compareIds(a.key, b.key))
}

/** Whether the partition counts nothing for the flow but these child jobs. */
export function countsOnly(flow: JobsOfFlow, sent: readonly AddedJobs[]): boolean {
  const others = flow.jobs.size + flow.received.length + flow.cancelledFlows + flow.finishedFlows
  const isCounted = ({ key, jobs }: AddedJobs): boolean => flow.sent.some(own => own.key === key && own.jobs === jobs)
  return others === 0 && flow.sent.length === sent.length && sent.every(isCounted)
}
