/** The RPC that fetches locally damaged entries from another replica: requests, responses and limits. */
import type { LogPosition } from '@millrace/log-store'
import type { LogIndex, ReplicaId, Term } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'

/** Maximum frame bytes in one repair response. A single larger frame is still sent. */
export const FETCH_CHUNK_BYTES_MAX: number = 1_048_576

/** Requests the entries from `first` on, provided that the peer's log contains the entry `last`. */
export interface FrameRequest {
  /** The Raft group's id. */
  readonly group: number
  /** The requesting replica. */
  readonly from: ReplicaId
  /** The replica that is asked. */
  readonly to: ReplicaId
  /** Log index of the first requested entry. */
  readonly first: LogIndex
  /** The last requested entry. Unless the peer has committed it, its term and chain must match there. */
  readonly last: {
    /** The entry's log index. */
    readonly index: LogIndex
    /** The entry's term, or 0 to request only committed entries. */
    readonly term: Term
    /** The entry's chain checksum, or 0 if `term` is 0. */
    readonly chain: number
  }
  /** Maximum frame bytes in the response, which the peer caps at 1 MiB. A single larger frame is still sent. */
  readonly bytesMax: number
}

/**
 * Builds the upper bound of a repair request for any committed entries up to `index`. A peer sends uncommitted entries
 * only if the bound's term matches its log, which term 0 never does.
 */
export function committedUpTo(index: LogIndex): FrameRequest['last'] {
  return { index, term: 0, chain: 0 }
}

/**
 * The response to a request for frames. `busy`: too many requests. `absent`: the peer does not have the entries yet, or
 * has trimmed them. `damaged`: the peer cannot read them either. `differs`: the peer has a different entry at the last
 * index, or has not committed the entries that were requested as committed.
 */
export type FrameAnswer =
  | {
      /** Marks a response that has frames. */
      readonly status: 'frames'
      /** At least one frame, in log order. Headers are verified; payloads are verified before they are stored. */
      readonly frames: readonly Frame[]
      /**
       * The log position before the frames, in response to {@link committedUpTo}. Older peers omit it. Without it, the
       * frames begin at the first requested index.
       */
      readonly before?: LogPosition
    }
  | { readonly status: FrameRefusal }

/** Why a peer does not send the requested frames. */
export type FrameRefusal = 'busy' | 'absent' | 'damaged' | 'differs'
