/**
 * An answer is a stream of the AI SDK's chunks. It is over when the stream is closed by its writer, a server
 * that was asked to stop it, or a server that finds the writer dead.
 */
import { type ModelMessage, streamText, toUIMessageStream, type UIMessageChunk } from 'ai'
import { json, MillraceError, type Stream } from 'millrace'
import { client, TOPIC } from './cluster.ts'
import { model } from './model.ts'

export type Answer = Stream<UIMessageChunk>

/** A writer shows so often that it lives. This is also how it learns of a stop while the model is silent. */
const HEARTBEAT_MS = 2_000
/** Well above the time that a cluster needs to replace a leader, and above the difference between your clocks. */
const SILENCE_MS_MAX = 15_000

const HEARTBEAT: UIMessageChunk = { type: 'data-heartbeat', data: null, transient: true }
const INTERRUPTED: UIMessageChunk = { type: 'error', errorText: 'This answer was interrupted. Please ask again.' }

const answers = client.topic(TOPIC, { value: json<UIMessageChunk>() })

export function answerOf(chat: string, id: string): Answer {
  return answers.stream(`${chat}/${id}`)
}

/** Runs the model. Each chunk is stored once and in order, also if a node fails meanwhile. */
export async function writeAnswer(answer: Answer, messages: ModelMessage[]): Promise<void> {
  const ended = new AbortController()
  const heartbeat = setInterval(() => void answer.append(HEARTBEAT).catch(error => ended.abort(error)), HEARTBEAT_MS)
  try {
    const { stream } = streamText({ model, messages, abortSignal: ended.signal })
    for await (const chunk of toUIMessageStream({ stream })) {
      ended.signal.throwIfAborted()
      await answer.append(chunk)
    }
    await answer.close()
  } catch (error) {
    ended.abort(error)
    if (!isClosed(error)) throw error
  } finally {
    clearInterval(heartbeat)
  }
}

/** Works on any server: readers get the last chunk, and the writer's next append fails, which stops the model. */
export async function stopAnswer(answer: Answer): Promise<void> {
  if (!(await answer.describe()).closed) await closeWith(answer, { type: 'abort' })
}

/** Ends an answer whose writer has died or failed. */
export async function closeIfAbandoned(answer: Answer): Promise<void> {
  const { closed, updateTime } = await answer.describe()
  if (!closed && Date.now() - updateTime > SILENCE_MS_MAX) await closeWith(answer, INTERRUPTED)
}

/** As much as there is so far. */
export async function textOf(answer: Answer): Promise<string> {
  let text = ''
  for await (const { value } of answer.read()) if (value.type === 'text-delta') text += value.delta
  return text
}

async function closeWith(answer: Answer, last: UIMessageChunk): Promise<void> {
  try {
    await answer.close(last)
  } catch (error) {
    if (!isClosed(error)) throw error
  }
}

function isClosed(error: unknown): boolean {
  return error instanceof MillraceError && error.code === 'STREAM_CLOSED'
}
