/**
 * A chat as the page sees it. Commands go to the server; all that is shown comes from streams, also in the tab that asked.
 *
 * The protocol's client repeats a request that fails, but gives up when a response breaks off or its token has expired. Then
 * the page asks the server for a new address, and reads that stream again from its beginning.
 */
import { createDurableChatTransport } from '@durable-streams/aisdk-transport'
import { stream } from '@durable-streams/client'
import type { UIMessageChunk } from 'ai'

export interface Turn {
  readonly id: string
  readonly question: string
}

export interface AnswerView {
  showText(text: string): void
  /** @param note why the answer is incomplete; empty if it is whole */
  showEnd(note: string): void
}

const RETRY_MS = 500
const CHECK_MS = 3_000

export class Chat {
  readonly #api: string
  readonly #onProblem: (error: unknown) => void

  /** @param onProblem gets each error after which the page tries again, and undefined when that has worked */
  constructor(id: string, onProblem: (error: unknown) => void) {
    this.#api = `/api/chats/${encodeURIComponent(id)}`
    this.#onProblem = onProblem
  }

  async ask(question: string): Promise<void> {
    await call(`${this.#api}/answers`, { method: 'POST', body: question })
  }

  async stop(turn: Turn): Promise<void> {
    await call(`${this.#api}/answers/${turn.id}/stop`, { method: 'POST' })
  }

  /** Calls `onTurn` once for each question, old or new, as long as the page is open. */
  async followTurns(onTurn: (turn: Turn) => void): Promise<void> {
    const seen = new Set<string>()
    await this.#repeat(async () => {
      const { streamUrl } = await (await call(`${this.#api}/stream`)).json()
      const turns = await stream<Turn>({ url: new URL(streamUrl, location.href), live: 'sse' })
      this.#onProblem(undefined)
      const onEach = (turn: Turn): void => {
        if (!seen.has(turn.id)) onTurn(turn)
        seen.add(turn.id)
      }
      await Promise.all([turns.jsonStream().pipeTo(new WritableStream({ write: onEach })), turns.closed])
      return false
    })
  }

  /** Resolves when the answer has ended. */
  async followAnswer(turn: Turn, view: AnswerView): Promise<void> {
    const transport = createDurableChatTransport({ api: `${this.#api}/answers` })
    // Any server can end an answer whose writer has died, but it has to be asked.
    const check = async (): Promise<void> => {
      await call(`${this.#api}/answers/${turn.id}/check`, { method: 'POST' })
      this.#onProblem(undefined)
    }
    const checks = setInterval(() => void check().catch(this.#onProblem), CHECK_MS)
    let shownLength = 0
    await this.#repeat(async () => {
      const chunks = await transport.reconnectToStream({ chatId: turn.id })
      this.#onProblem(undefined)
      let text = ''
      let note: string | undefined
      const onEach = (chunk: UIMessageChunk): void => {
        note ??= endOf(chunk)
        if (chunk.type === 'text-delta') text += chunk.delta
        // While a second read catches up, the text of the first one stays.
        if (text.length > shownLength) view.showText(text)
        shownLength = Math.max(shownLength, text.length)
      }
      await chunks?.pipeTo(new WritableStream({ write: onEach }))
      if (note !== undefined) view.showEnd(note)
      return note !== undefined
    })
    clearInterval(checks)
  }

  /** Calls `read` until it returns true. */
  async #repeat(read: () => Promise<boolean>): Promise<void> {
    while (!(await read().catch(this.#onProblem))) await new Promise(resolve => setTimeout(resolve, RETRY_MS))
  }
}

/** @returns undefined unless the chunk ends an answer */
function endOf(chunk: UIMessageChunk): string | undefined {
  if (chunk.type === 'finish') return ''
  if (chunk.type === 'abort') return 'Stopped.'
  return chunk.type === 'error' ? chunk.errorText : undefined
}

async function call(url: string, init?: RequestInit): Promise<Response> {
  const response = await fetch(url, init)
  if (!response.ok) throw new Error(await response.text())
  return response
}
