/** What an `AppendLane` wants done, and its configuration: everything that crosses between it and the world. */

import type { BackoffConfig } from '../base/backoff.ts'
import type { Answer, Failure } from './answer.ts'
import type { LaneBatch } from './lane-slot.ts'

export interface LaneConfig extends BackoffConfig {
  /** Batches in flight at once; not above `LIMITS.producerInflightBatchesMax`. */
  readonly inflightBatchesMax: number
  /** Without an answer to the batch next in line for so long, all in flight count as lost. */
  readonly attemptTimeoutMs: number
}

/** Randomness, injected. */
export interface LaneRandom {
  /** 0 ≤ x < 1 */
  random(): number
  /** A fresh producer id: 16 bytes. */
  producerId(): Uint8Array
}

export type LaneAction =
  /** Send this batch on this link. Its answer comes back with the number of the attempt. */
  | {
      readonly type: 'send'
      readonly link: number
      readonly attempt: number
      readonly batch: LaneBatch
      readonly producerId: Uint8Array
      readonly epoch: number
      readonly sequence: number
      /** An earlier attempt of this batch under this number may have been stored. */
      readonly retry: boolean
    }
  /** Tell the caller. */
  | { readonly type: 'settle'; readonly batch: LaneBatch; readonly answer: Answer }
  /** Take the records that the failure names out of the batch, and tell their callers: they are not stored. */
  | { readonly type: 'amend'; readonly batch: LaneBatch; readonly failure: Failure }
  /** The batch's bytes are not needed any more. */
  | { readonly type: 'release'; readonly batch: LaneBatch }
  /** Find the leader and open a link to it; answer with `linked`, `notFound` or `permanentFailure`. */
  | { readonly type: 'find' }
  /** This link does not answer. */
  | { readonly type: 'suspect'; readonly link: number }
