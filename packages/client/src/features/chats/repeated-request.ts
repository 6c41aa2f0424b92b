/**
 * Recognises a request that a turn has answered already. A proxy may repeat a request, and two windows may both send the result
 * of a tool. The model, and above all an approved tool, must run only once. Pure.
 */
import { isDeepEqualData, type UIMessage, type UIMessageChunk } from 'ai'
import type { Turn, TurnLog } from './turn-log.ts'

const WITHOUT_CONTENT: readonly UIMessageChunk['type'][] = [
  'start',
  'start-step',
  'finish-step',
  'finish',
  'abort',
  'error',
]

/** The turn that has answered the same question, or has continued the same message from the same point. */
export function earlierTurn(
  log: Pick<TurnLog, 'turns' | 'messages'>,
  messages: readonly UIMessage[],
): Turn | undefined {
  const last = messages.at(-1)!
  // An older question may be asked again, by editing it back.
  if (last.role !== 'assistant') return isDeepEqualData(messages, log.messages) ? log.turns.at(-1) : undefined
  const progress = progressOf(last)
  return log.turns.findLast(turn => turn.last.id === last.id && progressOf(turn.last) === progress)
}

/** Whether an answer has changed the page's message. If it has not, the user's retry looks like a repetition. */
export function hasContent(chunks: readonly UIMessageChunk[]): boolean {
  return chunks.some(({ type }) => !WITHOUT_CONTENT.includes(type) && type !== 'message-metadata')
}

/** It is the same for an approval and a denial, and for different results of a tool. */
function progressOf({ parts }: UIMessage): string {
  return parts.map(part => ('state' in part ? part.state : part.type)).join()
}
