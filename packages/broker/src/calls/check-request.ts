/** Validates an RPC request's field limits and its caller's permissions. */
import { type DescMethod, type Message, toBinary } from '@bufbuild/protobuf'
import { Permission } from '@millrace/proto'
import type { CallRights } from '../access/call-rights.ts'
import { checkNamedTopics } from '../access/named-topics.ts'
import { checksEachWrite, groupIn, needOf, needToBegin, showsState, streamIn, topicIn } from '../access/needs.ts'
import { checkFields } from './check-fields.ts'

export function checkRequest(access: CallRights, method: DescMethod, message: Message): void {
  checkFields(method.input, message)
  const topic = topicIn(method, message)
  const stream = streamIn(method, message)
  if (checksEachWrite(method)) access.require(needToBegin(method))
  else if (stream !== undefined) access.requireStream(needOf(method), topic, stream)
  // Later messages of a stream omit the topic, so recheck the first message's permission.
  else if (topic === '' && access.topic !== '' && method.methodKind === 'bidi_streaming') access.recheck()
  else {
    const need = needOf(method)
    const isOpenState = need === Permission.KNOWN && showsState(method)
    access.require(isOpenState ? access.needForState : need, topic, groupIn(method, message))
  }
  checkNamedTopics(access, message)
}

/** Encoded size of a response. Returns 0 for callers without rate limits, to avoid encoding it twice. */
export function sizeOf({ isLimited }: CallRights, method: DescMethod, answer: Message): number {
  return isLimited ? toBinary(method.output, answer).length : 0
}
