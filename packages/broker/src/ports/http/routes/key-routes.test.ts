/** Keys over HTTP, on three nodes. */
import { readFileSync } from 'node:fs'
import { MillraceError, splitTopicId } from '@millrace/record'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]

beforeAll(async () => {
  nodes = await startMemoryNodes(3, { readIdleMs: 100 })
  const create = (name: string, keys: boolean) =>
    nodes[0]!.cluster.onLeader(leader => leader.create({ name, config: { partitions: 3, keys }, ifNotExists: false }))
  await Promise.all([create('chats', true), create('events', true), create('plain', false)])
})
afterAll(() => Promise.all(nodes.map(node => node.close())))

async function send(path: string, init: RequestInit = {}, node = 0) {
  const response = await fetch(`${nodes[node]!.url}/v1/topics/${path}`, init)
  const text = await response.text()
  const lines = text.split('\n').filter(line => line.startsWith('{'))
  const json = lines.map(line => JSON.parse(line))
  return { status: response.status, text, body: json[0], values: json.map(({ value }) => value) }
}

const post = (path: string, body: string, node = 0) => send(path, { method: 'POST', body }, node)

const CURL = { 'content-type': 'application/x-www-form-urlencoded' }
const EVENTS = { accept: 'text/event-stream' }
const lastId = (text: string) => [...text.matchAll(/^id: ?(.*)$/gm)].at(-1)?.[1] ?? ''
const valuesOf = (text: string) => [...text.matchAll(/^data: (.*)$/gm)].map(([, data]) => JSON.parse(data!).value)

test('the commands in the reference have the answers that it shows', async () => {
  const page = readFileSync(new URL('../../../../../../docs/reference/http.md', import.meta.url), 'utf8')
  const section = /^## Keys$(.*?)^## /ms.exec(page)![1]!
  const examples = [...section.matchAll(/^ {4}curl (?:-d (\S+) )?'?localhost:7070([^'\n]+)'?\n((?: {4}\{.*\n)*)/gm)]
  expect(examples).toHaveLength(6)
  for (const [, data, path, shown] of examples) {
    const init = data === undefined ? {} : { method: 'POST', headers: CURL, body: data.replaceAll("'", '') }
    const answer = await (await fetch(`${nodes[0]!.url}${path}`, init)).text()
    const pattern = shown!.replace(/^ +/gm, '').replace(/[{}]/g, '\\$&').replaceAll('…', '.*')
    expect(answer).toMatch(new RegExp(`^${pattern}`))
  }
})

test('latest answers with the newest record of any partition, or with UNKNOWN_KEY', async () => {
  await post('chats/records?key=gr%C3%BC%C3%9Fe&partition=2', 'hello')
  for (const node of nodes.keys())
    expect((await send('chats/latest?key=gr%C3%BC%C3%9Fe', {}, node)).body).toMatchObject({
      partition: 2,
      key: 'grüße',
    })
  for (const query of ['key=nobody', 'key=gr%C3%BC%C3%9Fe&partition=1'])
    expect(await send(`chats/latest?${query}`)).toMatchObject({ status: 404, body: { error: { code: 'UNKNOWN_KEY' } } })
})

test('lines are stored together under their condition, whichever node is asked', async () => {
  const first = await post('chats/records?key=lines&expect=none', 'a\nb')
  const { offset } = first.body.records[1]
  for (const node of nodes.keys()) {
    const { status, body } = await post(`chats/records?key=lines&expect=${offset - 1}`, 'c\nd', node)
    expect([status, body.error.outcome, body.error.details.actual]).toEqual([412, 'not_stored', offset])
  }
  await post(`chats/records?key=lines&expect=${offset}`, 'e\nf')
  expect((await send('chats/records?key=lines')).values).toEqual(['a', 'b', 'e', 'f'])
})

test('a repeat with an id gets the place of the first attempt', async () => {
  const [first] = (await post('chats/records?key=once&expect=none&id=1', 'a')).body.records
  const [again] = (await post('chats/records?key=once&expect=none&id=1', 'a', 1)).body.records
  expect(again).toEqual({ ...first, duplicate: true })
  expect((await post('chats/records?key=once&expect=none&id=2', 'a')).status).toBe(412)
})

test('a key is read in pages, from all partitions', async () => {
  const { records } = (await post('chats/records?key=pages&partition=0', 'a\nb\nc')).body
  await post('chats/records?key=pages&partition=1', 'd')
  await post('chats/records?key=other&partition=1', 'x')
  expect((await send('chats/records?key=pages')).values.toSorted()).toEqual(['a', 'b', 'c', 'd'])
  expect((await send('chats/records?key=pages&partition=0&max=2')).values).toEqual(['a', 'b'])
  expect((await send(`chats/records?key=pages&partition=0&from=${records[1].offset + 1}`)).values).toEqual(['c'])
})

test('an event stream moves its id while the key is quiet, and continues there on another node', async () => {
  const stop = new AbortController()
  const url = `${nodes[0]!.url}/v1/topics/events/records?key=ada&live`
  const response = await fetch(url, { headers: EVENTS, signal: stop.signal })
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  await post('events/records?key=ada&partition=1', 'a')
  for (const partition of [0, 1, 2]) await post(`events/records?key=bob&partition=${partition}`, 'x')
  let text = ''
  while (splitTopicId(lastId(text)).position !== '0:1,1:2,2:1') text += (await reader.read()).value
  stop.abort()
  expect(valuesOf(text)).toEqual(['a'])

  await nodes[0]!.cluster.leader('events', 1)!.core.startLogAt(2)
  await post('events/records?key=ada&partition=2', 'b')
  await post('events/records?key=bob&partition=0', 'x')
  const resume = (id: string) => send('events/records?key=ada', { headers: { ...EVENTS, 'last-event-id': id } }, 1)
  const rest = await resume(lastId(text))
  expect(valuesOf(rest.text)).toEqual(['b'])
  expect((await resume(lastId(rest.text))).status).toBe(204)
  await expect.poll(() => nodes.map(node => node.context.counters.readStreams)).toEqual([0, 0, 0])
})

test('reads have the status 503 while the index is being built', async () => {
  const partition = nodes[0]!.cluster.leader('chats', 1)!
  onTestFinished(() => void vi.restoreAllMocks())
  for (const method of ['read', 'latest'] as const)
    vi.spyOn(partition.keys, method).mockRejectedValue(new MillraceError('REPLICA_BEHIND', 'being built'))
  for (const route of ['records', 'latest']) expect((await send(`chats/${route}?key=a`)).status).toBe(503)
})

test.each([
  ['GET', 'chats/latest', 400, 'parameter key: is missing'],
  ['GET', 'chats/latest?key=a&partition=9999999999', 404, 'has partitions 0 to 2'],
  ['GET', 'chats/records?key=a&last=3', 400, 'parameters key and last'],
  ['POST', 'chats/records?expect=none', 400, 'add key='],
  ['POST', 'chats/records?key=a&expect=-1', 400, 'neither an offset nor none'],
  ['POST', 'chats/records?key=a&expect=9999999999999999', 400, 'neither an offset nor none'],
  ['POST', 'chats/records?key=a&expect=none&delayMs=1s', 400, 'scheduled records (delayMs)'],
  ['GET', 'plain/latest?key=a', 501, 'millrace topics alter plain --keys'],
  ['GET', 'plain/records?key=a', 501, 'millrace topics alter plain --keys'],
  ['POST', 'plain/records?key=a&expect=none', 501, 'millrace topics alter plain --keys'],
])('%s %s is refused with %i', async (method, path, status, message) => {
  const answer = await (method === 'GET' ? send(path) : post(path, 'a'))
  expect([answer.status, answer.body.error.message]).toEqual([status, expect.stringContaining(message)])
})
