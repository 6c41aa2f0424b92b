/**
 * Requests of a replica that has lost its state for that of another one. The answer tells whether it will be sent; the state
 * itself arrives as a snapshot call in the other direction (`SnapshotOffer.stateOnly`).
 */
import type { LogIndex, ReplicaId } from '@millrace/raft-core'

export interface StateRequest {
  readonly group: number
  /** The replica that asks. */
  readonly from: ReplicaId
  readonly to: ReplicaId
  /** The state has to hold everything up to here. */
  readonly least: LogIndex
}

/**
 * `coming`: it will be sent. `behind`: it does not hold the entry `least`. `absent`: there is no such replica, its state is
 * missing too, or it has halted.
 */
export type StateAnswer = 'coming' | 'behind' | 'absent'
