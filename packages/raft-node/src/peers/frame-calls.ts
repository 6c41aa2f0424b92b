/** The RPC that fetches locally damaged entries from another replica: requests, responses and limits. */
import type { LogIndex, ReplicaId, Term } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'

/** Maximum frame bytes in one repair response. A single larger frame is still sent. */
export const FETCH_CHUNK_BYTES_MAX: number = 1_048_576

/** Requests the entries from `first` on, provided that the peer's log contains the entry `last`. */
export interface FrameRequest {
  readonly group: number
  /** The requesting replica. */
  readonly from: ReplicaId
  readonly to: ReplicaId
  readonly first: LogIndex
  readonly last: { readonly index: LogIndex; readonly term: Term; readonly chain: number }
  readonly bytesMax: number
}

/**
 * The response to a request for frames. `busy`: too many requests. `absent`: the peer does not have the entries yet, or
 * has trimmed them. `damaged`: the peer cannot read them either. `differs`: the peer has a different entry at the last
 * index.
 */
export type FrameAnswer =
  /**
   * At least one frame, contiguous from the first requested index. Headers are verified; payloads are verified before
   * they are stored.
   */
  { readonly status: 'frames'; readonly frames: readonly Frame[] } | { readonly status: FrameRefusal }

export type FrameRefusal = 'busy' | 'absent' | 'damaged' | 'differs'
