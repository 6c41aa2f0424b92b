/**
 * A tab of a browser that shows one session by SSE. When its connection ends, it goes on from its last offset at another
 * node. It has no timeout, so a read that a node has forgotten stays stalled, and the run notices.
 */
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Control, serverEvents } from '../../../../interop/streams/raw-http.ts'
import { assertBroken, pathOf, RETRIED, RETRY_MS } from './balancer.ts'
import type { Reading } from './check-sessions.ts'
import { chunksOfEvent } from './chunks.ts'
import type { WriterSetup } from './writers.ts'

export interface TabSetup extends WriterSetup {
  readonly label: string
  /** The chance, after each event with chunks, that the tab drops its connection. In one of three cases it reloads. */
  readonly leaveChance: number
}

export class Tab {
  /** What the page has shown since it was loaded. */
  chunks: string[] = []
  /** Behind `chunks`. */
  offset = '-1'
  /** Index of the node that it reads from. */
  node: number
  /** Whether it was told that the session is closed. */
  isAtEnd = false
  readonly #setup: TabSetup
  readonly #beforeReloads: string[][] = []

  constructor(setup: TabSetup, node: number) {
    this.#setup = setup
    this.node = node
  }

  get readings(): Reading[] {
    const { label } = this.#setup
    return [
      ...this.#beforeReloads.map(chunks => ({ reader: `${label} before a reload`, chunks, isComplete: false })),
      { reader: label, chunks: this.chunks, isComplete: this.isAtEnd },
    ]
  }

  /** Reads until the session is closed, never from the node of the other tab. */
  async run(other: Tab): Promise<void> {
    const { balancer } = this.#setup
    for (;;) {
      await this.#read().catch((error: unknown) => {
        balancer.signal.throwIfAborted()
        assertBroken(error)
      })
      if (this.isAtEnd) return
      await sleep(RETRY_MS, undefined, { signal: balancer.signal })
      do this.node = (this.node + 1) % balancer.urls.length
      while (this.node === other.node)
    }
  }

  async #read(): Promise<void> {
    const { balancer, name, type, label } = this.#setup
    const url = balancer.urls[this.node] + pathOf(`${name}?live=sse&offset=${this.offset}`)
    const response = await balancer.cluster.request(url, { signal: balancer.signal })
    if (response.statusCode !== 200) {
      const body = await text(response)
      if (RETRIED.includes(response.statusCode!)) return
      throw new Error(`${label}: ${url} was answered with ${response.statusCode} ${body.trim()}`)
    }
    // Chunks count only with the offset behind them.
    let arrived: string[] = []
    for await (const event of serverEvents(response)) {
      if (event.type === 'data') arrived.push(...chunksOfEvent(type, event.data))
      else if (event.type === 'control') {
        this.#show(arrived, JSON.parse(event.data) as Control)
        if (this.isAtEnd || (arrived.length > 0 && this.#leaves())) return
        arrived = []
      }
    }
  }

  #show(chunks: readonly string[], { streamNextOffset, streamClosed = false }: Control): void {
    if (streamNextOffset < this.offset)
      throw new Error(`${this.#setup.label}: the offset went back from ${this.offset} to ${streamNextOffset}`)
    this.chunks.push(...chunks)
    this.offset = streamNextOffset
    this.isAtEnd = streamClosed
  }

  #leaves(): boolean {
    if (Math.random() >= this.#setup.leaveChance) return false
    if (Math.random() < 1 / 3) {
      this.#beforeReloads.push(this.chunks)
      this.chunks = []
      this.offset = '-1'
    }
    return true
  }
}
