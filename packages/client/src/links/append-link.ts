/**
 * A way to hand batches to one node. Two kinds: a long-lived bidirectional stream with many batches in flight, and unary
 * calls for where there are no such streams (browsers, load balancers). A link ends with its first error; its users are
 * notified once, and open a new one.
 */
import type { MillraceError } from '@millrace/record'
import type { Answer } from '../lane/answer.ts'

/** The batch is stored only if this is the partition's next offset. */
export interface PartitionExpectation {
  readonly partitionOffset: number
}

/** The batch is stored only if the partition has no record of a key behind an offset. */
export interface BatchCondition {
  /** The first record of the batch that has the key, from 0. */
  readonly record: number
  /** Records under the condition, from that one on. */
  readonly count: number
  /** −1: the partition must have no record of the key at all. */
  readonly after: number
  /** The timeline of the record at `after`. The condition fails if that record is lost. Undefined skips this check. */
  readonly timeline?: number | undefined
  /** When the record at `after` was appended. The condition fails if another record has that offset. Undefined skips this check. */
  readonly timestamp?: number | undefined
}

/** One batch as it goes on the wire. */
export interface BatchRequest {
  readonly topic: string
  /** Of the topic that is meant, since its name can be given to another one. 0: whichever has the name. */
  readonly topicId: number
  readonly partition: number
  readonly producerId: Uint8Array
  readonly epoch: number
  readonly sequence: number
  /** An earlier attempt may have been stored. */
  readonly retry: boolean
  readonly expect: PartitionExpectation | undefined
  readonly conditions: readonly BatchCondition[]
  readonly bytes: Uint8Array
  readonly crc: number
  readonly count: number
  readonly codec: number
  /** When its callers give up, by `runningMs`. */
  readonly deadline: number
}

export interface AppendLink {
  readonly id: number
  readonly url: string
  /** Batches of one partition that may be unanswered. */
  readonly inflightBatchesMax: number
  /** Resolves once batches may be sent; rejects with MillraceError where there is no way to the node. */
  readonly ready: Promise<void>
  /** Calls `answered` at most once, never synchronously; not at all if the link ends before. */
  send(request: BatchRequest, answered: (answer: Answer) => void): void
  /** Calls back when the link has ended; at once if it has. */
  onEnd(ended: (reason: MillraceError) => void): void
  /** No answer came for a while: ends the link if nothing at all came. */
  suspect(): void
  /** Answers batches that are due by `now` and have not left yet as not stored, synchronously. They never leave. */
  recall?(now: number): void
  close(): void
}
