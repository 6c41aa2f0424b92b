/** What the parts of a read share. */

import type { StatusBoard } from '../cluster/client-status.ts'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import type { ConnectionPool } from '../transport/connection.ts'
import type { TopicIdentity } from './topic-identity.ts'

/** Of all reads of a client. */
export interface ReaderContext {
  readonly directory: ClusterDirectory
  readonly connections: ConnectionPool
  readonly status: StatusBoard
  /** Frames are opened here; records have been decoded by the broker. */
  readonly format: 'frames' | 'records'
  /** What members of consumer groups are called that have no name. */
  readonly memberName: string
  /** Number of partitions from which on a read takes one stream for all of them, not one for each. */
  readonly mergeMin: number
  /** How long the first connection may take, in ms; later ones are retried indefinitely. */
  readonly connectTimeoutMs: number
  /** How often a live read looks for partitions that the topic has got meanwhile. */
  readonly topicAgeMaxMs: number
  /** Fires when the client is closed. */
  readonly closed: AbortSignal
  readonly now: () => number
}

/** What all partitions of one read share. */
export interface StreamOptions {
  readonly topic: string
  readonly identity: TopicIdentity
  readonly live: boolean
  readonly batchBytesMax: number
  /** Only records with this key. */
  readonly key?: Uint8Array | undefined
  /** Whether the reader gets the control records of streams. Default false. */
  readonly withControl?: boolean
  readonly signal: AbortSignal
}
