/** Reads a stored answer as the chunks that `useChat` expects. */
import { MillraceError } from '@millrace/record'
import { createUIMessageStream, type UIMessage, type UIMessageChunk } from 'ai'
import { END } from './answer-writer.ts'
import { chunksOfMessage } from './message-chunks.ts'
import { ValueReader, type ValueStream } from './stored-values.ts'

/** The reason `interrupted` keeps `useChat` from sending the results of tools, which would continue the answer. */
const STOPPED: readonly UIMessageChunk[] = [{ type: 'abort' }, { type: 'finish', finishReason: 'interrupted' }]

const ERROR_TEXTS: Readonly<Record<string, string>> = {
  STREAM_ABANDONED: 'This answer was interrupted. Please ask again.',
  UNKNOWN_STREAM: 'This answer is no longer stored.',
  STREAM_GONE: 'This answer is no longer stored.',
}

export class AnswerReader {
  readonly #values: ValueReader<UIMessageChunk | typeof END>
  /** Whether the last chunk that `useChat` would read has been yielded. */
  #hasEnded = false

  constructor(stream: ValueStream) {
    this.#values = new ValueReader(stream)
  }

  /** The chunks up to now, with adjacent deltas joined. Transient data is only for those who watch it arrive. */
  async stored(): Promise<readonly UIMessageChunk[]> {
    const chunks: UIMessageChunk[] = []
    for await (const chunk of this.#read({ live: false })) {
      if ('transient' in chunk && chunk.transient === true) continue
      const both = joined(chunks.at(-1), chunk)
      if (both === undefined) chunks.push(chunk)
      else chunks[chunks.length - 1] = both
    }
    return chunks
  }

  /** The chunks that {@link stored} has not returned, until the answer ends. */
  async *live(signal: AbortSignal): AsyncGenerator<UIMessageChunk> {
    if (!this.#hasEnded) yield* this.#read({ live: true, signal })
    if (!this.#hasEnded) yield* STOPPED
  }

  async *#read(options: { readonly live: boolean; readonly signal?: AbortSignal }): AsyncGenerator<UIMessageChunk> {
    try {
      for await (const chunk of this.#values.read({ ...options, waitMs: 0 })) {
        this.#hasEnded = chunk.type === END.type || chunk.type === 'error'
        if (chunk.type !== END.type) yield chunk
        if (this.#hasEnded) return
      }
    } catch (error) {
      const errorText = error instanceof MillraceError ? ERROR_TEXTS[error.code] : undefined
      if (errorText === undefined) throw error
      this.#hasEnded = true
      yield { type: 'error', errorText }
    }
  }
}

/** The stored chunks as a replay. `useChat` empties the message first, so that must include the message that they continue. */
export function replayOf(last: UIMessage, stored: readonly UIMessageChunk[]): readonly UIMessageChunk[] {
  return last.role === 'assistant' ? [...chunksOfMessage(last), ...stored] : stored
}

/** The messages of a turn with its answer, as far as that is stored. */
export async function withAnswer(
  messages: readonly UIMessage[],
  chunks: readonly UIMessageChunk[],
): Promise<UIMessage[]> {
  // A page shows the start of a step only with the next change.
  const shown = chunks.slice(0, chunks.findLastIndex(changesMessage) + 1)
  if (shown.length === 0) return [...messages]
  const last = messages.at(-1)!
  const isContinued = last.role === 'assistant'
  let answer: UIMessage | undefined
  // `readUIMessageStream` would copy the message for each chunk.
  await createUIMessageStream({
    originalMessages: [last],
    execute({ writer }) {
      for (const chunk of shown) writer.write(chunk)
    },
    onEnd({ responseMessage }) {
      answer = responseMessage
    },
  })
    .pipeTo(new WritableStream())
    // A page also keeps what it has, if a chunk does not fit the earlier ones.
    .catch(() => {})
  if (answer === undefined) return [...messages]
  // The AI SDK leaves undefined properties, which a page's messages have lost in JSON.
  return [...(isContinued ? messages.slice(0, -1) : messages), JSON.parse(JSON.stringify(answer))]
}

function changesMessage(chunk: UIMessageChunk): boolean {
  if (chunk.type === 'finish') return chunk.messageMetadata != null
  return !['start-step', 'finish-step', 'abort', 'error'].includes(chunk.type)
}

function joined(before: UIMessageChunk | undefined, chunk: UIMessageChunk): UIMessageChunk | undefined {
  if (chunk.type === 'tool-input-delta' && before?.type === chunk.type && before.toolCallId === chunk.toolCallId)
    return { ...chunk, inputTextDelta: before.inputTextDelta + chunk.inputTextDelta }
  if (chunk.type !== 'text-delta' && chunk.type !== 'reasoning-delta') return undefined
  if (before?.type !== chunk.type || before.id !== chunk.id) return undefined
  return { ...before, ...chunk, delta: before.delta + chunk.delta }
}
