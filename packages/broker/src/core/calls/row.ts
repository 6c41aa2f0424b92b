/** A row of the table of calls: how one unary method is run. */
import type { DescMethodUnary } from '@bufbuild/protobuf'
import type { RequestOf, Run } from '../cluster/node-call.ts'

export interface Row<M extends DescMethodUnary = DescMethodUnary> {
  readonly method: M
  readonly run: Run<M>
  /** Time limit of the calls to other nodes, with all attempts. */
  readonly limitMs: (request: RequestOf<M>) => number
  /** Whether it waits on purpose, and counts towards `limits.takesMax` instead of `limits.forwardsMax`. */
  readonly waits: boolean
  /**
   * What becomes of a call whose caller has used more than its limits allow. One that settles what it was given must not wait,
   * since others would get that meanwhile.
   */
  readonly aboveLimits: 'refused' | 'waits' | 'allowed'
}

/** A row of any method. The functions that build rows have checked that method and handler match. */
export interface AnyRow extends Omit<Row, 'run' | 'limitMs'> {
  readonly run: (...call: never) => unknown
  readonly limitMs: (request: never) => number
}

const LIMIT_MS = 10_000

/** A method with rules of its own, or one that any node answers. */
export function onThisNode<M extends DescMethodUnary>(
  method: M,
  run: Run<M>,
  { limitMs = () => LIMIT_MS, waits = false, aboveLimits = 'refused' }: Partial<Omit<Row<M>, 'method' | 'run'>> = {},
): Row<M> {
  return { method, run, limitMs, waits, aboveLimits }
}
