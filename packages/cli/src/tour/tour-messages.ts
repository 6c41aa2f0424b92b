/** IPC messages between the tour and its child processes. */
import type { SentBatch } from './timeline.ts'

/** Parameters of a tour child process, passed as JSON in its first argument. */
export interface TourJob {
  readonly urls: readonly string[]
  readonly topic: string
  readonly partitions: number
  readonly input: string
  readonly lines: number
  /** Path of the process's ledger file. */
  readonly ledger: string
}

export type ToProducer =
  /** Lets the producer continue past the halfway point. */
  | { readonly type: 'continue' }
  /** Asks the producer for its unacknowledged batch counts. */
  | { readonly type: 'report' }

export type FromProducer =
  /** A third of the lines are acknowledged. The producer will pause halfway until it gets `continue`. */
  | { readonly type: 'underway' }
  | { readonly type: 'inflight'; readonly batches: readonly number[] }
  /** The producer has finished and flushed its ledger file. */
  | { readonly type: 'done'; readonly batches: readonly SentBatch[]; readonly failures: readonly string[] }

export type FromConsumer = { readonly type: 'done'; readonly records: number }

/** Sends an IPC message to the tour's parent process. */
export function sendToTour(message: FromProducer | FromConsumer): Promise<void> {
  return new Promise((resolve, reject) => {
    if (process.send === undefined) return reject(new Error('this module is started by `millrace tour`'))
    process.send(message, (error: Error | null) => (error ? reject(error) : resolve()))
  })
}
