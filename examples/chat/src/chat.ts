/** A chat is a stream of questions, each with the id of its answer. The server keeps nothing of it in memory. */
import { hash } from 'node:crypto'
import { convertToModelMessages, type ModelMessage, type UIMessage } from 'ai'
import { json, MillraceError, type Stream } from 'millrace'
import { answerOf, chunksOf, writeAnswer } from './answer.ts'
import { client, TOPIC } from './cluster.ts'

export interface Question {
  readonly id: string
  readonly text: string
  /** The id of the answer that is regenerated, or empty. */
  readonly replaces: string
}

interface Turn {
  readonly question: Question
  readonly answerId: string
}

export type Chat = Stream<Turn>

/** The model gets the question and twenty earlier turns. */
const PROMPT_MESSAGES_MAX = 41

const chats = client.topic(TOPIC, { value: json<Turn>() })

export function chatOf(user: string, id: string): Chat {
  return chats.stream(`${user}/${id}`)
}

/** Resolves with the id of the answer, which is written afterwards, whether or not a page is open. */
export async function ask(chat: Chat, question: Question): Promise<string> {
  // A repeated request means the same stream, so the model runs once.
  const answerId = hash('sha256', `${question.id}/${question.replaces}`).slice(0, 32)
  const stored = Promise.withResolvers<void>()
  const written = writeAnswer(answerOf(chat.name, answerId), async () => {
    await stop(chat)
    await chat.append({ question, answerId })
    stored.resolve()
    return promptOf(await messagesOf(chat))
  })
  await Promise.race([stored.promise, written])
  written.catch((error: unknown) => {
    const isStopped = error instanceof MillraceError && error.code === 'STREAM_CLOSED'
    if (!isStopped) process.stderr.write(`The answer ${answerId} failed: ${String(error)}\n`)
  })
  return answerId
}

/** Works on any server: the readers end, and the writer's signal aborts the model. */
export async function stop(chat: Chat): Promise<void> {
  const id = await newestAnswerId(chat)
  if (id !== undefined) await answerOf(chat.name, id).close()
}

export async function newestAnswerId(chat: Chat): Promise<string | undefined> {
  for await (const { value } of chat.read({ from: { last: 1 } })) return value.answerId
  return undefined
}

/** The messages up to the newest question. Pages get its answer by resuming. */
export async function messagesOf(chat: Chat): Promise<UIMessage[]> {
  const turns = new Map<string, Turn>()
  for await (const { value } of chat.read()) {
    turns.delete(value.question.id)
    turns.set(value.question.id, value)
  }
  const messages = Array.from(turns.values(), async ({ question: { id, text }, answerId }, at) => {
    const asked: UIMessage = { id, role: 'user', parts: [{ type: 'text', text }] }
    return at === turns.size - 1 ? [asked] : [asked, await messageOf(chat, answerId)]
  })
  return (await Promise.all(messages)).flat()
}

async function messageOf(chat: Chat, id: string): Promise<UIMessage> {
  let text = ''
  let metadata: unknown
  for await (const chunk of chunksOf(chat.name, id, {})) {
    if (chunk.type === 'text-delta') text += chunk.delta
    if (chunk.type === 'finish') metadata = chunk.messageMetadata
  }
  return { id, role: 'assistant', metadata, parts: text === '' ? [] : [{ type: 'text', text }] }
}

function promptOf(messages: readonly UIMessage[]): Promise<ModelMessage[]> {
  // An answer that was stopped at once is empty, and providers refuse empty messages.
  return convertToModelMessages(messages.slice(-PROMPT_MESSAGES_MAX).filter(({ parts }) => parts.length > 0))
}
