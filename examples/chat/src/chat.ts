/** A chat is a stream of questions, each with the id of its answer. The server keeps nothing of it in memory. */
import { randomUUID } from 'node:crypto'
import type { ModelMessage } from 'ai'
import { json, type Stream } from 'millrace'
import { answerOf, textOf, writeAnswer } from './answer.ts'
import { client, TOPIC } from './cluster.ts'

export interface Turn {
  readonly id: string
  readonly question: string
}

export type Chat = Stream<Turn>

/** How many earlier turns the model gets. */
const HISTORY_TURNS_MAX = 20

const chats = client.topic(TOPIC, { value: json<Turn>() })

export function chatOf(user: string, id: string): Chat {
  return chats.stream(`${user}/${id}`)
}

/** Resolves when the question is stored. The answer is written afterwards, whether or not a page is open. */
export async function ask(chat: Chat, question: string): Promise<void> {
  const history = await historyOf(chat)
  const id = randomUUID()
  const answer = answerOf(chat.name, id)
  // In this order, a reader that sees the question also finds its answer.
  await answer.create()
  await chat.append({ id, question })
  writeAnswer(answer, [...history, { role: 'user', content: question }]).catch((error: unknown) =>
    process.stderr.write(`The answer ${answer.name} failed: ${String(error)}\n`),
  )
}

async function historyOf(chat: Chat): Promise<ModelMessage[]> {
  const turns: Turn[] = []
  for await (const { value } of chat.read()) turns.push(value)
  const messages = turns.slice(-HISTORY_TURNS_MAX).map(
    async ({ id, question }): Promise<ModelMessage[]> => [
      { role: 'user', content: question },
      { role: 'assistant', content: await textOf(answerOf(chat.name, id)) },
    ],
  )
  // An answer that was stopped at once is empty, and providers refuse empty messages.
  return (await Promise.all(messages)).flat().filter(({ content }) => content !== '')
}
