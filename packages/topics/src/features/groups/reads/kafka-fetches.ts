/**
 * Tracks how far Kafka clients may have read a partition. A tool that sets offsets sends the same requests as a consumer, so
 * the only evidence that a commit skips records is that no client has fetched them.
 *
 * A record that a client has fetched must never count as skipped. A new leader therefore assumes that all earlier records
 * were fetched.
 */
import { GroupCommitSchema } from '@millrace/proto'
import type { GroupCommit } from '../state/consumer-change.ts'
import type { GroupsReplica } from './groups-replica.ts'

export class KafkaFetches {
  readonly #replica: GroupsReplica
  /** The last term in which this replica has led. */
  #term = 0
  /** No Kafka client has fetched a record at or above this offset. */
  #endOffset = 0

  constructor(replica: GroupsReplica) {
    this.#replica = replica
    replica.handle.observe(() => this.#followTerm())
    this.#followTerm()
  }

  /** Must be called before a client gets the records below `endOffset`. */
  note(endOffset: number): void {
    this.#endOffset = Math.max(this.#endOffset, endOffset)
  }

  /**
   * If a Kafka offset commit jumps over records that no client has fetched, sets `skippedFrom` so that flows count them
   * as cancelled rather than done. The replica must lead.
   */
  mark(commit: GroupCommit): GroupCommit {
    this.#followTerm()
    const isMarked = commit.offset > this.#endOffset && this.#replica.level.allows(GroupCommitSchema.field.skippedFrom)
    return isMarked ? { ...commit, skippedFrom: this.#endOffset } : commit
  }

  #followTerm(): void {
    const { leading, handle, highWatermark } = this.#replica
    if (!leading || handle.term === this.#term) return
    this.#term = handle.term
    this.note(highWatermark)
  }
}
