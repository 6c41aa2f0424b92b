/** IPC messages between the `millrace tour` demo and its child processes. */
import type { SentBatch } from './timeline.ts'

/** Parameters of a tour child process, passed as JSON in its first argument. */
export interface TourJob {
  readonly urls: readonly string[]
  readonly topic: string
  readonly partitions: number
  readonly input: string
  readonly lines: number
  /** Path of the file in which the process logs each record that was acknowledged or read. */
  readonly ledger: string
}

export type ToProducer =
  /** Lets the tour's producer process continue past the first half of its lines. */
  | { readonly type: 'continue' }
  /** Asks the producer for its unacknowledged batch counts. */
  | { readonly type: 'report' }

export type FromProducer =
  /**
   * The producer of `millrace tour` has a third of its lines acknowledged. It will pause halfway until it gets
   * `continue`.
   */
  | { readonly type: 'underway' }
  | { readonly type: 'inflight'; readonly batches: readonly number[] }
  /** The producer of `millrace tour` has finished, and flushed its file of acknowledged records. */
  | { readonly type: 'done'; readonly batches: readonly SentBatch[]; readonly failures: readonly string[] }

export type FromConsumer = { readonly type: 'done'; readonly records: number }

/** Sends an IPC message to the tour's parent process. */
export function sendToTour(message: FromProducer | FromConsumer): Promise<void> {
  return new Promise((resolve, reject) => {
    if (process.send === undefined) return reject(new Error('this module is started by `millrace tour`'))
    process.send(message, (error: Error | null) => (error ? reject(error) : resolve()))
  })
}
