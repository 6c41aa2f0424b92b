/** Moves the results of an acknowledged job into the outbox, and counts the child jobs among them. Part of apply. */
import type { AddressedRecords } from '@millrace/proto'
import type { FrameHeader } from '@millrace/record'
import type { AcknowledgedJob } from '../../groups/state/consumer-change.ts'
import { sendJobs } from './flow-changes.ts'
import { flowKey, flowOfKey, flowStartedBy } from './flow-names.ts'
import { outerFlowOf } from './last-record.ts'
import { JOB_ENDS_LEVEL } from './result-levels.ts'
import type { ResultTables } from './result-tables.ts'

/**
 * A result is a child job of the job's own flow, of an enclosing flow that the leader has found, and of a flow whose
 * last record is among the results.
 */
export function addResults(
  tables: ResultTables,
  job: AcknowledgedJob,
  results: readonly AddressedRecords[],
  { timestamp, level }: FrameHeader,
): void {
  const { jobs, outbox } = tables
  if (level < JOB_ENDS_LEVEL) {
    for (const records of results) outbox.add(records, timestamp)
    return
  }
  const own = jobs.flowOf(job.offset)?.key
  const started = results.flatMap(records => flowStartedBy(records) ?? [])
  // The home of a new flow waits for this partition's report, even if the flow has no jobs.
  for (const flow of started) jobs.touch(flowOfKey(flow), timestamp)
  for (const records of started.length === 0 ? results : outerFlowsFirst(results)) {
    const flows = [...(own === undefined ? [] : [own]), ...started, ...records.enclosingFlows]
    const added = sendJobs(tables, flows, records, timestamp)
    const awaitsHomes = records.lastRecord !== undefined || added?.some(({ key }) => key !== own)
    outbox.add(records, timestamp, { job, added, awaitsHomes })
  }
}

/** Puts each last record before the results that name its flow, because an outbox item can wait only for earlier ones. */
function outerFlowsFirst(results: readonly AddressedRecords[]): readonly AddressedRecords[] {
  const lastRecords = results.filter(({ lastRecord }) => lastRecord !== undefined)
  const outerOf = new Map(lastRecords.map(last => [flowStartedBy(last), outerFlowOf(last.recordSet)]))
  const depthOf = (last: AddressedRecords): number => {
    let depth = 0
    // The bound ends the walk if flows enclose each other.
    for (let outer = outerOf.get(flowStartedBy(last)); outer !== undefined && depth < outerOf.size; depth++)
      outer = outerOf.get(flowKey(outer))
    return depth
  }
  return [
    ...lastRecords.sort((a, b) => depthOf(a) - depthOf(b)),
    ...results.filter(({ lastRecord }) => lastRecord === undefined),
  ]
}
