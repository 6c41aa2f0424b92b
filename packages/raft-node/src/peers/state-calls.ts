/**
 * The RPC with which a replica that has lost its state requests another replica's. The response says whether it will be
 * sent; the state itself arrives as a snapshot call in the other direction (`SnapshotOffer.stateOnly`).
 */
import type { LogIndex, ReplicaId } from '@millrace/raft-core'

/** A replica's request for the state of another replica. */
export interface StateRequest {
  /** The Raft group's id. */
  readonly group: number
  /** The requesting replica. */
  readonly from: ReplicaId
  /** The replica that is asked for its state. */
  readonly to: ReplicaId
  /** The minimum index that the requested state must cover. */
  readonly least: LogIndex
}

/**
 * The response to a state request. `coming`: the state will be sent. `behind`: the peer has not applied index `least`.
 * `absent`: the peer's replica does not exist, has no state either, or has halted.
 */
export type StateAnswer = 'coming' | 'behind' | 'absent'
