/** The memory that the features of one replica keep, by kind. The node's account sums each kind over all replicas. */
import { MEMORY_SIZES } from '../base/memory-sizes.ts'
import type { HostedReplica } from './hosted-replica.ts'

/** @returns bytes. Runs several times a second for each replica, so it must not visit each item */
type Measure = (replica: HostedReplica) => number

export const REPLICA_MEMORY: Readonly<Record<string, Measure>> = {
  scheduledRecords: ({ machine: { schedules } }) =>
    schedules.waiting.size * MEMORY_SIZES.scheduledRecord +
    schedules.waiting.ruleRows.size * MEMORY_SIZES.scheduleRules,
  recordIds: replica => replica.rememberedIds * MEMORY_SIZES.recordId,
  flowJobs: ({ machine, groups }) => {
    const { jobs, flows } = machine.results.tables
    return flows.counts.bytes + jobs.bytes + jobs.size * Math.max(1, groups.size) * MEMORY_SIZES.jobsOfGroup
  },
  waitingFlows: ({ machine }) => machine.results.tables.flows.bytes,
  endedFlows: ({ machine }) => machine.results.tables.flows.endedBytes + machine.results.tables.cancelled.bytes,
  outboxes: ({ machine }) => machine.results.tables.outbox.bytes,
  callers: ({ machine }) => machine.results.tables.callers.bytes,
  // Groups count before they have begun to read the partition: only their creation can be refused.
  groups: ({ groups }) => groups.size * MEMORY_SIZES.group,
  openRecords: ({ machine }) => machine.consumers.openBytes,
  members: ({ groups }) => groups.startedHost?.memberBytes ?? 0,
  keyIndexes: replica => replica.keyIndexBytes,
  streams: replica => replica.streamsInMemory * MEMORY_SIZES.stream,
}
