/**
 * Recognises a request that a turn has answered already. A proxy may repeat a request, and two windows may both send the result
 * of a tool. The model, and above all an approved tool, must run only once. Pure.
 */
import { isToolUIPart, type UIMessage, type UIMessageChunk } from 'ai'
import { isSameJson } from './same-json.ts'
import type { Turn, TurnLog } from './turn-log.ts'

export interface EarlierTurn extends Turn {
  /** Whether a chunk of its answer shows that the work is done. If an ended answer has none, the request is a retry. */
  readonly isEffect: (chunk: UIMessageChunk) => boolean
}

/** An answer of only these, and of data, may leave the page's message as it was. */
const WITHOUT_CONTENT = new Set(['start', 'start-step', 'finish-step', 'finish', 'abort', 'error', 'message-metadata'])

/** The turns that have answered the same question, continued the same message from the same point, or had the same approval. */
export function earlierTurns(
  log: Pick<TurnLog, 'turns' | 'messages'>,
  messages: readonly UIMessage[],
): readonly EarlierTurn[] {
  const last = messages.at(-1)!
  const found = (turn: Turn | undefined, isEffect: EarlierTurn['isEffect']): readonly EarlierTurn[] =>
    turn === undefined ? [] : [{ ...turn, isEffect }]
  // An older question may be asked again, by editing it back.
  if (last.role !== 'assistant') return isSameJson(messages, log.messages) ? found(log.turns.at(-1), isContent) : []
  const own = log.turns.filter(turn => turn.last.id === last.id)
  const progress = progressOf(last)
  return [
    ...found(
      own.findLast(turn => progressOf(turn.last) === progress),
      isContent,
    ),
    ...decidedCalls(last).flatMap(call =>
      found(
        own.findLast(turn => decidedCalls(turn.last).includes(call)),
        chunk => chunk.type.startsWith('tool-output-') && 'toolCallId' in chunk && chunk.toolCallId === call,
      ),
    ),
  ]
}

function isContent({ type }: UIMessageChunk): boolean {
  return !WITHOUT_CONTENT.has(type) && !type.startsWith('data-')
}

/** It is the same for an approval and a denial, and for different results and errors of a tool. */
function progressOf({ parts }: UIMessage): string {
  return parts.map(part => ('state' in part ? String(part.state).replace(/^output-.*/, 'output') : part.type)).join()
}

/** The tool calls that the user has approved or denied, and that have no result yet. */
function decidedCalls({ parts }: UIMessage): readonly string[] {
  return parts.flatMap(part => (isToolUIPart(part) && part.state === 'approval-responded' ? part.toolCallId : []))
}
