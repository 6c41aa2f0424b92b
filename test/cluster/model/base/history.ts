/**
 * The input of the model: what callers asked and heard, and what the partitions stored. Times that end in `Ms` are those of
 * the simulation, which no skew affects. An event that has not happened has the time `Infinity`.
 */
import type { Ending, Header, Op, Request, Way } from './calls.ts'

export interface Place {
  readonly partition: number
  readonly offset: number
}

/** A record as a caller got it. A field is undefined if the caller's way does not show it, and null if it is absent. */
export interface SeenRecord extends Place {
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly Header[]
  readonly timestamp?: number
  readonly id?: string | null
  readonly flow?: string | null
  readonly scheduledFor?: number | null
}

/** The first application of a log entry, which is the earliest moment at which anybody can know that it is committed. */
export interface Applied {
  readonly index: number
  readonly appliedMs: number
  readonly node: number
}

export interface StoredRecord extends Required<SeenRecord>, Applied {
  readonly name: string | undefined
  /** Whether the record is a tombstone that erases the earlier records of its key. */
  readonly isErasure: boolean
  /** The node that applied it as the leader, if one did. A call that another node has answered was forwarded. */
  leader?: number
}

export interface HandOut extends Applied {
  /** By the clock of the leader, which took the member for connected at that time. */
  readonly proposedMs: number
  readonly offsets: readonly number[]
}

/** One time that a consumer group has parked a record. */
export interface Parking extends Applied {
  readonly group: string
  readonly offset: number
  /** The timestamp of its entry. */
  readonly time: number
  /** The entry after which the record was no longer parked, and whether a drop or a seek has ended it there. */
  ended: (Applied & { readonly isDropped: boolean; readonly isSkipped?: boolean }) | undefined
}

/** A record of the topic for dead letters. */
export interface Letter extends StoredRecord {
  readonly raftGroup: number
}

export interface PartitionLog {
  readonly partition: number
  readonly raftGroup: number
  /** All records, also those that were removed later. The index is the offset. */
  readonly records: StoredRecord[]
  /** The trims of the log. */
  readonly starts: (Applied & { readonly offset: number })[]
  /** The hand-outs of all consumer groups, by their fences. */
  readonly handOuts: Map<number, HandOut>
  readonly parkings: Parking[]
}

export interface GroupSettings {
  readonly order: 'key' | 'partition' | 'none'
  readonly keyConcurrency: number
  readonly attemptsMax: number
  readonly deathsMax: number
  readonly passParked?: boolean | undefined
  readonly deadLetters?: { readonly topic: string; readonly drop: boolean } | undefined
}

/** One life of a topic. A topic that is deleted and created again has two. */
export interface TopicLog {
  readonly name: string
  readonly created: Applied
  deleted: Applied | undefined
  readonly isCompacted: boolean
  /** `Infinity` unless the topic's creator has chosen a limit. */
  readonly retentionMs: number
  readonly tombstoneRetentionMs: number
  readonly groups: Map<string, GroupSettings>
  readonly partitions: PartitionLog[]
}

export type Outcome = 'ok' | 'not_stored' | 'unknown'

/** The result for one record of an append. */
export interface RecordResult {
  readonly outcome: Outcome
  readonly place?: Place | undefined
  readonly isDuplicate?: boolean
}

/** The union of all answers. A call that fails keeps the part that it had received. */
export interface Answer {
  results?: readonly RecordResult[]
  records?: SeenRecord[]
  /** The time at which a scheduled record is due, by the cluster's clock. */
  due?: number
  isCancelled?: boolean
  /** Whether a wait has ended with a job that is done. */
  isDone?: boolean
  /** The places of the records that are parked, or wait for a retry. */
  failed?: readonly Place[]
  /** Null if the group has no commit. */
  commit?: { readonly offset: number; readonly metadata: string } | null
  /** The last index of each Raft group in a backup. */
  cut?: ReadonlyMap<number, number>
  /** The names of the records whose values are in a file of a node. */
  names?: ReadonlySet<string>
}

export interface Attempt<O extends Op = Op> {
  readonly id: number
  readonly caller: number
  readonly way: Way
  readonly request: Request<O>
  readonly beganMs: number
  endedMs: number
  outcome: Outcome
  error?: { readonly code: string; readonly message: string }
  /** The node that answered. */
  node?: number | undefined
  readonly answer: Answer
}

/** One run of a handler. */
export interface Handling {
  /** The id of the worker's call. */
  readonly worker: number
  readonly topic: string
  readonly group: string
  readonly record: SeenRecord
  readonly fence: number
  /** The lease of a record that was taken over HTTP. Undefined for a member with a stream. */
  readonly leaseMs: number | undefined
  readonly beganMs: number
  /** When the handler is going to end, unless its process dies. */
  readonly dueMs: number
  endedMs: number
  /** Undefined if the worker was killed first. */
  ending?: Ending
  /** Whether the handler's signal had fired when it ended, so that its ending does not count. */
  isAborted?: boolean
  /** When the cluster confirmed the settlement. */
  confirmedMs: number
  /** When the cluster refused the settlement, because the worker no longer had the record. */
  lostMs?: number | undefined
  /** Whether a restore may have undone the handling. It then explains other events, and is not judged. */
  readonly isUncertain?: boolean
}

export interface History {
  readonly topics: readonly TopicLog[]
  /** In the order in which they began. */
  readonly attempts: readonly Attempt[]
  /** In the order in which they began. */
  readonly handlings: readonly Handling[]
  readonly letters: readonly Letter[]
  /** The differences between replicas that the observer has seen. */
  readonly divergences: readonly string[]
  /** The deduplication window of all callers. */
  readonly idWindowMs: number
  /** The largest difference between two clocks. */
  readonly skewMs: number
}
