/** Shared by the tests of bad cases: durable nodes in this process with the topic `chats`, and text streams in it. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import type { RunningNode } from '@millrace/broker'
import { type Client, connect } from '@millrace/client'
import type { TopicSettings } from '@millrace/record'
import { collectGarbage } from '@millrace/record/testing'
import { expect, onTestFinished } from 'vitest'
import { type DurableCluster, durableCluster } from '../../../packages/broker/src/testing/durable-cluster.ts'
import { type Control, type ServerEvent, send, serverEvents } from './raw-http.ts'

export const TOPIC = 'chats'
export const TEXT = { 'content-type': 'text/plain' }

type Headers = Readonly<Record<string, string>>

export interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly body: string
  /** `Stream-Next-Offset`, or ''. */
  readonly offset: string
}

export interface ChatsOptions {
  /** Default: 1. */
  readonly nodes?: number
  readonly settings?: Readonly<Record<string, unknown>>
  /** Default: one partition, so that all streams are neighbours. */
  readonly topic?: TopicSettings
}

export interface ChatsCluster {
  readonly cluster: DurableCluster
  readonly client: Client
  /** At the first node. */
  readonly chats: Chats
}

/** Everything is closed when the test has ended. */
export async function startChats({ nodes = 1, settings = {}, topic = {} }: ChatsOptions = {}): Promise<ChatsCluster> {
  const cluster = await durableCluster(nodes, { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500, ...settings })
  onTestFinished(() => cluster.close())
  const running = await Promise.all(cluster.configs.map(({ node }) => cluster.start(node)))
  const client = connect(running.map(({ url }) => url))
  onTestFinished(() => client.close())
  await client.topics.create(TOPIC, { partitions: 1, keys: true, ...topic })
  return { cluster, client, chats: new Chats(running[0]!) }
}

/** The streams at one node. Each request has a connection of its own, so none stays open. */
export class Chats {
  readonly #node: RunningNode
  #neighbours = 0

  constructor(node: RunningNode) {
    this.#node = node
  }

  /** @param target the name of a stream, and perhaps a query */
  url(target: string): string {
    return `${this.#node.url}/v1/streams/${TOPIC}/${target}`
  }

  async call(method: string, target: string, headers: Headers = {}, body?: string): Promise<Answer> {
    return answerOf(await send(this.url(target), { method, headers }, body))
  }

  /** Must succeed. @returns the end of the stream */
  async create(name: string, body: string = '', headers: Headers = {}): Promise<string> {
    const answer = await this.call('PUT', name, { ...TEXT, ...headers }, body)
    expect(answer.status, answer.body).toBe(201)
    return answer.offset
  }

  /** Must succeed. @returns the end of the stream */
  async append(name: string, body: string, headers: Headers = {}): Promise<string> {
    const answer = await this.call('POST', name, { ...TEXT, ...headers }, body)
    expect([200, 204], answer.body).toContain(answer.status)
    return answer.offset
  }

  read(name: string, offset: string = '-1'): Promise<Answer> {
    return this.call('GET', `${name}?offset=${offset}`)
  }

  longPoll(name: string, offset: string): Promise<Answer> {
    return this.call('GET', `${name}?offset=${offset}&live=long-poll`)
  }

  async follow(name: string, offset: string = '-1'): Promise<LiveRead> {
    const response = await send(this.url(`${name}?offset=${offset}&live=sse`))
    expect(response.statusCode).toBe(200)
    return new LiveRead(response)
  }

  async metric(name: string): Promise<number> {
    const metrics = await text(await send(`${this.#node.adminUrl}/metrics`))
    return Number(new RegExp(`^millrace_${name}(?:\\{.*\\})? (\\S+)$`, 'm').exec(metrics)?.[1])
  }

  /** Waits until the node has so many open reads. */
  async expectReads(count: number): Promise<void> {
    await expect.poll(() => this.metric('read_streams')).toBe(count)
  }

  async expectNothingOpen(): Promise<void> {
    await this.expectReads(0)
    await expect.poll(() => this.metric('held_bytes')).toBe(0)
  }

  /** Somebody else creates a stream, appends to it, and reads it live and afterwards. */
  async expectNeighbourServed(): Promise<void> {
    const name = `neighbour/${this.#node.nodeId}/${this.#neighbours++}`
    await this.create(name, 'a')
    const live = await this.follow(name)
    await live.until('a')
    await this.append(name, 'b', { 'stream-closed': 'true' })
    await live.ended()
    expect(live).toMatchObject({ text: 'ab', isClosed: true })
    expect(await this.read(name)).toMatchObject({ status: 200, body: 'ab' })
  }
}

/** A read by SSE. It takes from its connection only while one of its methods waits. */
export class LiveRead {
  text = ''
  /** Behind `text`. */
  offset = ''
  /** Whether it was told that the stream is closed. */
  isClosed = false
  readonly #events: AsyncGenerator<ServerEvent>

  constructor(body: AsyncIterable<Uint8Array>) {
    this.#events = serverEvents(body)
  }

  /** Reads until it has this text, and the offset behind it. */
  async until(expected: string): Promise<void> {
    while ((this.offset === '' || this.text.length < expected.length) && (await this.#next()));
    expect(this.text).toBe(expected)
  }

  /** Reads until the node ends the answer. Rejects if the connection breaks instead. */
  async ended(): Promise<void> {
    while (await this.#next());
  }

  async leave(): Promise<void> {
    await this.#events.return(undefined)
  }

  /** Reads up to the next control event. @returns false at the end of the answer */
  async #next(): Promise<boolean> {
    for (let arrived = ''; ; ) {
      const { done, value } = await this.#events.next()
      if (done) return false
      if (value.type === 'data') arrived += value.data
      if (value.type !== 'control') continue
      const { streamNextOffset, streamClosed = false } = JSON.parse(value.data) as Control
      this.text += arrived
      this.offset = streamNextOffset
      this.isClosed = streamClosed
      return true
    }
  }
}

export async function answerOf(response: IncomingMessage): Promise<Answer> {
  const { statusCode: status = 0, headers } = response
  return { status, headers, body: await text(response), offset: String(headers['stream-next-offset'] ?? '') }
}

/** @param words of the message, which say what is wrong */
export function expectRefusal(answer: Answer, status: number, code: string, words: RegExp = /./): void {
  expect(answer.status, answer.body).toBe(status)
  expect(JSON.parse(answer.body)).toMatchObject({ error: { code, message: expect.stringMatching(words) } })
}

export function producer(sequence: number): Headers {
  return { 'producer-id': 'writer', 'producer-epoch': '0', 'producer-seq': String(sequence) }
}

export function forkOf(source: string, offset?: string): Headers {
  return { 'stream-forked-from': `/v1/streams/${TOPIC}/${source}`, ...(offset && { 'stream-fork-offset': offset }) }
}

/** Returns the live heap and buffer memory of this process, which also hosts the nodes. */
export async function usedBytes(): Promise<number> {
  await collectGarbage()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}
