/**
 * Converts a chat for the model. Complete steps stay exactly as the AI SDK converts them.
 *
 * Providers refuse the remains of an interrupted step: an empty message, a tool call without a result, reasoning that is unsigned
 * or that nothing follows, and references to items that the aborted request has never stored. The page keeps its messages, so
 * every later question would fail. Such a step is therefore reduced to its plain text, files and finished tools.
 */
import { convertToModelMessages, isToolUIPart, type ModelMessage, type UIMessage } from 'ai'

type Part = UIMessage['parts'][number]

const NO_RESULT = 'The tool was approved, but has not reported a result. It may or may not have run.'

export function promptOf<M extends UIMessage>(
  messages: readonly M[],
  options: Parameters<typeof convertToModelMessages<M>>[1],
): Promise<ModelMessage[]> {
  const repaired = messages.map((message, at) => {
    if (message.role !== 'assistant') return message
    return { ...message, parts: stepsOf(message.parts).flatMap(step => repairStep(step, at === messages.length - 1)) }
  })
  return convertToModelMessages(repaired, options)
}

function stepsOf(parts: readonly Part[]): readonly (readonly Part[])[] {
  const steps: Part[][] = [[]]
  for (const part of parts) {
    if (part.type === 'step-start') steps.push([])
    steps.at(-1)!.push(part)
  }
  return steps
}

/** @param isContinued whether the next answer continues the step's message, and so runs its approved tools */
function repairStep(step: readonly Part[], isContinued: boolean): readonly Part[] {
  const parts = step.flatMap((part): Part | [] => {
    if (!isToolUIPart(part)) return part
    if (part.state === 'approval-requested') return []
    if (part.state !== 'approval-responded' || !part.approval.approved || isContinued) return part
    return { ...part, state: 'output-error', errorText: NO_RESULT, approval: { ...part.approval, approved: true } }
  })
  const isWhole = !parts.some(part => isUnfinished(part, isContinued)) && endsWell(parts)
  return isWhole ? parts : parts.flatMap(part => plainPart(part, isContinued))
}

function isUnfinished(part: Part, isContinued: boolean): boolean {
  if (!isToolUIPart(part)) return 'state' in part && part.state === 'streaming'
  // A provider may deliver the result of its own tool in the next response.
  if (part.state === 'input-available') return !(isContinued && part.providerExecuted === true)
  return part.state === 'input-streaming' || (part.state === 'output-available' && part.preliminary === true)
}

function endsWell(parts: readonly Part[]): boolean {
  const last = parts.findLast(part => isReasoning(part) || isSaid(part))
  return last !== undefined && !isReasoning(last)
}

function isReasoning({ type }: Part): boolean {
  return type === 'reasoning' || type === 'reasoning-file'
}

function isSaid(part: Part): boolean {
  return part.type === 'text'
    ? part.text.trim() !== ''
    : part.type === 'file' || part.type === 'custom' || isToolUIPart(part)
}

/** The part without the provider's references, if it makes sense without them. */
function plainPart(part: Part, isContinued: boolean): Part | [] {
  if (part.type === 'text') return isSaid(part) ? { type: 'text', text: part.text } : []
  if (part.type === 'file') {
    const { providerMetadata: _, ...file } = part
    return file
  }
  if (!isToolUIPart(part)) return isReasoning(part) || part.type === 'custom' ? [] : part
  if (part.providerExecuted === true || isUnfinished(part, isContinued)) return []
  return { ...part, callProviderMetadata: undefined, resultProviderMetadata: undefined } as unknown as Part
}
