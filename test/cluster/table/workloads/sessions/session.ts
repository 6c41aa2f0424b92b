/** One session from its creation to its end: a writer, two tabs, and what each of them has sent and seen. */
import { setTimeout as sleep } from 'node:timers/promises'
import { assertOk, type Balancer, pathOf } from './balancer.ts'
import type { Reading } from './check-sessions.ts'
import { CONTENT_TYPES, type ContentType, chunksOfBody, newChunk } from './chunks.ts'
import { Tab } from './tab.ts'
import { WRITERS, type WriterSetup } from './writers.ts'

const CHUNKS_MAX = 40
const PAUSE_MS_MAX = 500
const BURST_MAX = 3
const LEAVE_CHANCE = 0.1

export class Session {
  readonly name: string
  readonly type: ContentType
  /** In order, beginning with those that a fork inherits. */
  readonly sent: string[]
  readonly inherited: number
  /** The first one never leaves a connection of its own accord. */
  readonly tabs: readonly [Tab, Tab]
  readonly #target: WriterSetup
  readonly #forkHeaders: Readonly<Record<string, string>>

  /** @param source makes it a fork, at the place up to which the first tab of the source has read */
  constructor(balancer: Balancer, name: string, source: Session | undefined) {
    const type = CONTENT_TYPES[below(CONTENT_TYPES.length)]!
    this.name = name
    this.type = source?.type ?? type
    this.sent = source?.sent.slice(0, source.tabs[0].chunks.length) ?? []
    this.inherited = this.sent.length
    this.#target = { balancer, name, type: this.type }
    this.#forkHeaders =
      source === undefined
        ? {}
        : { 'stream-forked-from': pathOf(source.name), 'stream-fork-offset': source.tabs[0].offset }
    const node = below(balancer.urls.length)
    this.tabs = [
      new Tab({ ...this.#target, label: 'tab 1', leaveChance: 0 }, node),
      new Tab({ ...this.#target, label: 'tab 2', leaveChance: LEAVE_CHANCE }, (node + 1) % balancer.urls.length),
    ]
  }

  /** Resolves when both tabs have seen the end. @param closing closes the session before it has its length */
  async run(closing: AbortSignal): Promise<void> {
    const headers = { 'content-type': this.type, ...this.#forkHeaders }
    await assertOk(await this.#target.balancer.send(this.name, { method: 'PUT', headers }), 'the creation')
    const [first, second] = this.tabs
    await Promise.all([this.#write(closing), first.run(second), second.run(first)])
  }

  /** Reads all of it, page by page. */
  async catchUp(): Promise<Reading> {
    const chunks: string[] = []
    for (let offset = '-1'; ; ) {
      const response = await this.#target.balancer.send(`${this.name}?offset=${offset}`)
      await assertOk(response, `a read of ${this.name}`)
      chunks.push(...chunksOfBody(this.type, Buffer.from(await response.arrayBuffer())))
      if (response.headers.has('stream-up-to-date')) return { reader: 'the last read', chunks, isComplete: true }
      offset = response.headers.get('stream-next-offset')!
    }
  }

  async #write(closing: AbortSignal): Promise<void> {
    const writer = WRITERS[below(WRITERS.length)]!(this.#target)
    const length = this.inherited + 5 + below(CHUNKS_MAX)
    while (this.sent.length < length && !closing.aborted) {
      await sleep(below(PAUSE_MS_MAX), undefined, { signal: this.#target.balancer.signal })
      await writer.append(Array.from({ length: 1 + below(BURST_MAX) }, () => this.#nextChunk()))
    }
    await writer.close(Math.random() < 0.5 ? this.#nextChunk() : undefined)
  }

  #nextChunk(): string {
    const chunk = newChunk(this.type, `${this.name}#${this.sent.length}`)
    this.sent.push(chunk)
    return chunk
  }
}

function below(limit: number): number {
  return Math.floor(Math.random() * limit)
}
