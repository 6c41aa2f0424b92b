/**
 * A link sends batches to one node, either over a long-lived bidirectional stream with many batches in flight, or by
 * unary calls where such streams are unavailable (browsers, load balancers). A link closes on its first error; its
 * users are notified once and open a new one.
 */
import type { MillraceError } from '@millrace/record'
import type { Answer } from '../lane/answer.ts'

/** The batch is stored only if this is the partition's next offset. */
export interface PartitionExpectation {
  readonly partitionOffset: number
}

/** The batch is stored only if the partition has no record of a key after a given offset. */
export interface BatchCondition {
  /** Index of the batch's first record with the key. */
  readonly record: number
  /** Number of consecutive records of the batch that the key condition covers. */
  readonly count: number
  /** The key must have no record after this offset. −1 means no record at all. */
  readonly after: number
  /**
   * Timeline of the record that the key condition refers to. The condition fails if that record is lost. Undefined
   * skips this check.
   */
  readonly timeline?: number | undefined
  /**
   * Append time of the record that the key condition refers to. The condition fails if another record has that offset.
   * Undefined skips this check.
   */
  readonly timestamp?: number | undefined
}

/** One batch as it goes on the wire. */
export interface BatchRequest {
  readonly topic: string
  /** The expected topic id, since a name can be reused. 0 accepts any topic with the name. */
  readonly topicId: number
  readonly partition: number
  readonly producerId: Uint8Array
  readonly epoch: number
  readonly sequence: number
  /** Whether an earlier attempt of this batch may have been stored. */
  readonly retry: boolean
  readonly expect: PartitionExpectation | undefined
  readonly conditions: readonly BatchCondition[]
  readonly bytes: Uint8Array
  readonly crc: number
  readonly count: number
  readonly codec: number
  /** When the batch times out, on the `runningMs` clock. */
  readonly deadline: number
}

export interface AppendLink {
  readonly id: number
  readonly url: string
  /** Maximum in-flight batches per partition. */
  readonly inflightBatchesMax: number
  /** Resolves once batches may be sent. Rejects with a MillraceError if the node is unreachable. */
  readonly ready: Promise<void>
  /** Sends a batch. Calls `answered` at most once, never synchronously, and not after the connection has closed. */
  send(request: BatchRequest, answered: (answer: Answer) => void): void
  /** Calls `ended` when the append connection closes, or immediately if it is already closed. */
  onEnd(ended: (reason: MillraceError) => void): void
  /**
   * Called when a batch's response is overdue. Closes the append stream if it has received nothing at all meanwhile.
   * Undefined for a link without a stream.
   */
  suspect?(): void
  /** Synchronously fails unsent batches whose deadline has passed as `not_stored`. They are never sent. */
  recall?(now: number): void
  close(): void
}
