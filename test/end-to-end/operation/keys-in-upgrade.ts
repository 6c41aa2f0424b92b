/** What a rolling upgrade from a version without the index by key means for a topic of that version. */
import { randomUUID } from 'node:crypto'
import { type Client, type ConnectOptions, connect, text } from '@millrace/client'
import { expect } from 'vitest'

const TOPIC = 'accounts'
/** One of each partition, so that calls meet each leader. */
const KEYS = ['a-4', 'a-10', 'a-1']
const VALUES = ['opened', 'paid']
/** A refusal says what to do: upgrade nodes, or turn the index on, which in turn names the nodes. */
const REFUSED = { code: 'UNSUPPORTED', outcome: 'not_stored', message: expect.stringMatching(/upgrade|--keys/) }
const PATIENT: ConnectOptions = { appendTimeoutMs: 60_000, connectTimeoutMs: 60_000, attemptTimeoutMs: 15_000 }

/** Before the upgrade. */
export async function createOldTopic(client: Client): Promise<void> {
  await client.topics.create(TOPIC, { partitions: 3 })
  const records = VALUES.flatMap(value => KEYS.map(key => ({ key, value })))
  const appended = await client.topic(TOPIC, { value: text }).appendMany(records)
  expect(new Set(appended.map(({ partition }) => partition)).size).toBe(3)
}

/** While a node has the old version: each node refuses each call by key, and stores nothing of it. */
export async function expectKeysRefused(urls: readonly string[]): Promise<void> {
  for (const [at, url] of urls.entries()) {
    await using client = connect(url, { ...PATIENT, routing: 'any' })
    await expectSdkRefused(client, `through node ${at + 1}`)
    await expectHttpRefused(url, `through node ${at + 1}`)
  }
  await using client = connect(urls, PATIENT)
  await expectSdkRefused(client, 'at the leaders')
  expect(await valuesOf(client)).toHaveLength(KEYS.length * VALUES.length)
}

async function expectSdkRefused(client: Client, where: string): Promise<void> {
  const topic = client.topic(TOPIC, { value: text })
  const refused = async (what: string, call: Promise<unknown>): Promise<void> => {
    const ending = await call.catch((error: unknown) => error)
    expect.soft(ending, `${what} ${where}`).toMatchObject(REFUSED)
  }
  // An old node creates the topic without the index, and the refusal says so. Each call therefore needs a new name.
  await refused('create', client.topics.create(`indexed-${randomUUID()}`, { partitions: 1, keys: true }))
  await refused('alter', client.topics.alter(TOPIC, { keys: true }))
  for (const key of KEYS) {
    const record = { key, value: 'under a condition' }
    await refused('latest', topic.latest(key))
    await refused('read', valuesOf(client, key))
    await refused('after', topic.append({ ...record, expect: { after: undefined } }))
    await refused('keyOffset', topic.append({ ...record, expect: { keyOffset: 0 } }))
    await refused('appendMany', topic.appendMany([record, record], { expect: { keyOffset: 'none' } }))
  }
}

/** An old node does not know the parameter or the route; a new one says what is missing. */
async function expectHttpRefused(url: string, where: string): Promise<void> {
  const refused = async (method: string, path: string, body?: string): Promise<void> => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${url}/v1/topics/${TOPIC}${path}`, { method, ...(body && { headers, body }) })
    const answer = `${response.status} ${await response.text()}`
    expect.soft(answer, `${method} ${path} ${where}`).toMatch(/^(400 .*(key|expect)|404 |501 .*(upgrade|--keys))/s)
    expect.soft(answer, `${method} ${path} ${where}`).not.toContain('UNKNOWN_KEY')
  }
  await refused('PATCH', '', '{"keys":true}')
  await refused('GET', '/latest?key=a-1')
  await refused('GET', '/records?key=a-1')
  for (const key of KEYS) await refused('POST', `/records?key=${key}&expect=none`, '"under a condition"')
}

/** After the upgrade: the index can be turned on, and finds what the old version has stored. */
export async function expectKeysWork(client: Client): Promise<void> {
  // The feature level rises shortly after the last node has started.
  await expect.poll(async () => (await client.topics.alter(TOPIC, { keys: true })).config.keys).toBe(true)
  const topic = client.topic(TOPIC, { value: text })
  for (const key of KEYS) {
    const last = await topic.latest(key)
    expect(last?.value).toBe(VALUES.at(-1))
    const again = topic.append({ key, value: 'opened', expect: { keyOffset: 'none' } })
    await expect(again).rejects.toMatchObject({ code: 'EXPECTATION_FAILED' })
    await topic.append({ key, value: 'closed', expect: { after: last } })
    expect(await valuesOf(client, key)).toEqual([...VALUES, 'closed'])
  }
}

async function valuesOf(client: Client, key?: string): Promise<string[]> {
  const values: string[] = []
  for await (const { records } of client.topic(TOPIC, { value: text }).read({ key, from: 'earliest' }))
    for (const { value } of records) values.push(value)
  return values
}
