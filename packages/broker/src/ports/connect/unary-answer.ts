/** What is checked between the answer to a unary call and its way to the client. */
import type { DescMethodUnary } from '@bufbuild/protobuf'
import { SMALL_BYTES_MAX } from '../../access/allowance.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { messageBytes } from '../../base/support/message-bytes.ts'
import { changesNothing } from '../../calls/node-calls.ts'

/**
 * Counts a large answer until it is encoded. An answer that reports an effect always passes.
 *
 * @param mayRefuse false where the call has had an effect by another method
 * @throws MillraceError as `CallAccess.require`, if the caller has lost its permission meanwhile; THROTTLED
 */
export function checkedAnswer<T>(access: CallAccess, method: DescMethodUnary, answer: T, mayRefuse = true): T {
  const { holds } = access
  const bytes = messageBytes(answer)
  if (mayRefuse && changesNothing(method)) {
    access.recheck()
    if (bytes > SMALL_BYTES_MAX && !holds.hasSpareRoom('answer', bytes)) throw holds.refusal()
  }
  if (bytes > SMALL_BYTES_MAX) holds.prepare(bytes)
  return answer
}
