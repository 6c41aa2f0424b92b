/** The topics and loads whose cost is measured. */

export interface Appends {
  readonly recordsPerSecond: number
  readonly valueBytes: number
  /** Records in one call. Without keys, they go to one partition, and calls go to the partitions in turn. */
  readonly callRecords: number
}

/** One topic with three replicas of each partition, and its clients. */
export interface Shape {
  readonly name: string
  readonly partitions: number
  /** Whether the topic has an index by key, and each record a key of its own. */
  readonly keys?: boolean
  /** Consumer groups, each with one worker that acknowledges every record. */
  readonly groups?: number
  readonly appends?: Appends
}

const SMALL: Appends = { recordsPerSecond: 10_000, valueBytes: 100, callRecords: 100 }
const SINGLE: Appends = { recordsPerSecond: 500, valueBytes: 100, callRecords: 1 }
export const LARGE: Appends = { ...SMALL, valueBytes: 1_024 }

export const SHAPES: readonly Shape[] = [
  { name: 'idle', partitions: 1 },
  { name: 'idle', partitions: 100 },
  { name: 'idle', partitions: 1_000 },
  { name: 'idle, 20 groups', partitions: 100, groups: 20 },
  { name: '500 × 100 B/s, singly', partitions: 3, appends: SINGLE },

  { name: '10,000 × 1 KiB/s', partitions: 3, appends: LARGE },
  { name: '10,000 × 100 B/s', partitions: 3, appends: SMALL },
  { name: '10,000 × 100 B/s, keys', partitions: 3, appends: SMALL, keys: true },
  { name: '10,000 × 100 B/s, a group', partitions: 3, appends: SMALL, groups: 1 },
  { name: '100 × 100 B/s, singly', partitions: 1_000, appends: { ...SINGLE, recordsPerSecond: 100 } },
]

export const QUICK_SHAPES: readonly Shape[] = [
  { name: 'idle', partitions: 1 },
  {
    name: '500 × 100 B/s, keys, a group',
    partitions: 3,
    appends: { ...SINGLE, callRecords: 10 },
    keys: true,
    groups: 1,
  },
]
