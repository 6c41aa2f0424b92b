/** The refusal of a call that a node outside the cluster has forwarded. */
import { MillraceError } from '@millrace/record'

/** The error is retryable, because it is passed on to the original client, which may succeed through another node. */
export function notAMember(node: number, refusingNode: number): MillraceError {
  const message = `node ${node} does not belong to the cluster, so node ${refusingNode} refuses its calls: use another node`
  return new MillraceError('NO_LEADER', message, { details: { refusedNode: node } })
}

/** Whether a peer has refused this node as a non-member. Its retries would only keep the client from another node. */
export function isRefusedAsNonMember(error: unknown): boolean {
  if (!(error instanceof MillraceError)) return false
  return error.details.refusedNode !== undefined || isRefusedAsNonMember(error.cause)
}
