/** An answer is a stream of the AI SDK's chunks. Its writer holds a lease, so the stream ends if the writer dies. */
import { type ModelMessage, streamText, toUIMessageStream, type UIMessageChunk } from 'ai'
import { json, MillraceError, type Stream, type StreamReadOptions } from 'millrace'
import { client, TOPIC } from './cluster.ts'
import { model } from './model.ts'

export type Answer = Stream<UIMessageChunk>

const answers = client.topic(TOPIC, { value: json<UIMessageChunk>() })

export function answerOf(chat: string, id: string): Answer {
  return answers.stream(`${chat}/${id}`)
}

/**
 * Runs the model, unless another request has created the stream. Each chunk is stored once, also if a node fails.
 *
 * @param prepare returns the prompt
 */
export async function writeAnswer(handle: Answer, prepare: () => Promise<ModelMessage[]>): Promise<void> {
  await using answer = handle
  if (!(await answer.create({ leaseMs: 10_000 })).created) return
  const { stream } = streamText({ model, messages: await prepare(), abortSignal: answer.signal })
  for await (const chunk of toUIMessageStream({ stream, sendStart: false })) await answer.append(chunk)
  await answer.close()
}

/** Replays an answer from its beginning. The last chunk says in `note` why the answer is incomplete. */
export async function* chunksOf(chat: string, id: string, options: StreamReadOptions): AsyncGenerator<UIMessageChunk> {
  yield { type: 'start', messageId: id }
  let note: string | undefined
  try {
    for await (const { value } of answerOf(chat, id).read({ ...options, waitMs: 0 })) {
      if (value.type === 'finish') note ??= ''
      else if (value.type === 'error') note = value.errorText
      else yield value
    }
  } catch (error) {
    const code = error instanceof MillraceError ? error.code : undefined
    if (code === 'STREAM_ABANDONED') note ??= 'This answer was interrupted. Please ask again.'
    else if (code === 'UNKNOWN_STREAM' || code === 'STREAM_GONE') note = 'This answer was deleted.'
    else throw error
  }
  yield { type: 'finish', messageMetadata: { note: note ?? 'Stopped.' } }
}
