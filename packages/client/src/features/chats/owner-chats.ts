/** The routes for the chats of one owner. A chat is the streams `OWNER/CHAT/turns` and `OWNER/CHAT/ANSWER`. */
import { checkOptions, MillraceError } from '@millrace/record'
import type { UIMessage } from 'ai'
import { AnswerReader, replayOf, withAnswer } from './answer-reader.ts'
import { type Answer, AnswerWriter } from './answer-writer.ts'
import { type ChatRequest, checkChatId, isChatId, Refusal, readChatRequest } from './chat-request.ts'
import { earlierTurns } from './repeated-request.ts'
import { eventResponse } from './responses.ts'
import { isSameJson } from './same-json.ts'
import type { ValueStream } from './stored-values.ts'
import { TurnLog } from './turn-log.ts'

/** Options of `send()`. */
export interface SendOptions {
  /** Keeps the server alive until the answer is stored: `after` of Next.js, or `waitUntil` of a serverless host. */
  readonly waitUntil?: ((stored: Promise<void>) => void) | undefined
}

export interface ChatsContext extends Readonly<Record<'leaseMs' | 'silenceMs' | 'requestBytesMax', number>> {
  /** Returns a new handle for a stream of the topic. */
  readonly stream: (name: string) => ValueStream
  readonly onError: (error: unknown) => void
  /** Registers work that `Chats.finished` waits for. */
  readonly track: <T>(work: Promise<T>) => Promise<T>
}

/** A request starts over if another one has added a turn meanwhile. */
const ATTEMPTS_MAX = 5

/**
 * The chats of one owner, who cannot name those of another. Routes answer a bad request with a status from 400 to 499, and
 * throw a `MillraceError` if the cluster fails or refuses. A chat's id has 1 to 128 letters, digits, hyphens or underscores.
 */
export class OwnerChats<M extends UIMessage = UIMessage> {
  readonly #context: ChatsContext
  readonly #owner: string

  /** Use `chats.of(owner)`. */
  constructor(context: ChatsContext, owner: string) {
    this.#context = context
    this.#owner = owner
  }

  /**
   * The route for `POST /api/chat`. It stores the page's messages, stops the answer before, and starts `answer`, which goes on
   * if the page leaves. A repeated request gets the same answer.
   *
   * The body has the chat's `id`, and all `messages`, which replace the stored ones. With one `message` instead, the stored
   * chat is kept up to the message with the same id.
   */
  async send(request: Request, answer: Answer<M>, options: SendOptions = {}): Promise<Response> {
    checkOptions('send()', options, ['waitUntil'])
    if (typeof answer !== 'function') throw new MillraceError('INVALID_ARGUMENT', 'answer: must be a function')
    const respond = async (): Promise<Response> => {
      const asked = await readChatRequest(request, this.#context.requestBytesMax)
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        const answerId = await this.#begin(asked, answer, options)
        if (answerId !== undefined)
          return eventResponse(request, signal => this.#reader(asked.chatId, answerId).live(signal))
      }
      throw new Refusal(409, 'Other requests keep changing this chat. Please try again.')
    }
    return await this.#context.track(withRefusals(respond))
  }

  /** The route for `GET /api/chat/ID/stream`. It replays the newest answer and follows it. A chat without one gives 204. */
  resume(request: Request, chatId: string): Promise<Response> {
    return withRefusals(async () => {
      const turn = (await this.#log(chatId)).turns.at(-1)
      if (turn === undefined) return new Response(null, { status: 204 })
      const reader = this.#reader(chatId, turn.answer)
      const replay = replayOf(turn.last, await reader.stored())
      return eventResponse(request, async function* (signal) {
        yield* replay
        yield* reader.live(signal)
      })
    })
  }

  /** The route for Stop. It ends the newest answer in all windows, aborts its model on whichever server, and gives 204. */
  stop(chatId: string): Promise<Response> {
    return withRefusals(async () => {
      await this.#stop(chatId, (await this.#log(chatId)).turns.at(-1)?.answer)
      return new Response(null, { status: 204 })
    })
  }

  /**
   * The chat's messages for `useChat`, with the newest answer as far as it is stored. An unknown chat has none. Neither has one
   * whose beginning retention has removed: the routes then tell the page that it has expired.
   */
  async messages(chatId: string): Promise<M[]> {
    try {
      return isChatId(chatId) ? await this.#messages(chatId, await this.#log(chatId)) : []
    } catch (error) {
      if (isExpiry(error)) return []
      throw error
    }
  }

  /** A route for `EventSource`, with which other windows see new questions. Its events are {@link messages}: now, and at each request. */
  follow(request: Request, chatId: string): Promise<Response> {
    return withRefusals(async () => {
      const log = await this.#log(chatId)
      const messages = (): Promise<M[]> => this.#messages(chatId, log)
      return eventResponse(request, async function* (signal) {
        yield await messages()
        for await (const _ of log.follow(signal)) yield await messages()
      })
    })
  }

  /** @returns the id of the request's answer; undefined if another request has come first */
  async #begin(asked: ChatRequest, answer: Answer<M>, { waitUntil }: SendOptions): Promise<string | undefined> {
    const { leaseMs, silenceMs, onError, track } = this.#context
    const { chatId, body } = asked
    const log = await this.#log(chatId)
    const stored = asked.isWhole ? log.messages : await this.#messages(chatId, log)
    const messages = (asked.isWhole ? asked.messages : merged(stored, asked.messages[0]!)) as M[]
    const repeated = asked.asksAgain ? undefined : await this.#earlierAnswer(chatId, log, messages)
    if (repeated !== undefined) return repeated
    if (isOutdated(asked, stored))
      throw new Refusal(409, 'This chat has changed, perhaps in another window. Please reload it.')

    const before = log.turns.at(-1)?.answer
    const answerId = crypto.randomUUID()
    // The stream and its lease precede the turn, so no crash leaves a turn whose readers would wait indefinitely.
    const stream = this.#stream(chatId, answerId)
    let isWriting = false
    try {
      await stream.create({ leaseMs })
      if (!(await log.add(answerId, messages))) return undefined
      await this.#stop(chatId, before)
      const call = { messages, owner: this.#owner, chatId, body }
      const written = track(new AnswerWriter({ ...call, stream, answer, silenceMs, onError }).write())
      isWriting = true
      waitUntil?.(written)
      return answerId
    } finally {
      if (!isWriting) await stream[Symbol.asyncDispose]()
    }
  }

  /** @throws Refusal if the same tools were answered in another way */
  async #earlierAnswer(chatId: string, log: TurnLog, messages: readonly M[]): Promise<string | undefined> {
    for (const turn of earlierTurns(log, messages)) {
      const isOver = !(await isOpen(this.#stream(chatId, turn.answer)))
      if (isOver && !(await this.#reader(chatId, turn.answer).stored()).some(turn.isEffect)) continue
      if (isSameJson(turn.last, messages.at(-1))) return turn.answer
      throw new Refusal(409, 'This was answered already, perhaps in another window. Please reload the chat.')
    }
    return undefined
  }

  async #messages(chatId: string, { turns, messages }: TurnLog): Promise<M[]> {
    const turn = turns.at(-1)
    return turn === undefined
      ? []
      : ((await withAnswer(messages, await this.#reader(chatId, turn.answer).stored())) as M[])
  }

  async #stop(chatId: string, answerId: string | undefined): Promise<void> {
    if (answerId === undefined) return
    const stream = this.#stream(chatId, answerId)
    // `close` alone would create a stream that was erased.
    if (await isOpen(stream)) await stream.close()
  }

  #log(chatId: string): Promise<TurnLog> {
    return TurnLog.read(this.#stream(checkChatId(chatId), 'turns'))
  }

  #reader(chatId: string, answerId: string): AnswerReader {
    return new AnswerReader(this.#stream(chatId, answerId))
  }

  #stream(chatId: string, name: string): ValueStream {
    return this.#context.stream(`${encodeURIComponent(this.#owner)}/${chatId}/${name}`)
  }
}

/** A known message replaces its stored form and drops the later ones, as after an edit or a regeneration. */
function merged(stored: readonly UIMessage[], message: UIMessage): UIMessage[] {
  const at = stored.findIndex(({ id }) => id === message.id)
  return [...(at < 0 ? stored : stored.slice(0, at)), message]
}

/** Whether a request continues an answer that later messages have overtaken, or one of which a partial request lacks the context. */
function isOutdated({ messages, isWhole }: ChatRequest, stored: readonly UIMessage[]): boolean {
  const { role, id } = messages.at(-1)!
  const at = stored.findIndex(message => message.id === id)
  return role === 'assistant' && (at < 0 ? !isWhole : at < stored.length - 1)
}

async function isOpen(stream: ValueStream): Promise<boolean> {
  try {
    return !(await stream.describe()).closed
  } catch (error) {
    if (error instanceof MillraceError && (error.code === 'UNKNOWN_STREAM' || error.code === 'STREAM_GONE'))
      return false
    throw error
  }
}

async function withRefusals(respond: () => Promise<Response>): Promise<Response> {
  try {
    return await respond()
  } catch (error) {
    if (error instanceof Refusal) return new Response(error.message, { status: error.status })
    if (isExpiry(error)) return new Response('This chat has expired. Please begin a new one.', { status: 410 })
    throw error
  }
}

function isExpiry(error: unknown): boolean {
  return error instanceof MillraceError && error.code === 'STREAM_GONE'
}
