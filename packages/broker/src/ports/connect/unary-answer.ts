/** Final permission and memory checks on a unary response before it is sent. */
import type { DescMethodUnary } from '@bufbuild/protobuf'
import { SMALL_BYTES_MAX } from '../../access/allowance.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { messageBytes } from '../../base/support/message-bytes.ts'
import { changesNothing } from '../../calls/node-calls.ts'

/**
 * Charges a large response to the memory budget until it is encoded. The response to a write is never rejected.
 *
 * @param mayRefuse false if the request has already had an effect through another method
 * @throws MillraceError THROTTLED, or an access error if the caller lost its permission meanwhile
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
