/** A unary call that every node accepts. */
import type { Connection } from '../transport/connection.ts'
import { rpcError } from '../transport/rpc-error.ts'

export type AnyCall<T> = (connection: Connection, options: CallLimits) => Promise<T>

export interface CallLimits {
  readonly signal: AbortSignal
  readonly timeoutMs: number
}

/**
 * Probes a node with a read-only request before a non-idempotent call. A silently broken connection or a stopping node
 * would otherwise leave that call's outcome unknown.
 */
export async function probeNode({ cluster }: Connection, options: CallLimits): Promise<void> {
  try {
    await cluster.describeCluster({}, options)
  } catch (reason) {
    throw rpcError(reason, 'not-sent')
  }
}
