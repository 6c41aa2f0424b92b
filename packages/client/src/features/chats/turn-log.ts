/**
 * The history of one chat: a stream with a turn for each request that has run the model. A turn stores how its messages differ
 * from those of the turn before, so the history needs no answer but the newest.
 *
 * Invariant: a turn counts only if it names the newest counted turn as its base. Of concurrent requests one therefore wins,
 * and all servers agree which.
 */
import { MillraceError } from '@millrace/record'
import type { UIMessage } from 'ai'
import { isSameJson } from './same-json.ts'
import { appendQueued, messagesOf, ValueReader, type ValueStream } from './stored-values.ts'

interface StoredTurn {
  readonly answer: string
  /** The answer of the turn before; empty for the first. */
  readonly base: string
  /** The number of that turn's messages which stay. */
  readonly kept: number
  /** The first added message lacks this many parts, which are those of the message that it replaces. */
  readonly keptParts: number
  readonly added: readonly UIMessage[]
}

export interface Turn {
  /** Names the stream of the answer. */
  readonly answer: string
  /** The question, or the assistant message that the answer continues. */
  readonly last: UIMessage
}

export class TurnLog {
  /** Oldest first. */
  readonly turns: Turn[] = []
  /** The messages that the newest turn answers. */
  messages: readonly UIMessage[] = []
  readonly #stream: ValueStream
  readonly #reader: ValueReader<StoredTurn>

  private constructor(stream: ValueStream) {
    this.#stream = stream
    this.#reader = new ValueReader(stream)
  }

  /** A chat that does not exist has no turns. @throws STREAM_GONE if retention has removed its beginning */
  static async read(stream: ValueStream): Promise<TurnLog> {
    const log = new TurnLog(stream)
    try {
      await log.#catchUp()
    } catch (error) {
      if (!(error instanceof MillraceError && error.code === 'UNKNOWN_STREAM')) throw error
    }
    return log
  }

  /** @returns false if another turn has come first */
  async add(answer: string, messages: readonly UIMessage[]): Promise<boolean> {
    const kept = sameAtStart(messages, this.messages)
    const keptParts = sameAtStart(messages[kept]?.parts ?? [], this.messages[kept]?.parts ?? [])
    const added = messages
      .slice(kept)
      .map((each, at) => (at === 0 ? { ...each, parts: each.parts.slice(keptParts) } : each))
    const turn: StoredTurn = { answer, base: this.#newestAnswer, kept, keptParts, added }
    await appendQueued(this.#stream, [...messagesOf(JSON.stringify(turn))])
    await this.#catchUp()
    return this.turns.some(each => each.answer === answer)
  }

  /** Yields after each further turn. */
  async *follow(signal: AbortSignal): AsyncGenerator<void> {
    for await (const turn of this.#reader.read({ live: true, signal })) if (this.#apply(turn)) yield
  }

  get #newestAnswer(): string {
    return this.turns.at(-1)?.answer ?? ''
  }

  async #catchUp(): Promise<void> {
    for await (const turn of this.#reader.read({})) this.#apply(turn)
  }

  #apply({ answer, base, kept, keptParts, added }: StoredTurn): boolean {
    if (base !== this.#newestAnswer) return false
    const parts = this.messages[kept]?.parts.slice(0, keptParts) ?? []
    const whole = added.map((each, at) => (at === 0 ? { ...each, parts: [...parts, ...each.parts] } : each))
    this.messages = [...this.messages.slice(0, kept), ...whole]
    this.turns.push({ answer, last: this.messages.at(-1)! })
    return true
  }
}

function sameAtStart(items: readonly unknown[], before: readonly unknown[]): number {
  const changed = items.findIndex((item, at) => !isSameJson(item, before[at]))
  return changed < 0 ? items.length : changed
}
