/** What producers, workers and the checker of the jobs agree on. */
/** Programs notice new partitions after this time. */
export const TOPIC_AGE_MS = 5_000
export const TOPIC = 'jobs'
export const GROUP = 'workers'

export interface Job {
  readonly key: string
  /** Rises with each append. */
  readonly number: number
}

export interface WorkerSettings {
  readonly members: number
}

/** An event that a worker process records. */
export interface JobEvent {
  readonly type: 'start' | 'done' | 'failed' | 'lost'
  readonly member: number
  readonly partition: number
  readonly offset: number
  readonly key: string
  readonly number: number
  readonly attempt: number
  readonly fence: number
  /** By `machineMs`, the clock that all processes share. */
  readonly atMs: number
}

/** What one process wrote. */
export interface WorkerLog {
  readonly process: number
  readonly events: readonly JobEvent[]
  /** When it was killed, by `machineMs`; undefined: it ended by itself. */
  readonly killedMs: number | undefined
}

/** A record that was appended. */
export interface AppendedJob {
  readonly partition: number
  readonly offset: number
  /** When its partition took it, in milliseconds since 1970. */
  readonly timestamp: number
}
