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
 * The end of a frame request that asks for the first committed entries which the peer can read, up to `index`. Term 0
 * matches no entry, so every version of the peer sends only entries that it has committed.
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

export type FrameRefusal = 'busy' | 'absent' | 'damaged' | 'differs'
