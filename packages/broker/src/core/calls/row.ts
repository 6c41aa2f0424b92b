/** An entry of the RPC routing table: how one unary method is run. */
import type { DescMethodUnary } from '@bufbuild/protobuf'
import type { RequestOf } from '../cluster/call-options.ts'
import type { Run } from '../cluster/node-call.ts'

export interface Row<M extends DescMethodUnary = DescMethodUnary> {
  readonly method: M
  readonly run: Run<M>
  /** Time limit of the calls to other nodes, with all attempts. */
  readonly limitMs: (request: RequestOf<M>) => number
  /** Whether the call is a long poll, which counts towards `limits.takesMax` instead of `limits.forwardsMax`. */
  readonly waits: boolean
  /**
   * How the call is treated when its caller exceeds its rate limits. Calls that settle records must not be delayed, or
   * the records would be redelivered to other members.
   */
  readonly aboveLimits: 'refused' | 'waits' | 'allowed'
}

/**
 * An RPC routing table entry with its method type erased. The function that built it has checked that method and
 * handler match.
 */
export interface AnyRow extends Omit<Row, 'run' | 'limitMs'> {
  readonly run: (...call: never) => unknown
  readonly limitMs: (request: never) => number
}

const LIMIT_MS = 10_000

/** Builds the routing table entry of an RPC method that any node can serve, or that does its own routing. */
export function onThisNode<M extends DescMethodUnary>(
  method: M,
  run: Run<M>,
  { limitMs = () => LIMIT_MS, waits = false, aboveLimits = 'refused' }: Partial<Omit<Row<M>, 'method' | 'run'>> = {},
): Row<M> {
  return { method, run, limitMs, waits, aboveLimits }
}
