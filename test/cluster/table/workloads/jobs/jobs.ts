/** What producers, workers and the checker of the jobs agree on. */

export const TOPIC = 'tasks'
export const GROUP = 'workers'

export interface Job {
  readonly key: string
  /** Rises with each append. */
  readonly number: number
}

export interface DifficultJob {
  readonly name: string
  /** How long its handler keeps the event loop. */
  readonly blockMs?: number
  /** Whether its handler kills its process. */
  readonly kills?: boolean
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
}
