/** The RPC that fetches locally damaged entries from another replica: requests, responses and limits. */
import type { LogPosition } from '@millrace/log-store'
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
