// @module-tag slow
/** Event streams as EventSource uses them: start, reconnection and errors. */
import { splitTopicId } from '@millrace/record'
import { JOBS_LEVEL } from '@millrace/topics'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { startBroker } from '../../../node/start-broker.ts'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'
import { accepts } from './event-stream.ts'

let node: MemoryNode
beforeEach(async () => start())
afterEach(() => node.close())

async function start(settings: Readonly<Record<string, unknown>> = {}): Promise<void> {
  ;[node] = (await startMemoryNodes(1, settings)) as [MemoryNode]
  await node.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
}

async function restart(settings: Readonly<Record<string, unknown>>): Promise<void> {
  await node.close()
  await start(settings)
}

const records = (url = node.url) => `${url}/v1/topics/demo/records`

async function append(partition: number, ...values: string[]): Promise<void> {
  for (const body of values)
    expect((await fetch(`${records()}?partition=${partition}`, { method: 'POST', body })).status).toBe(200)
}

interface Event {
  readonly type: string
  readonly data: { readonly value?: unknown; readonly error?: Record<string, unknown> }
  readonly lastEventId: string
}

interface Page {
  readonly response: Response
  readonly events: Event[]
  readonly text: () => string
  readonly lastEventId: () => string
  readonly retry: () => number | undefined
  readonly close: () => void
  readonly ended: Promise<void>
}

/** Requests events like EventSource, and parses them by the rules of the standard. */
async function follow(query: string, lastEventId = '', url = node.url): Promise<Page> {
  const stop = new AbortController()
  const headers: Record<string, string> = { accept: 'text/event-stream' }
  if (lastEventId !== '') headers['last-event-id'] = lastEventId
  const response = await fetch(`${records(url)}${query}`, { headers, signal: stop.signal })
  const events: Event[] = []
  let text = ''
  let id = lastEventId
  let retry: number | undefined
  const dispatch = (block: string): void => {
    const fields = block.split('\n').map(line => /^([^:]*):? ?(.*)$/.exec(line)!.slice(1) as [string, string])
    const last = (name: string) => fields.findLast(field => field[0] === name)?.[1]
    id = last('id') ?? id
    retry = last('retry') === undefined ? retry : Number(last('retry'))
    const data = last('data')
    if (data !== undefined)
      events.push({ type: last('event') ?? 'message', data: JSON.parse(data), lastEventId: plain(id) })
  }
  const read = async (): Promise<void> => {
    let rest = ''
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk
      const blocks = (rest + chunk).split('\n\n')
      rest = blocks.pop()!
      for (const block of blocks) dispatch(block)
    }
  }
  const ended = read().catch((error: unknown) => {
    if (!stop.signal.aborted) throw error
  })
  return {
    response,
    events,
    text: () => text,
    lastEventId: () => id,
    retry: () => retry,
    close: () => stop.abort(),
    ended,
  }
}

/** An event id without its topic id. */
const plain = (id: string) => splitTopicId(id).position

const values = (page: Page) => page.events.map(({ data }) => data.value)

test('a client that loses its connection before the first record misses nothing', async () => {
  await append(0, 'old')
  const first = await follow('?live=true')
  await expect.poll(() => plain(first.lastEventId())).toBe('0:1,1:0')
  expect(first.events).toEqual([])
  first.close()
  await append(1, 'while it was away')
  const second = await follow('?live=true', first.lastEventId())
  await expect.poll(() => values(second)).toEqual(['while it was away'])
  second.close()
})

test('an idle stream sends comments, and proxies are told not to buffer', async () => {
  await restart({ readIdleMs: '100ms' })
  const page = await follow('?live=true')
  expect(page.response.headers.get('x-accel-buffering')).toBe('no')
  await expect.poll(page.text).toMatch(/(: idle\n\n){2}/)
  page.close()
})

describe('a position that does not exist', () => {
  test('before the log start: the page gets an error event, then the remaining records', async () => {
    await append(0, 'a', 'b', 'c', 'd')
    await append(1, 'x')
    await node.topics.partition('demo', 0)!.core.startLogAt(3)
    const page = await follow('?live=true', '0:1,1:0')
    await expect.poll(() => page.events.length).toBe(3)
    expect(page.events[0]).toMatchObject({
      type: 'error',
      lastEventId: '0:3,1:0',
      data: { error: { code: 'OFFSET_OUT_OF_RANGE', details: { offset: 1, logStartOffset: 3 } } },
    })
    expect(values(page).slice(1).toSorted()).toEqual(['d', 'x'])
    page.close()
  })

  test('in a topic that was deleted and created again: the page gets an error event, then all records of the new one', async () => {
    await append(0, 'old')
    const before = await follow('?from=earliest')
    await before.ended
    await node.topics.delete('demo')
    await node.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
    await append(0, 'new 1', 'new 2')
    const page = await follow('', before.lastEventId())
    await page.ended
    expect(page.events).toMatchObject([
      { type: 'error', lastEventId: '0:0,1:0', data: { error: { code: 'TOPIC_REPLACED' } } },
      { data: { value: 'new 1' } },
      { data: { value: 'new 2' } },
    ])
    const other = await fetch(`${records()}?from=${before.lastEventId()}`)
    expect([other.status, await other.text()]).toEqual([410, expect.stringContaining('deleted and created again')])
    const unnamed = await follow('', '0:1,1:0')
    await unnamed.ended
    expect(values(unnamed)).toEqual(['new 2'])
  })

  test('in a topic that is deleted meanwhile: the page gets an error event and, after it is created again, all new records', async () => {
    await using broker = await startBroker({ topics: { demo: { partitions: 2 } } })
    const { url } = broker
    const post = (body: string) => fetch(`${records(url)}?partition=1`, { method: 'POST', body })
    await post('old')
    const page = await follow('?from=earliest&live=true', '', url)
    await expect.poll(() => values(page)).toEqual(['old'])
    await fetch(`${url}/v1/topics/demo`, { method: 'DELETE' })
    await page.ended
    expect(page.events[1]).toMatchObject({ type: 'error', data: { error: { code: 'UNKNOWN_TOPIC' } } })
    const body = JSON.stringify({ name: 'demo', partitions: 2 })
    expect((await fetch(`${url}/v1/topics`, { method: 'POST', body })).status).toBe(201)
    await post('new 1')
    await post('new 2')
    const again = await follow('?from=earliest&live=true', page.lastEventId(), url)
    await expect.poll(() => values(again)).toEqual(['new 1', 'new 2'])
    again.close()
  })

  test('beyond the end: the page gets an error event, then all records, since this is another topic', async () => {
    await append(0, 'new')
    await append(1, 'new, too', 'and this')
    const page = await follow('?live=true', '0:7,1:1')
    await expect.poll(() => page.events.length).toBe(4)
    expect(page.events[0]).toMatchObject({ type: 'error', lastEventId: '0:0,1:0' })
    expect(page.events[0]!.data.error!.message).toContain('starts over')
    expect(values(page).slice(1).toSorted()).toEqual(['and this', 'new', 'new, too'])
    page.close()
  })

  test('in a partition that does not exist: the same', async () => {
    await append(0, 'new')
    const page = await follow('', '0:1,1:0,2:5')
    await page.ended
    expect(page.events).toMatchObject([
      { type: 'error', data: { error: { code: 'TOPIC_REPLACED' } } },
      { data: { value: 'new' }, lastEventId: '0:1,1:0' },
    ])
  })

  test('other clients get an error status', async () => {
    const response = await fetch(`${records()}?from=0:7,1:1`)
    expect(response.status).toBe(416)
    expect((await fetch(`${records()}?from=0:0,2:5`)).status).toBe(404)
  })
})

describe('errors', () => {
  test('retryable errors are sent as an event, since a status would close an EventSource permanently', async () => {
    await restart({ 'limits.readStreamsMax': 1 })
    const page = await follow('?live=true')
    await page.ended
    expect(page.response.status).toBe(200)
    expect(page.events).toMatchObject([{ type: 'error', data: { error: { code: 'THROTTLED', retryable: true } } }])
    expect(page.retry()).toBeGreaterThanOrEqual(2_000)
    expect(page.retry()).toBeLessThan(4_000)
    const other = await fetch(`${records()}?live=true`)
    expect([other.status, other.headers.get('retry-after')]).toEqual([429, '1'])
  })

  test('other errors are sent as a status', async () => {
    expect((await follow('?partition=9')).response.status).toBe(404)
    expect((await follow('?nonsense=1')).response.status).toBe(400)
    expect((await follow('', 'nonsense')).response.status).toBe(400)
  })

  test('a stopping node ends its event streams with a position', async () => {
    await append(0, 'a')
    const page = await follow('?live=true&from=earliest')
    await expect.poll(() => values(page)).toEqual(['a'])
    node.stop.abort()
    await page.ended
    expect(page.events[1]).toMatchObject({ lastEventId: '0:1,1:0', data: { error: { code: 'SHUTTING_DOWN' } } })
    expect(page.retry()).toBeGreaterThanOrEqual(2_000)
  })
})

test('a read that a stopping node interrupts ends with an error', async () => {
  for (let i = 0; i < 24; i++) await append(0, 'x'.repeat(1_000_000))
  const response = await fetch(records())
  // More than the sockets can buffer, so the node cannot have sent all of it.
  node.stop.abort()
  const lines = (await response.text()).trimEnd().split('\n')
  expect(lines.length).toBeLessThan(24)
  expect(JSON.parse(lines.at(-1)!)).toMatchObject({ error: { code: 'SHUTTING_DOWN' } })
})

describe('a read with an end', () => {
  test('ends an EventSource that has received all of it', async () => {
    await append(0, 'a')
    const first = await follow('?from=earliest')
    await first.ended
    expect(values(first)).toEqual(['a'])
    const again = await follow('?from=earliest', first.lastEventId())
    expect(again.response.status).toBe(204)
    await append(1, 'b')
    const later = await follow('?from=earliest', first.lastEventId())
    await later.ended
    expect(values(later)).toEqual(['b'])
  })

  test('ends an EventSource even if there are no records', async () => {
    const first = await follow('')
    await first.ended
    expect((await follow('', first.lastEventId())).response.status).toBe(204)
  })
})

describe('a limit', () => {
  test('counts for the whole stream, however often the page connects again', async () => {
    await expect.poll(() => node.topics.featureLevel).toBeGreaterThanOrEqual(JOBS_LEVEL)
    await append(0, 'a', 'b')
    const first = await follow('?from=earliest&max=3')
    await first.ended
    expect(values(first)).toEqual(['a', 'b'])
    await append(0, 'c', 'd', 'e')
    const second = await follow('?from=earliest&max=3', first.lastEventId())
    await second.ended
    expect(values(second)).toEqual(['c'])
    expect((await follow('?from=earliest&max=3', second.lastEventId())).response.status).toBe(204)
    expect((await follow('?live=true&max=3', second.lastEventId())).response.status).toBe(204)
    // A program that names the position itself has a stream of its own.
    const own = await follow(`?max=3&from=${second.lastEventId()}`)
    await own.ended
    expect(values(own)).toEqual(['d', 'e'])
  })

  test('remains when the topic is another one', async () => {
    await expect.poll(() => node.topics.featureLevel).toBeGreaterThanOrEqual(JOBS_LEVEL)
    await append(0, 'a', 'b', 'c')
    const page = await follow('?max=3', '0:7,1:1,left:1')
    await page.ended
    expect(page.events.map(({ type }) => type)).toEqual(['error', 'message'])
    expect((await follow('?max=3', page.lastEventId())).response.status).toBe(204)
  })

  test('begins again after an id of an older node, and is not in ids as long as there are some', async () => {
    await append(0, 'a', 'b', 'c')
    Object.defineProperty(node.topics, 'featureLevel', { value: JOBS_LEVEL - 1 })
    const page = await follow('?from=earliest&max=2')
    await page.ended
    expect(page.lastEventId()).not.toContain('left')
    const again = await follow('?from=earliest&max=2', page.lastEventId())
    await again.ended
    expect(values(again)).toEqual(['c'])
  })
})

test('Accept: a quality of 0 means no', () => {
  expect(accepts('text/html, Text/Event-Stream; q=0.5', 'text/event-stream')).toBe(true)
  expect(accepts('text/event-stream;charset=utf-8', 'text/event-stream')).toBe(true)
  for (const accept of [
    undefined,
    '',
    '*/*',
    'text/event-stream;q=0',
    'text/event-stream ; Q=0.000',
    'text/event-streams',
  ])
    expect(accepts(accept, 'text/event-stream')).toBe(false)
})
