// @module-tag slow
/** Appends to several topics, results and flows over HTTP, on three nodes. */
import { readFileSync } from 'node:fs'
import { keyHash, partitionOf } from '@millrace/record'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]
let made = 0

beforeAll(async () => {
  nodes = await startMemoryNodes(3)
})
afterAll(() => Promise.all(nodes.map(node => node.close())))

async function createTopic(config: { partitions: number; keys?: boolean } = { partitions: 3 }, name = `t${made++}`) {
  await nodes[0]!.cluster.onLeader(leader => leader.create({ name, config, ifNotExists: false }))
  return name
}

/** Each request goes to the next node. */
async function send(path: string, init: RequestInit = {}) {
  const response = await fetch(`${nodes[made++ % nodes.length]!.url}${path}`, init)
  const text = await response.text()
  const lines = text.split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line)]))
  return { status: response.status, text, lines, body: lines[0] }
}

const post = (path: string, body: object | string = '') =>
  send(path, { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body) })
const appendAll = (...records: readonly object[]) => post('/v1/records', { records })
const read = async (topic: string) => (await send(`/v1/topics/${topic}/records`)).lines
const valuesOf = async (topic: string) => (await read(topic)).map(({ value }) => value)
const settle = (topic: string, body: object) => post(`/v1/topics/${topic}/groups/g/settle`, body)
const take = async (topic: string): Promise<string> =>
  (await post(`/v1/topics/${topic}/groups/g/take?waitMs=20s`)).body.records[0].receipt
const eventually = <T>(get: () => Promise<T>) => expect.poll(get, { timeout: 20_000 })
const refusal = (status: number, text: string) => ({
  status,
  body: { error: { outcome: 'not_stored', message: expect.stringContaining(text) } },
})

test('the commands in the reference have the answers that it shows', async () => {
  for (const name of ['orders', 'audit', 'mails', 'rows', 'reports']) await createTopic({ partitions: 3 }, name)
  const page = readFileSync(new URL('../../../../../../docs/reference/http.md', import.meta.url), 'utf8')
  const sections = [...page.matchAll(/^#+ (?:All or none|Results|Flows)$(.*?)^#/gms)].map(([, text]) => text).join('')
  const examples = [
    ...sections.matchAll(/^ {4}curl (-X POST |-d (\S+) )?'?localhost:7070([^'\n]+)'?\n((?: {4}.*\n)*)/gm),
  ]
  expect(examples).toHaveLength(7)
  const shownReceipt = '2-hp9n8r8baw-0'
  let receipt = ''
  for (const [, isPost, data = '', path, shown] of examples) {
    const body = Buffer.from(data.replaceAll("'", '').replace(shownReceipt, receipt))
    const answer = await send(path!, isPost === undefined ? {} : { method: 'POST', body })
    receipt = answer.body.records?.[0].receipt ?? receipt
    const line = shown!.replace(/^ +|\n/gm, '').replace(shownReceipt, receipt)
    expect(answer.text).toMatch(new RegExp(`^${line.replace(/[{}[\]]/g, '\\$&').replaceAll('…', '.*')}`))
  }
  await eventually(() => valuesOf('mails')).toEqual([{ paid: 7 }])
  await eventually(() => valuesOf('reports')).toEqual(['imported'])
})

describe('POST /v1/records', () => {
  test('answers with the place of each record, where it can be read at once', async () => {
    const [one, other] = [await createTopic(), await createTopic()]
    const records = Array.from({ length: 20 }, (_, n) => ({ topic: n % 3 ? one : other, key: `k${n % 7}`, value: n }))
    const { body } = await appendAll(...records)
    const stored = [...(await read(one)), ...(await read(other))].toSorted((a, b) => a.value - b.value)
    expect(stored).toEqual(records.map((record, n) => ({ ...record, ...body.records[n] })))
    for (const { key, partition } of stored) expect(partition).toBe(partitionOf(keyHash(Buffer.from(key)), 3))
  })

  test('records without a key stay together, and requests use all partitions of each topic', async () => {
    const topics = [await createTopic({ partitions: 2 }), await createTopic({ partitions: 2 })]
    const body = JSON.stringify({ records: [...topics, ...topics].map(topic => ({ topic, value: 1 })) })
    for (let i = 0; i < 2; i++) await (await fetch(`${nodes[0]!.url}/v1/records`, { method: 'POST', body })).text()
    for (const topic of topics)
      expect((await read(topic)).map(({ partition }) => partition).sort()).toEqual([0, 0, 1, 1])
  })

  test('stores each form of a record, and numbers as they were written', async () => {
    const topic = await createTopic()
    const headers = { value: 'ü', constructor: { base64: '/w==' } }
    const records = [
      { value: { id: 'LONG', value: 1 }, key: 'ü', headers },
      { value: 'quoted' },
      { value: '{"a":1}', encoding: 'text' },
      { value: '{"a":1}', encoding: 'text', contentType: 'application/ld+json' },
      { value: '/wA', encoding: 'base64', key: '/w==', keyEncoding: 'base64' },
      { value: null, key: '' },
      { value: null, key: 'gone', tombstone: true },
    ].map(record => ({ topic, partition: 1, ...record }))
    const long = '12345678901234567890'
    await post('/v1/records', JSON.stringify({ records }).replace('"LONG"', long))
    const { text } = await send(`/v1/topics/${topic}/records?partition=1`)
    expect(
      text
        .trim()
        .split('\n')
        .map(line => line.slice(line.indexOf('"key"'))),
    ).toEqual([
      `"key":"ü","value":{"id":${long},"value":1},"headers":${JSON.stringify(headers)}}`,
      '"key":null,"value":"quoted"}',
      '"key":null,"value":"{\\"a\\":1}"}',
      '"key":null,"value":{"a":1}}',
      '"key":"/w==","keyEncoding":"base64","value":"/wA=","encoding":"base64"}',
      '"key":"","value":null}',
      '"key":"gone","value":null,"tombstone":true}',
    ])
  })

  test('a condition of the first partition decides for all', async () => {
    const [accounts, audit] = [await createTopic({ partitions: 1, keys: true }), await createTopic()]
    const change = (value: string, expected: number | string) =>
      appendAll(
        { topic: accounts, value: `before ${value}` },
        { topic: audit, key: 'ada', value },
        { topic: accounts, key: 'ada', value, expect: expected },
      )
    expect((await change('opened', 'none')).status).toBe(200)
    expect(await change('twice', 'none')).toMatchObject(refusal(412, ''))
    expect((await change('closed', 1)).status).toBe(200)
    expect(await appendAll({ topic: accounts, key: 'ada', value: 'late', expect: 1 })).toMatchObject(refusal(412, ''))
    expect(await valuesOf(audit)).toEqual(['opened', 'closed'])
    expect(await valuesOf(accounts)).toEqual(['before opened', 'opened', 'before closed', 'closed'])
  })

  test('one wrong record refuses all, and is named', async () => {
    const [good, topic] = [await createTopic(), await createTopic()]
    const wrong: readonly (readonly [object, number, string])[] = [
      [{ topic: 'missing' }, 404, 'missing'],
      [{ topic: undefined }, 400, 'records.1.topic: is missing'],
      [{ partition: 3 }, 404, 'has partitions 0 to 2, not 3'],
      [{ value: undefined }, 400, 'records.1.value: is missing'],
      [{ kye: 'a' }, 400, 'records.1.kye: is an unknown member'],
      [{ id: 'a' }, 400, 'records.1: atomically appended records cannot have id'],
      [{ delayMs: 5 }, 400, 'cannot have delayMs'],
      [{ encoding: 'text' }, 400, 'records.1.value: must be a string'],
      [{ value: 'a b', encoding: 'base64' }, 400, 'records.1.value: is not base64'],
      [{ tombstone: true }, 400, 'a tombstone has none'],
      [{ headers: { a: 1 } }, 400, 'records.1.headers'],
      [{ key: 'a', expect: 'none' }, 400, 'records.1.expect: only records in the partition of the first'],
      [{ expect: 'none' }, 400, 'add "key"'],
      [{ partOf: { topic: 'missing', id: 'a' } }, 404, 'missing'],
      [{ value: 'x'.repeat(1_048_576) }, 413, 'recordBytesMax'],
    ]
    for (const [members, status, text] of wrong)
      expect(await appendAll({ topic: good, value: 1 }, { topic, value: 1, ...members })).toMatchObject(
        refusal(status, text),
      )
    const broken = `{"records":[{"topic":"${good}","value":{a:1}}]}`
    expect(await post('/v1/records', broken)).toMatchObject(refusal(400, 'records.0.value: is not JSON: '))
    const trailingComma = `{"records":[\n${'{"value":{"a":1}},\n'.repeat(2_000)}]}`
    expect(await post('/v1/records', trailingComma)).toMatchObject(refusal(400, 'a value at line 2002, column 1'))
    expect(await appendAll()).toMatchObject(refusal(400, 'records: there is none'))
    expect([await read(good), await read(topic)]).toEqual([[], []])
  })
})

describe('results', () => {
  test('only those of the acknowledgement that counts are appended', async () => {
    const [jobs, paid, mails] = [await createTopic(), await createTopic(), await createTopic()]
    await post(`/v1/topics/${jobs}/records?key=a`, 'first\nsecond')
    const ack = (receipt: string, value: string) =>
      settle(jobs, { ack: [{ receipt, append: [paid, mails].map(topic => ({ topic, key: 'a', value })) }] })
    const early = await take(jobs)
    await post(`/v1/topics/${jobs}/groups/g/take-back`, {})
    const receipt = await take(jobs)
    expect((await ack(early, 'taken back')).body).toEqual({ settled: 0, lost: [early] })
    expect((await ack(receipt, 'first')).body).toEqual({ settled: 1, lost: [] })
    await ack(receipt, 'repeated')
    await ack(await take(jobs), 'second')
    for (const topic of [paid, mails]) await eventually(() => valuesOf(topic)).toEqual(['first', 'second'])
  })

  test('a wrong result settles nothing, and an empty list is a plain acknowledgement', async () => {
    const jobs = await createTopic()
    await post(`/v1/topics/${jobs}/records`, 'one\ntwo')
    const [one, two] = [await take(jobs), await take(jobs)]
    const withResult = (result: object) => settle(jobs, { ack: [one, { receipt: two, append: [result] }] })
    expect(await withResult({ topic: 'missing', value: 1 })).toMatchObject(refusal(404, 'missing'))
    expect(await withResult({ topic: jobs })).toMatchObject(refusal(400, 'ack.1.append.0.value: is missing'))
    expect(await withResult({ topic: jobs, value: 1, expect: 1 })).toMatchObject(refusal(400, 'ack.1.append.0.expect'))
    expect(await settle(jobs, { ack: [{ receipt: one, apend: [] }] })).toMatchObject(
      refusal(400, 'did you mean append'),
    )
    expect((await settle(jobs, { ack: [one, { receipt: two, append: [] }] })).body).toEqual({ settled: 2, lost: [] })
  })
})

describe('flows', () => {
  const flowOf = async (topic: string, id: string) => (await send(`/v1/topics/${topic}/flows/${id}`)).body

  test('the last record of a join comes after jobs that were appended in each way', async () => {
    const [rows, parts, reports] = [await createTopic(), await createTopic(), await createTopic()]
    const [id, inUrl] = ['import/7 ü', encodeURIComponent('import/7 ü')]
    const partOf = { topic: reports, id }
    await post(`/v1/topics/${rows}/records?partOf=${reports}/${inUrl}`, 'one')
    await appendAll({ topic: rows, value: 'two', partOf })
    const started = await post(`/v1/topics/${reports}/records?id=${inUrl}&key=k&after=${rows}/g:2,${parts}/g:1`, 'last')
    expect(started.body).toMatchObject({ topic: reports, id, state: 'waiting' })
    await settle(rows, { ack: [await take(rows)] })
    await settle(rows, { ack: [{ receipt: await take(rows), append: [{ topic: parts, value: 'three', partOf }] }] })
    await eventually(() => flowOf(reports, inUrl)).toMatchObject({
      state: 'waiting',
      after: [
        { needed: 2, ended: 2, open: [] },
        { needed: 1, appended: 1, ended: 0, open: [{ topic: parts }] },
      ],
    })
    expect(await read(reports)).toEqual([])
    await settle(parts, { ack: [await take(parts)] })
    await eventually(() => read(reports)).toMatchObject([{ key: 'k', value: 'last' }])
  })

  test('conditions are given with jobs or done, and onParked applies to all of them', async () => {
    const query = 'id=a&after=f:jobs=1,g:done=2,h:3&onParked=count'
    const { body } = await post(`/v1/topics/${await createTopic()}/records?${query}`, 'last')
    expect(body.after).toMatchObject([
      { group: 'f', kind: 'jobs', needed: 1, onParked: 'count' },
      { group: 'g', kind: 'done', needed: 2, onParked: 'count' },
      { group: 'h', kind: 'done', needed: 3, onParked: 'count' },
    ])
  })

  test('they are listed in pages, cancelled and finished', async () => {
    const topic = await createTopic()
    const flows = `/v1/topics/${topic}/flows`
    for (const id of ['a1', 'a2', 'a3', 'b']) await post(`/v1/topics/${topic}/records?id=${id}&after=g:5`, id)
    expect((await post(`${flows}/a1/cancel`)).body).toMatchObject({ hasEndedNow: true, state: 'cancelled' })
    expect((await post(`${flows}/a1/finish`)).body).toMatchObject({ hasEndedNow: false, state: 'cancelled' })
    expect((await post(`${flows}/a2/finish`, {})).body).toMatchObject({ hasEndedNow: true, state: 'finished' })
    await eventually(() => valuesOf(topic)).toEqual(['a2'])
    const list = async (query: string) => {
      const { body } = await send(`${flows}?${query}`)
      return [body.flows.map(({ id }: { id: string }) => id), body.next]
    }
    expect(await list('prefix=a&max=2')).toEqual([['a1', 'a2'], 'a2'])
    expect(await list('prefix=a&max=2&after=a2')).toEqual([['a3'], undefined])
    expect(await list('state=waiting')).toEqual([['a3', 'b'], undefined])
    expect(await send(`${flows}?state=done`)).toMatchObject(refusal(400, 'is none of all'))
    expect(await post(`${flows}/b/cancel`, { jobs: true })).toMatchObject(refusal(400, 'in the query'))
    for (const answer of [await send(`${flows}/c`), await post(`${flows}/c/finish`)])
      expect(answer).toMatchObject({ status: 404, body: { error: { code: 'UNKNOWN_FLOW' } } })
  })

  test('jobs are cancelled with their flow only when that is asked for', async () => {
    const [rows, reports] = [await createTopic({ partitions: 1 }), await createTopic()]
    await post(`/v1/topics/${rows}/groups`, { group: 'g' })
    for (const [id, query] of [
      ['kept', ''],
      ['gone', '?jobs=true'],
    ]) {
      await post(`/v1/topics/${rows}/records?partOf=${reports}/${id}`, 'job')
      await post(`/v1/topics/${reports}/records?id=${id}&after=${rows}/g:1`, 'last')
      await post(`/v1/topics/${reports}/flows/${id}/cancel${query}`)
    }
    const stateOf = async (offset: number) =>
      (await send(`/v1/topics/${rows}/groups/g/record?partition=0&offset=${offset}`)).body.state
    await eventually(() => stateOf(1)).toBe('done')
    expect(await stateOf(0)).not.toBe('done')
  })

  test('parameters that do not go together are refused', async () => {
    const topic = await createTopic()
    const wrong: readonly (readonly [query: string, status: number, text: string])[] = [
      ['partOf=import', 400, 'is not TOPIC/ID'],
      ['partOf=missing/a', 404, 'missing'],
      [`partOf=${topic}/a&delayMs=1`, 400, 'cannot be jobs of a flow'],
      ['after=g:1', 400, 'add id='],
      ['id=a&after=g', 400, 'is not GROUP:JOBS'],
      ['id=a&after=g:all=1', 400, 'JOBS is jobs=N, done=N or N'],
      ['onParked=count', 400, 'add after='],
      ['id=a&after=g:1&onParked=fail', 400, 'is none of wait, count'],
      ['id=a&after=g:1&at=0', 400, 'cannot have at'],
      ['id=a&after=g:1&partition=0', 400, 'cannot have partition'],
      ['id=a&after=g:1', 400, 'the body has 2'],
    ]
    for (const [query, status, text] of wrong)
      expect(await post(`/v1/topics/${topic}/records?${query}`, 'a\nb'), query).toMatchObject(refusal(status, text))
    expect([await read(topic), (await send(`/v1/topics/${topic}/flows`)).body]).toEqual([[], { flows: [] }])
  })
})
