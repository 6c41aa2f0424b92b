/** Turns an assistant message into the chunks from which `useChat` builds it again. Pure. */
import {
  type DynamicToolUIPart,
  getToolName,
  isToolUIPart,
  type ToolUIPart,
  type UIMessage,
  type UIMessageChunk,
} from 'ai'

type ToolPart = ToolUIPart | DynamicToolUIPart

/** The fields of a chunk, which JSON leaves out where they are undefined. */
type Fields = { readonly type: string } & Readonly<Record<string, unknown>>

export function chunksOfMessage({ id, metadata, parts }: UIMessage): readonly UIMessageChunk[] {
  return [
    { type: 'start', messageId: id, messageMetadata: metadata },
    ...parts.flatMap(chunksOfPart),
  ] as UIMessageChunk[]
}

function chunksOfPart(part: UIMessage['parts'][number], at: number): readonly Fields[] {
  if (isToolUIPart(part)) return chunksOfTool(part)
  if (part.type === 'step-start') return [{ type: 'start-step' }]
  // Files, sources and data have the same fields as their chunks.
  if (part.type !== 'text' && part.type !== 'reasoning') return [{ ...part }]
  const { type, text, state, providerMetadata } = part
  const id = (part.type === 'reasoning' && part.id) || `earlier-${at}`
  const citations = part.type === 'text' ? part.citations : undefined
  return [
    { type: `${type}-start`, id, providerMetadata },
    { type: `${type}-delta`, id, delta: text },
    ...(state === 'streaming' ? [] : [{ type: `${type}-end`, id, citations }]),
  ]
}

/** A call that has its result must not get the chunk `tool-input-available`, which would run `onToolCall` again. */
function chunksOfTool(part: ToolPart): readonly Fields[] {
  const { toolCallId, title, toolMetadata, providerExecuted, input } = part
  const dynamic = part.type === 'dynamic-tool' || undefined
  const call = { toolCallId, toolName: getToolName(part), title, toolMetadata, providerExecuted, dynamic }
  const start = { type: 'tool-input-start', ...call, providerMetadata: part.callProviderMetadata }
  const delta = (inputTextDelta: string | undefined): readonly Fields[] =>
    inputTextDelta === undefined ? [] : [{ type: 'tool-input-delta', toolCallId, inputTextDelta }]
  switch (part.state) {
    case 'input-streaming':
      return [{ ...start, inputEncoding: part.inputEncoding }, ...delta(part.rawInput)]
    case 'output-available': {
      const { output, preliminary, resultProviderMetadata: providerMetadata } = part
      const result = {
        type: 'tool-output-available',
        toolCallId,
        output: output ?? null,
        preliminary,
        providerMetadata,
      }
      return [start, ...delta(JSON.stringify(input)), ...chunksOfApproval(part), result]
    }
    case 'output-error': {
      const { errorText, resultProviderMetadata: providerMetadata } = part
      const failure = { type: 'tool-input-error', ...call, input: input ?? null, errorText, providerMetadata }
      return [start, ...chunksOfApproval(part), failure]
    }
    default: {
      const denial = part.state === 'output-denied' ? [{ type: 'tool-output-denied', toolCallId }] : []
      return [{ ...start, type: 'tool-input-available', input }, ...chunksOfApproval(part), ...denial]
    }
  }
}

function chunksOfApproval({ toolCallId, approval }: ToolPart): readonly Fields[] {
  if (approval === undefined) return []
  const { id: approvalId, approved, reason, requestReason, descriptor, ...others } = approval
  const request = { approvalId, toolCallId, reason: requestReason, approvalDescriptor: descriptor }
  return [
    { ...others, type: 'tool-approval-request', ...request },
    ...(approved === undefined ? [] : [{ type: 'tool-approval-response', approvalId, approved, reason }]),
  ]
}
