/** Types for calling unary methods from within a node. Routing is implemented in `calls/`. */
import type { DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf'
import type { CallRights } from '../../access/call-rights.ts'

export type RequestOf<M extends DescMethodUnary> = MessageShape<M['input']>

export type AnswerOf<M extends DescMethodUnary> = MessageShape<M['output']>

export interface CallOptions {
  /** The caller's permissions. Default: the node itself, which has all permissions. */
  readonly access?: CallRights
  /** Aborts the call. Default: the node's shutdown signal. */
  readonly signal?: AbortSignal
  /** Deadline on the `performance.now()` clock, capped by the method's own time limit. */
  readonly deadline?: number
  /** Whether another node forwarded the call. If so, it is served here or rejected, never forwarded again. */
  readonly forwarded?: boolean
  readonly whenLost?: WhenLost
}

/**
 * Registers a callback for when the response is known not to reach the caller. Used to undo effects such as leasing
 * records.
 */
export type WhenLost = (lost: () => void) => void

/** Routes a unary method to the responsible node and runs it there. */
export type NodeCall = <M extends DescMethodUnary>(
  method: M,
  request: MessageInitShape<M['input']>,
  options?: CallOptions,
) => Promise<AnswerOf<M>>
