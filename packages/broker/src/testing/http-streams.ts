/** A broker with a topic of streams, and requests of the Durable Streams protocol. */
import { expect, onTestFinished } from 'vitest'
import { type Broker, type StartBrokerOptions, startBroker } from '../node/start-broker.ts'

export const TEXT: Readonly<Record<string, string>> = { 'content-type': 'text/plain' }
export const JSON_TYPE: Readonly<Record<string, string>> = { 'content-type': 'application/json' }

type Sent = Readonly<Record<string, string>>

export interface HttpStreams {
  readonly broker: Broker
  /** @param path the name of a stream of the topic `chats`, and any query */
  url(path: string): string
  /** As the administrator, where there is one. */
  send(method: string, path: string, headers?: Sent, body?: string | Uint8Array): Promise<Response>
  /** As `send`, for a request that has to succeed. @returns `Stream-Next-Offset` */
  write(method: string, path: string, headers?: Sent, body?: string | Uint8Array): Promise<string>
}

/** The broker ends with the test. */
export async function startHttpStreams(options: StartBrokerOptions = {}): Promise<HttpStreams> {
  const broker = await startBroker({ topics: { chats: { partitions: 2, keys: true }, plain: {} }, ...options })
  onTestFinished(() => broker.close())
  const admin = broker.adminToken === undefined ? {} : { authorization: `Bearer ${broker.adminToken}` }
  const url: HttpStreams['url'] = path => `${broker.url}/v1/streams/chats/${path}`
  const send: HttpStreams['send'] = (method, path, headers, body) =>
    fetch(url(path), { method, headers: { ...admin, ...headers }, body: body ?? null })
  const write: HttpStreams['write'] = async (...request) => {
    const answer = await send(...request)
    expect(answer.ok, await answer.text()).toBe(true)
    return answer.headers.get('stream-next-offset') ?? ''
  }
  return { broker, url, send, write }
}

export function producerHeaders(sequence: number): Sent {
  return { 'producer-id': 'writer', 'producer-epoch': '0', 'producer-seq': String(sequence) }
}

export async function errorOf(answer: Response): Promise<{ status: number; code: string; message: string }> {
  const { error } = (await answer.json()) as { error: { code: string; message: string } }
  return { status: answer.status, code: error.code, message: error.message }
}

export interface SentEvent {
  readonly type: string
  readonly data: string
  /** The last one so far, which EventSource would send when it reconnects. */
  readonly id: string
}

/** Parses server-sent events by the rules of the standard. */
export function parseEvents(text: string): SentEvent[] {
  const events: SentEvent[] = []
  let [type, id] = ['', '']
  let data: string[] = []
  for (const line of text.split(/\r\n|\r|\n/).slice(0, -1)) {
    const [, field, value = ''] = /^([^:]*):? ?(.*)$/s.exec(line)!
    if (field === 'event') type = value
    if (field === 'id') id = value
    if (field === 'data') data.push(value)
    if (line !== '') continue
    if (data.length > 0) events.push({ type, data: data.join('\n'), id })
    type = ''
    data = []
  }
  return events
}
