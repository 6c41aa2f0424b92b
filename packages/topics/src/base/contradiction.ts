/**
 * A contradiction is a committed entry that is inconsistent with a partition's state. From {@link PARTS_LEVEL} on it
 * invalidates only the affected part of the state, identically on every replica, and the leader resynchronizes that
 * part.
 */

/**
 * Feature level from which a committed entry that is inconsistent with the state resets only the affected feature.
 * Until their log has declared this level, replicas halt at such an entry.
 */
export const PARTS_LEVEL = 8

/**
 * The parts of a partition's state. `schedules` has record ids and scheduled records; `results` has the outbox and
 * flows.
 */
export const PARTITION_PARTS = [
  'producers',
  'groups',
  'schedules',
  'results',
  'leases',
  'compaction',
  'erasures',
] as const
export type PartitionPart = (typeof PARTITION_PARTS)[number]

export interface Contradiction {
  readonly part: PartitionPart
  /** Log index of the entry that was inconsistent with the partition's state. */
  readonly index: number
  readonly reason: string
}

const CONSEQUENCES: Readonly<Record<PartitionPart, string>> = {
  producers: 'producers are reset, and the outcome of their recent appends is unknown',
  groups: 'consumer groups continue at the first record that is not settled, so records may be handled again',
  schedules:
    'record ids are forgotten, so a duplicate within their window is stored again; the leader resyncs the scheduled records',
  results: 'its effect on the outbox or a flow may be missing; the leader resyncs both',
  leases: 'open streams with a lease are closed as abandoned when they are next used',
  compaction: 'the replicas ignore this fold',
  erasures: 'the replicas ignore this entry; erase the key again',
}

/** Describes, for operators, an entry that is inconsistent with the partition's state, and the consequences. */
export function describeContradiction({ part, index, reason }: Contradiction): string {
  return `entry ${index} contradicts what the partition knows (${reason}): ${CONSEQUENCES[part]}`
}
