/**
 * The messages of a snapshot transfer: an offer, then chunks in one direction and acknowledgements in the other. The
 * two ends are `snapshot-sender.ts` and `snapshot-receiver.ts`; a transport only carries the messages.
 */
import type { SnapshotInfo } from '@millrace/log-store'
import type { ReplicaId, Term } from '@millrace/raft-core'

/** The first message of a snapshot transfer, which names the snapshot, its sender and its receiver. */
export interface SnapshotOffer {
  /** The Raft group's id. */
  readonly group: number
  /** The sending replica. */
  readonly from: ReplicaId
  /** The receiving replica. */
  readonly to: ReplicaId
  /** The term in which `from` leads. */
  readonly term: Term
  /** Identifies the snapshot's content, so that a transfer can resume an interrupted one with the same id. */
  readonly snapshotId: string
  /** The snapshot's log position, size and checksum. */
  readonly info: SnapshotInfo
  /**
   * Set if the receiver requested the sender's state, which replaces its own state but not its log. The sender need not
   * be the leader.
   */
  readonly stateOnly?: boolean
}

/** One piece of a snapshot in a transfer. */
export interface SnapshotChunk {
  /** Byte offset of the chunk in the snapshot's content. */
  readonly offset: number
  /** The chunk's bytes, owned by the receiver. */
  readonly data: Uint8Array
  /** CRC-32 of `data`. */
  readonly crc: number
  /** Whether this is the last chunk. */
  readonly done: boolean
}

/** The receiver's response to a snapshot's offer or chunk. */
export interface SnapshotAnswer {
  /** The receiver's term. If it is above the offer's term, the sender no longer leads. */
  readonly term: Term
  /** Bytes of the snapshot that the receiver has. In the first response, the offset at which to start. */
  readonly received: number
  /** Whether the receiver has durably stored the whole snapshot, or does not need it. */
  readonly done: boolean
  /** Why the snapshot is refused, which ends the call. */
  readonly refused?: string
}

/** The sender's side of a snapshot transfer. */
export interface SnapshotCall {
  /** Queues the next chunk. */
  send(chunk: SnapshotChunk): void
  /** Ends the call; no further events are reported. */
  close(): void
}

/** Events for the sender of a snapshot, delivered in order and never from inside `send`. */
export interface SnapshotCallEvents {
  /** Called with each response of the receiver. */
  answered(answer: SnapshotAnswer): void
  /** Called once if the snapshot call ends other than by `close`. No events follow. */
  ended(reason: string): void
}

/** The receiver's side of a snapshot transfer. */
export interface IncomingSnapshot {
  /** Called with each chunk, in order. */
  chunk(chunk: SnapshotChunk): void
  /** Called once when the snapshot call ends for any reason. No events follow. */
  ended(): void
}
