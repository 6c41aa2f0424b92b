/** The configuration of an `AppendLane`, and the actions that it asks its owner to perform. */

import type { BackoffConfig } from '../base/backoff.ts'
import type { Answer, Failure } from './answer.ts'
import type { LaneBatch } from './lane-slot.ts'

export interface LaneConfig extends BackoffConfig {
  /** Maximum batches in flight. At most `LIMITS.producerInflightBatchesMax`. */
  readonly inflightBatchesMax: number
  /** If the oldest in-flight batch gets no response for this long, all in-flight attempts count as lost. */
  readonly attemptTimeoutMs: number
}

/** The lane's injected source of randomness. */
export interface LaneRandom {
  /** Returns a random number in [0, 1). */
  random(): number
  /** A fresh producer id: 16 bytes. */
  producerId(): Uint8Array
}

export type LaneAction =
  /** Send the batch on the given connection, and pass the response and attempt number to the lane's `answer`. */
  | {
      readonly type: 'send'
      readonly link: number
      readonly attempt: number
      readonly batch: LaneBatch
      readonly producerId: Uint8Array
      readonly epoch: number
      readonly sequence: number
      /** Whether an earlier attempt with this sequence number may have been stored. */
      readonly retry: boolean
    }
  /** Report the batch's outcome to its callers. */
  | { readonly type: 'settle'; readonly batch: LaneBatch; readonly answer: Answer }
  /** Remove the rejected records from the batch, and report them to their callers as not stored. */
  | { readonly type: 'amend'; readonly batch: LaneBatch; readonly failure: Failure }
  /** Free the batch's bytes. */
  | { readonly type: 'release'; readonly batch: LaneBatch }
  /** Find the leader and connect to it, then call the lane's `linked`, `notFound` or `permanentFailure`. */
  | { readonly type: 'find' }
  /** Check the lane's connection, which has stopped responding. */
  | { readonly type: 'suspect'; readonly link: number }
