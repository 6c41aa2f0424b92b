import * as ai from 'ai'
import { type Client, connect, json, MillraceError, type Stream, type StreamReadOptions } from 'millrace'
import { model } from './model.ts'

type Chunk = ai.UIMessageChunk
type Prepare = () => Promise<ai.ModelMessage[]>

export const client: Client = connect(process.env.MILLRACE_URL ?? 'http://127.0.0.1:7070', {
  token: () => process.env.MILLRACE_TOKEN,
  appendTimeoutMs: 60_000,
  connectTimeoutMs: 60_000,
})
// Encode as the AI SDK does: json() refuses a tool's NaN, Buffer or Error.
const answers = client.topic('chats', { value: { ...json<Chunk>(), encode: (chunk: Chunk) => JSON.stringify(chunk) } })
const running = new Set<Promise<void>>()

export function answerOf(owner: string, id: string): Stream<Chunk> {
  return answers.stream(`${owner}/${id}`)
}

/** Runs the model, unless the stream exists. */
export async function writeAnswer(handle: Stream<Chunk>, prepare: Prepare): Promise<void> {
  const written = write(handle, prepare)
  running.add(written)
  try {
    await written
  } catch (error) {
    if (codeOf(error) !== 'STREAM_CLOSED') throw error // Stop closes the stream.
  } finally {
    running.delete(written)
  }
}

export async function finishAnswers(): Promise<void> {
  while (running.size > 0) await Promise.allSettled(running)
}

async function write(handle: Stream<Chunk>, prepare: Prepare): Promise<void> {
  await using answer = handle
  if (!(await answer.create({ leaseMs: 45_000 })).created) return
  const failure = new AbortController()
  const abortSignal = AbortSignal.any([answer.signal, failure.signal])
  const { stream } = ai.streamText({ model, messages: await prepare(), abortSignal })
  using silence = setTimeout(() => failure.abort(new Error('The model hangs.')), 120_000)
  const pending: Promise<unknown>[] = []
  async function store(chunk: Chunk): Promise<void> {
    abortSignal.throwIfAborted()
    silence.refresh()
    pending.push(answer.append(chunk).catch(error => failure.abort(error)))
    if (pending.length === 1_000) await pending.shift()
  }
  await ai.toUIMessageStream({ stream, sendStart: false }).pipeTo(new WritableStream({ write: store }))
  await Promise.all(pending)
  abortSignal.throwIfAborted()
  await answer.close()
}

/** Replays an answer. The last chunk's `note` says why it is incomplete. */
export async function* chunksOf(owner: string, id: string, options: StreamReadOptions): AsyncGenerator<Chunk> {
  yield { type: 'start', messageId: id }
  let note: string | undefined
  let finish: Extract<Chunk, { type: 'finish' }> | undefined
  try {
    for await (const { value } of answerOf(owner, id).read({ ...options, waitMs: 0 })) {
      if (value.type === 'finish') finish = value
      else if (value.type === 'error') note = value.errorText
      else yield value
    }
  } catch (error) {
    const code = codeOf(error)
    if (code === 'STREAM_ABANDONED') note ??= finish ? '' : 'This answer was interrupted. Please ask again.'
    else if (code === 'UNKNOWN_STREAM' || code === 'STREAM_GONE') note = 'This answer is not stored.'
    else throw error
  }
  yield { ...finish, type: 'finish', messageMetadata: { note: note ?? (finish ? '' : 'Stopped.') } }
}

/** POST starts the answer `?id=`, GET resumes it, and DELETE stops it. */
export async function serveAnswer(
  request: Request,
  user: string,
  waitUntil?: (written: Promise<void>) => void,
): Promise<Response> {
  const { method, signal, url } = request
  const id = new URL(url).searchParams.get('id') ?? ''
  if (!/^[\w-]{1,64}$/.test(id)) return new Response('Invalid id.', { status: 400 })
  if (method === 'DELETE') return Response.json(await answerOf(user, id).close())
  if (method === 'POST') {
    const prompt = await messagesOf(request)
      .then(promptOf)
      .catch(() => undefined)
    if (prompt === undefined) return new Response('Invalid messages.', { status: 400 })
    const created = Promise.withResolvers<void>()
    const written = writeAnswer(answerOf(user, id), async () => {
      created.resolve()
      return prompt
    })
    const logged = written.catch(console.error)
    waitUntil?.(logged)
    await Promise.race([created.promise, written])
  }
  const stream = ai.createUIMessageStream({
    async execute({ writer }) {
      for await (const chunk of chunksOf(user, id, { live: true, signal })) writer.write(chunk)
    },
    onError(error) {
      if (!signal.aborted) console.error(error)
      return 'The answer cannot be read.'
    },
  })
  return ai.createUIMessageStreamResponse({ stream, keepAliveMs: 15_000 })
}

async function messagesOf(request: Request): Promise<ai.UIMessage[]> {
  const body = (await request.json()) as { messages: unknown }
  return ai.validateUIMessages({ messages: body.messages })
}

/** Leaves out answers that were stopped before their first word, since providers refuse empty messages. */
export function promptOf(messages: readonly ai.UIMessage[]): Promise<ai.ModelMessage[]> {
  const said = messages.filter(({ parts }) =>
    parts.some(part => (part.type === 'text' ? part.text !== '' : part.type !== 'step-start')),
  )
  return ai.convertToModelMessages(said, { ignoreIncompleteToolCalls: true })
}

function codeOf(error: unknown): string | undefined {
  return error instanceof MillraceError ? error.code : undefined
}
