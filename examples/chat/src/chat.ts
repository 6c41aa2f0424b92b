/** A chat is a stream of questions, each with the id of its answer. The server keeps nothing of it in memory. */
import { hash } from 'node:crypto'
import type { UIMessage } from 'ai'
import { json, MillraceError, type Stream } from 'millrace'
import { answerOf, chunksOf, client, promptOf, writeAnswer } from './answer.ts'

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

const chats = client.topic('chats', { value: json<Turn>() })

export function chatOf(user: string, id: string): Chat {
  return chats.stream(`${user}/${id}`)
}

/** Resolves with the id of the answer, which is written afterwards, whether or not a page is open. */
export async function ask(chat: Chat, question: Question): Promise<string> {
  // A repeated request means the same stream, so the model runs once.
  const answerId = hash('sha256', `${question.id}/${question.replaces}`).slice(0, 32)
  const stored = Promise.withResolvers<true>()
  const written = writeAnswer(answerOf(chat.name, answerId), async () => {
    const turns = await store(chat, { question, answerId })
    stored.resolve(true)
    return promptOf((await messagesOf(chat, turns)).slice(-PROMPT_MESSAGES_MAX))
  })
  // The request that has created the stream may have failed before it stored the turn.
  if (!(await Promise.race([stored.promise, written]))) await store(chat, { question, answerId })
  written.catch(console.error)
  return answerId
}

/** Adds a turn, and stops the answer before it. @returns the turns up to this one */
async function store(chat: Chat, turn: Turn): Promise<readonly Turn[]> {
  const isThis = ({ answerId }: Turn): boolean => answerId === turn.answerId
  if (!(await turnsOf(chat)).some(isThis)) await chat.append(turn)
  const turns = await turnsOf(chat)
  const at = turns.findIndex(isThis)
  if (at > 0) await answerOf(chat.name, turns[at - 1]!.answerId).close()
  return turns.slice(0, at + 1)
}

/** Works on any server: the readers end, and the writer's signal aborts the model. */
export async function stop(chat: Chat, answerId: string): Promise<void> {
  const answer = answerOf(chat.name, answerId)
  // This fails for an unknown answer, which `close` would create.
  await answer.describe()
  await answer.close()
}

export async function newestAnswerId(chat: Chat): Promise<string | undefined> {
  return (await turnsOf(chat)).at(-1)?.answerId
}

/** Includes replaced answers. A turn that two requests have stored counts once. */
export async function turnsOf(chat: Chat): Promise<readonly Turn[]> {
  const turns = new Map<string, Turn>()
  try {
    for await (const { value } of chat.read()) turns.set(value.answerId, value)
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'UNKNOWN_STREAM')) throw error
  }
  return [...turns.values()]
}

/** The messages up to the last question. Pages get its answer by resuming. */
export async function messagesOf(chat: Chat, turns: readonly Turn[]): Promise<UIMessage[]> {
  const shown: Turn[] = []
  for (const turn of turns) {
    // As in `useChat`, a regenerated answer drops the later messages.
    const replaced = shown.findIndex(({ question }) => question.id === turn.question.id)
    if (replaced >= 0) shown.length = replaced
    shown.push(turn)
  }
  const messages = shown.map(async ({ question: { id, text }, answerId }, at) => {
    const asked: UIMessage = { id, role: 'user', parts: [{ type: 'text', text }] }
    return at === shown.length - 1 ? [asked] : [asked, await messageOf(chat, answerId)]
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
