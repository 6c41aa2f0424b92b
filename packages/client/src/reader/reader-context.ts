/** Context and options shared by the components of a read. */

import type { StatusBoard } from '../cluster/client-status.ts'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import type { ConnectionPool } from '../transport/connection.ts'
import type { TopicIdentity } from './topic-identity.ts'

/** State shared by all reads of a client. */
export interface ReaderContext {
  readonly directory: ClusterDirectory
  readonly connections: ConnectionPool
  readonly status: StatusBoard
  /** The format of read responses: `frames` are decoded by the client, and `records` by the broker. */
  readonly format: 'frames' | 'records'
  /** Default name of consumer group members. */
  readonly memberName: string
  /** A read of at least this many partitions uses one stream for all of them. */
  readonly mergeMin: number
  /** Timeout of a read's first connection. Reconnections are retried indefinitely. */
  readonly connectTimeoutMs: number
  /** How often a live read polls for new partitions. */
  readonly topicAgeMaxMs: number
  /** Fires when the client is closed. */
  readonly closed: AbortSignal
  readonly now: () => number
}

/** Options shared by all partitions of one read. */
export interface StreamOptions {
  readonly topic: string
  readonly identity: TopicIdentity
  readonly live: boolean
  readonly batchBytesMax: number
  /** Reads only records with this key. */
  readonly key?: Uint8Array | undefined
  /** Whether the reader gets the control records of streams. Default false. */
  readonly withControl?: boolean
  readonly signal: AbortSignal
}
