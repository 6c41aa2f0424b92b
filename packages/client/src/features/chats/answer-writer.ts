/** Runs the application's answer, and stores its chunks. It never depends on the request, which may end at any time. */
import { MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { convertToModelMessages, ModelMessage, UIMessage, UIMessageChunk } from 'ai'
import { promptOf } from './prompt.ts'
import { appendQueued, messagesOf, type ValueStream } from './stored-values.ts'

/** The input of an {@link Answer}. */
export interface AnswerCall<M extends UIMessage = UIMessage> {
  /** The chat as the page has it. It ends with the question, or with an assistant message whose tools have been answered. */
  readonly messages: M[]
  /**
   * Converts the messages for the model, with the options of `convertToModelMessages`. It leaves out the remains of stopped
   * answers that providers refuse.
   */
  readonly prompt: (
    options?: Omit<NonNullable<Parameters<typeof convertToModelMessages<M>>[1]>, 'ignoreIncompleteToolCalls'>,
  ) => Promise<ModelMessage[]>
  /** Pass it as `abortSignal`. It fires at Stop, at the next question, and when the answer cannot be stored. */
  readonly signal: AbortSignal
  /** The argument of `chats.of()`. Tools must check their input against it, since the page can forge that. */
  readonly owner: string
  /** The id of the chat. */
  readonly chatId: string
  /** The request's JSON, with the fields that the page has added. They are not validated. */
  readonly body: Readonly<Record<string, unknown>>
}

/** Produces one answer, usually with `toUIMessageStream({ stream: streamText(…).stream })` or `createUIMessageStream`. */
export type Answer<M extends UIMessage = UIMessage> = (
  call: AnswerCall<M>,
) => ReadableStream<UIMessageChunk> | PromiseLike<ReadableStream<UIMessageChunk>>

/** The last message of an answer that was not stopped. */
export const END = { type: 'millrace-end' } as const

/** The limit of one chunk, in characters of JSON. */
export const CHUNK_LENGTH_MAX: number = 16 * 1_048_576
/** The model is not read while this many characters wait to be stored. */
const QUEUED_LENGTH_MAX = 1_048_576

export interface WriterOptions<M extends UIMessage>
  extends Pick<AnswerCall<M>, 'messages' | 'owner' | 'chatId' | 'body'> {
  /** Holds the lease of the answer's stream. */
  readonly stream: ValueStream
  readonly answer: Answer<M>
  readonly silenceMs: number
  readonly onError: (error: unknown) => void
}

/** A failure whose message the page may see. */
class ShownError extends Error {}

export class AnswerWriter<M extends UIMessage> {
  readonly #options: WriterOptions<M>
  readonly #over = new AbortController()
  readonly #queue: string[] = []
  /** The characters that were queued since the queue was last empty. */
  #queuedLength = 0
  /** Settles when the queue is empty. After a failure it stays rejected. */
  #stored: Promise<void> | undefined
  #messageId: string | undefined

  constructor(options: WriterOptions<M>) {
    this.#options = options
  }

  /** Reports failures to `onError` instead of rejecting. Readers learn of them from the stream. */
  async write(): Promise<void> {
    const { stream, onError } = this.#options
    const stop = (): void => this.#over.abort(stream.signal.reason)
    stream.signal.addEventListener('abort', stop)
    if (stream.signal.aborted) stop()
    try {
      await this.#run().catch((error: unknown) => this.#fail(error))
      await this.#stored
      await stream.close([JSON.stringify(END)])
    } catch (error) {
      this.#over.abort(error)
      if (!(await isStopped(stream, error))) onError(error)
    } finally {
      stream.signal.removeEventListener('abort', stop)
      await stream[Symbol.asyncDispose]()
    }
  }

  async #run(): Promise<void> {
    const { answer, messages, owner, chatId, body } = this.#options
    const { signal } = this.#over
    signal.throwIfAborted()
    const prompt: AnswerCall<M>['prompt'] = options => promptOf(messages, options)
    const chunks = await this.#inTime(answer({ messages, prompt, signal, owner, chatId, body }))
    if (typeof chunks?.getReader !== 'function')
      throw new MillraceError('INVALID_ARGUMENT', 'answer: must return a stream, such as that of toUIMessageStream()')
    const reader = chunks.getReader()
    try {
      for (let next = await this.#inTime(reader.read()); !next.done; next = await this.#inTime(reader.read())) {
        this.#add(next.value)
        if (this.#queuedLength > QUEUED_LENGTH_MAX) await this.#stored
      }
    } catch (error) {
      // A source that has failed rejects this with the same error.
      reader.cancel(error).catch(() => {})
      throw error
    }
  }

  /** Ends the answer with an error for the page, unless it can no longer be written. */
  #fail(error: unknown): void {
    this.#over.signal.throwIfAborted()
    this.#over.abort(error)
    this.#options.onError(error)
    this.#enqueue({ type: 'error', errorText: error instanceof ShownError ? error.message : 'An error occurred.' })
  }

  /** Waits for the application, which may ignore the signal or hang. */
  async #inTime<T>(work: T | PromiseLike<T>): Promise<T> {
    const { silenceMs } = this.#options
    const { signal } = this.#over
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const abort = (): void => reject(signal.reason)
    const timer = setTimeout(
      () => reject(new ShownError(`The model has been silent for ${silenceMs / 1_000} s.`)),
      silenceMs,
    )
    signal.addEventListener('abort', abort)
    if (signal.aborted) abort()
    Promise.resolve(work).then(resolve, reject)
    try {
      return await promise
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
    }
  }

  /** The first chunk names the message, and no later one renames it: `useChat` would show a second message. */
  #add(chunk: UIMessageChunk): void {
    const isStart = chunk.type === 'start'
    if (this.#messageId === undefined) {
      const last = this.#options.messages.at(-1)!
      this.#messageId = last.role === 'assistant' ? last.id : (isStart && chunk.messageId) || crypto.randomUUID()
      if (!isStart) this.#enqueue({ type: 'start', messageId: this.#messageId })
    }
    this.#enqueue(isStart ? { ...chunk, messageId: this.#messageId } : chunk)
  }

  #enqueue(chunk: UIMessageChunk): void {
    // As in the AI SDK's own responses, a tool's NaN becomes null.
    const json = JSON.stringify(chunk)
    if (json.length > CHUNK_LENGTH_MAX)
      throw new ShownError(`A part of the answer (${chunk.type}) is above the limit of ${CHUNK_LENGTH_MAX >> 20} MiB.`)
    this.#queue.push(...messagesOf(json))
    this.#queuedLength += json.length
    if (this.#stored !== undefined) return
    this.#stored = this.#store()
    this.#stored.catch((error: unknown) => this.#over.abort(error))
  }

  async #store(): Promise<void> {
    // A chunk may be queued while the last call returns.
    while (this.#queue.length > 0) await appendQueued(this.#options.stream, this.#queue)
    this.#queuedLength = 0
    this.#stored = undefined
  }
}

/** Stop closes the stream, and an erasure removes it. A lease that has expired closes it too, but is a failure. */
async function isStopped(stream: ValueStream, error: unknown): Promise<boolean> {
  if (!(error instanceof MillraceError)) return false
  if (error.code !== 'STREAM_CLOSED') return error.code === 'UNKNOWN_STREAM'
  return await stream.describe().then(
    ({ abandoned }) => !abandoned,
    (later: unknown) => later instanceof MillraceError && later.code === 'UNKNOWN_STREAM',
  )
}
