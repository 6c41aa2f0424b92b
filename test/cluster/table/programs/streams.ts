/**
 * One chat after the other: each round appends a word, a live reader follows, and the chat is forked in the middle and closed
 * at the end. Readers, later reads and forks have each word once and in order.
 */
import { MillraceError, type Stream } from '@millrace/client'
import { type Finding, finding, type Span } from '../base/findings.ts'
import type { Feature } from '../base/program.ts'
import { named, type Value, WAIT_MS } from '../base/records.ts'

const WORDS = 6
const FORKED_AT = 2

interface Chat {
  readonly stream: Stream<Value>
  readonly fromMs: number
  /** The end of its last call. */
  toMs: number
  /** Those that were acknowledged. */
  readonly words: string[]
  readonly live: string[]
  isClosed?: boolean
  hasReaderEnded?: boolean
  fork?: { readonly stream: Stream<Value>; readonly words: readonly string[] }
}

export const streams: Feature = async program => {
  const { ledger } = program
  const topic = await program.createTopic('chats', true)
  const chats: Chat[] = []

  async function follow(chat: Chat): Promise<void> {
    for await (const { value } of chat.stream.read({ live: true })) chat.live.push(value.name)
    chat.hasReaderEnded = true
  }

  async function write(chat: Chat, word: number): Promise<void> {
    const name = `${chat.stream.name}/${word}`
    const { offset } = await program.write(name, () => chat.stream.append(named(name)))
    chat.words.push(name)
    if (word === FORKED_AT) {
      const [stream, own] = [await chat.stream.fork(`fork-of-${chat.stream.name}`, { at: offset }), `${name}/fork`]
      await program.write(own, () => stream.close(named(own)))
      chat.fork = { stream, words: [...chat.words, own] }
    }
    if (word < WORDS - 1) return
    await chat.stream.close()
    chat.isClosed = true
  }

  program.repeat('chats', async number => {
    if (number % WORDS === 0) {
      const chat = { stream: topic.stream(`chat-${number / WORDS}`), fromMs: Date.now(), toMs: 0, words: [], live: [] }
      chats.push(chat)
      follow(chat).catch(error => program.noteError(error, chat.fromMs))
    }
    const chat = chats.at(-1)!
    await write(chat, number % WORDS).finally(() => {
      chat.toMs = Date.now()
    })
  })

  /** Words whose outcome is unknown may be there or not. */
  const certain = (words: readonly string[]): string =>
    words.filter(name => ledger.get(name)?.outcome !== 'unknown').join()

  async function checkRead(stream: Stream<Value>, words: readonly string[], span: Span): Promise<Finding[]> {
    const read: string[] = []
    try {
      for await (const { value } of stream.read({ signal: AbortSignal.timeout(WAIT_MS) })) read.push(value.name)
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      return words.length === 0 ? [] : [finding('lost', `${stream.name} cannot be read: ${error.message}`, span)]
    }
    return certain(read) === words.join() ? [] : [finding('lost', `${stream.name} has [${read}], not [${words}]`, span)]
  }

  return async () => {
    const { findings } = await program.compare('chats')
    for (const chat of chats) {
      const { stream, words, live, fork } = chat
      findings.push(...(await checkRead(stream, words, chat)))
      if (fork !== undefined) findings.push(...(await checkRead(fork.stream, fork.words, chat)))
      if (new Set(live).size < live.length) findings.push(finding('wrong', `a reader got a word twice: [${live}]`))
      if (certain(live) !== words.join() || chat.isClosed !== chat.hasReaderEnded)
        findings.push(finding('missing', `the reader of ${stream.name} has only [${live}], or has not ended`, chat))
    }
    return findings
  }
}
