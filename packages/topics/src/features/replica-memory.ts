/**
 * The memory that the features of one replica keep, by kind. The node sums each kind over all replicas, to enforce its
 * memory limit.
 */
import { MEMORY_SIZES } from '../memory/memory-sizes.ts'
import type { HostedPartition } from './build-partition.ts'

/**
 * Returns a replica's memory use for one kind of state, in bytes. Runs several times a second, so it must not iterate
 * over that state.
 */
type Measure = (replica: HostedPartition) => number

export const REPLICA_MEMORY: Readonly<Record<string, Measure>> = {
  scheduledRecords: ({ machine: { schedules } }) =>
    schedules.waiting.size * MEMORY_SIZES.scheduledRecord +
    schedules.waiting.ruleRows.size * MEMORY_SIZES.scheduleRules,
  recordIds: ({ ids }) => ids.size * MEMORY_SIZES.recordId,
  waitingFlows: ({ machine }) => machine.results.tables.flows.bytes,
  endedFlows: ({ machine }) => machine.results.tables.flows.endedBytes,
  cancelledFlows: ({ machine }) => machine.results.tables.cancelled.bytes,
  outboxes: ({ machine }) => machine.results.tables.outbox.bytes,
  callers: ({ machine }) => machine.results.tables.callers.bytes,
  // Count the memory of consumer groups that have not read the partition yet, because memory is checked only when a
  // group is created.
  groups: ({ groups }) => groups.size * MEMORY_SIZES.group,
  openRecords: ({ machine }) => machine.consumers.openBytes,
  deferredRecords: ({ machine, groups }) => machine.consumers.deferredBytes + (groups.startedHost?.keyBytes ?? 0),
  members: ({ groups }) => groups.startedHost?.memberBytes ?? 0,
  erasures: ({ machine }) => machine.erasures.size * MEMORY_SIZES.erasure,
  keyIndexes: ({ keyIndex, core }) => keyIndex.memoryBytes + core.kept.memoryBytes,
  streams: ({ streams, machine }) => streams.size * MEMORY_SIZES.stream + machine.leases.bytes,
}

/**
 * Memory used on a node by the jobs of flows and by job reports. Reports arrive later and are rarely refused, so this
 * counts at least as many as the local jobs will generate.
 */
export function flowJobBytes(replicas: readonly HostedPartition[]): number {
  const { jobsOfGroup, jobSource, groupOfSource } = MEMORY_SIZES
  const bytes = { jobs: 0, expectedReports: 0, storedReports: 0 }
  for (const { machine, groups } of replicas) {
    const { jobs, flows } = machine.results.tables
    const groupCounts = Math.max(jobs.groupCounts, jobs.size * Math.max(1, groups.size))
    bytes.jobs += jobs.bytes + groupCounts * jobsOfGroup
    bytes.expectedReports += jobs.size * jobSource + groupCounts * groupOfSource
    bytes.storedReports += flows.counts.bytes
  }
  return bytes.jobs + Math.max(bytes.expectedReports, bytes.storedReports)
}
