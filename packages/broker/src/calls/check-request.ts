/** Checks a request of a service: its lists, texts and numbers, and what its caller needs. */
import { type DescMethod, type Message, toBinary } from '@bufbuild/protobuf'
import { Permission } from '@millrace/proto'
import type { CallRights } from '../access/call-rights.ts'
import { checkNamedTopics } from '../access/named-topics.ts'
import { checksEachWrite, groupIn, needOf, needToBegin, showsState, streamIn, topicIn } from '../access/needs.ts'
import { checkFields } from './check-fields.ts'

/** @throws MillraceError, as `CallRights.require` and {@link checkFields} */
export function checkRequest(access: CallRights, method: DescMethod, message: Message): void {
  checkFields(method.input, message)
  const topic = topicIn(method, message)
  const stream = streamIn(method, message)
  if (checksEachWrite(method)) access.require(needToBegin(method))
  else if (stream !== undefined) access.requireStream(needOf(method), topic, stream)
  // Later messages of a stream leave the topic out.
  else if (topic === '' && access.topic !== '' && method.methodKind === 'bidi_streaming') access.recheck()
  else {
    const need = needOf(method)
    const isOpenState = need === Permission.KNOWN && showsState(method)
    access.require(isOpenState ? access.needForState : need, topic, groupIn(method, message))
  }
  checkNamedTopics(access, message)
}

/** Answers are only measured for callers with limits. */
export function sizeOf({ isLimited }: CallRights, method: DescMethod, answer: Message): number {
  return isLimited ? toBinary(method.output, answer).length : 0
}
