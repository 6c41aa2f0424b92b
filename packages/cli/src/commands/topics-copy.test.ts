// @module-tag slow
/** `topics copy` between brokers in this process. */
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, nullable, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { runProgram } from '../program.ts'
import { ProgressLine } from '../reports/backup-report.ts'
import { streamTerminal } from '../terminal/terminal.ts'

let from: Broker
let to: Broker
let source: Client
let target: Client

beforeAll(async () => {
  from = await startBroker()
  to = await startBroker()
  source = connect(from.url)
  target = connect(to.url)
})
afterEach(() => vi.restoreAllMocks())
afterAll(async () => {
  await Promise.all([source.close(), target.close()])
  await Promise.all([from.close(), to.close()])
})

interface Run {
  readonly exitCode: number
  readonly stdout: string
  readonly stderr: string
}

async function run(broker: Broker, ...args: string[]): Promise<Run> {
  const seen = { stdout: '', stderr: '' }
  const streamOf = (name: keyof typeof seen) =>
    new PassThrough().on('data', (chunk: Buffer) => {
      seen[name] += chunk
    })
  const terminal = streamTerminal(streamOf('stdout') as unknown as NodeJS.WriteStream, streamOf('stderr'))
  const exitCode = await runProgram([...args, '--url', broker.url], terminal)
  await terminal.flush()
  return { exitCode, ...seen }
}

const copy = (name: string, ...args: string[]) => run(from, 'topics', 'copy', name, '--to-url', to.url, ...args)
const trim = (broker: Broker, name: string, before: number) =>
  run(broker, 'topics', 'trim', name, '--partition', '0', '--before', String(before))
const ending = (exitCode: number, message = '') => ({ exitCode, stderr: expect.stringContaining(message) })
const rawTopic = (client: Client, name: string) => client.topic(name, { key: bytes, value: nullable(bytes) })
const base64 = (value: Uint8Array | null) => value && Buffer.from(value).toString('base64')

/** Everything that a copy carries over, by partition. */
async function contentOf(client: Client, name: string): Promise<string[][]> {
  const content: string[][] = (await client.topics.describe(name)).partitions.map(() => [])
  for await (const { records } of rawTopic(client, name).read({ from: 'earliest' }))
    for (const { partition, key, value, headers, contentType, createTime } of records) {
      const pairs = headers.map(header => [header.name, base64(header.value), header.isNull])
      content[partition]!.push(JSON.stringify([base64(key), base64(value), pairs, contentType, createTime]))
    }
  return content
}

async function expectCopied(name: string): Promise<void> {
  expect(await contentOf(target, name)).toEqual(await contentOf(source, name))
}

/** Appends to a topic of one partition. Each value is also its record's key. */
async function append(client: Client, name: string, values: Iterable<string>, keys = false): Promise<void> {
  await client.topics.ensure(name, { partitions: 1, keys })
  await client
    .topic(name, { value: text })
    .appendMany(Array.from(values, value => ({ key: value, value, createTime: 1 })))
}

/** Creates a topic of three batches, with equal records. */
async function large(name: string): Promise<void> {
  await append(source, name, Array(60).fill('x'.repeat(20_000)))
}

/** Replaces the copy's second append. */
function onSecondAppend(act: (send: () => ReturnType<Client['appendAll']>) => ReturnType<Client['appendAll']>): void {
  const prototype: Client = Object.getPrototypeOf(source)
  const { appendAll } = prototype
  let calls = 0
  vi.spyOn(prototype, 'appendAll').mockImplementation(function (this: Client, ...args) {
    const send = () => appendAll.apply(this, args)
    return ++calls === 2 ? act(send) : send()
  })
}

describe('a copy', () => {
  test("has the source's settings, and its records byte for byte in their partitions", async () => {
    const { config } = await source.topics.create('whole', { partitions: 3, keys: true, retentionMs: 3_600_000 })
    const binary = Uint8Array.of(0xff, 0, 0xfe)
    const empty = new Uint8Array()
    const headers = [
      { name: 'a', value: binary },
      { name: 'a', value: empty },
      { name: 'null', value: empty, isNull: true as const },
    ]
    await rawTopic(source, 'whole').appendMany(
      [0, 2].flatMap(partition => [
        { partition, key: binary, value: binary, headers, contentType: 'image/png', createTime: 5 },
        { partition, key: empty, value: empty, contentType: '' },
        { partition, value: new Uint8Array(1_048_576) },
        { partition, key: binary, value: null },
      ]),
    )
    const result = await copy('whole')
    expect(result).toMatchObject({
      ...ending(0, 'not copied: append times'),
      stdout: '8 records copied to the new topic whole\n',
    })
    await expectCopied('whole')
    expect((await target.topics.describe('whole')).config).toEqual(config)
    expect((await copy('whole')).stdout).toBe('0 records copied to topic whole, after 8 of earlier runs\n')
  })

  test('gets another name in the same cluster, and reports what stays behind', async () => {
    await append(source, 'renamed', 'abc')
    await trim(from, 'renamed', 1)
    await source.topic('renamed', { value: text }).schedule({ value: 'later', delayMs: 3_600_000 })
    const { stdout, stderr } = await run(from, 'topics', 'copy', 'renamed', '--to-topic', 'second', '--json')
    const partitions = [{ records: 2, offsetsDiffer: true, sourceStart: 1 }]
    expect(JSON.parse(stdout)).toMatchObject({ target: 'second', created: true, scheduled: 1, partitions })
    expect(stderr).toMatch(/offsets differ.*\n1 scheduled record stayed/)
    expect(await contentOf(source, 'second')).toEqual(await contentOf(source, 'renamed'))
  })

  test('splits many small records into batches, and shows its progress', async () => {
    await source.topics.create('many', { partitions: 1 })
    await source.topic('many', { value: text }).appendMany(Array(70_000).fill({ value: '' }))
    const show = vi.spyOn(ProgressLine.prototype, 'show')
    expect((await copy('many')).stdout).toContain('70,000 records')
    expect(show).toHaveBeenLastCalledWith('copying many/0: offset 70,000 of 70,000')
    expect((await copy('many')).stdout).toMatch(/^0 records/)
  })

  test("sends only the target's own token to it", async () => {
    await using secure = await startBroker({ settings: { 'auth.enabled': true } })
    await append(source, 'guarded', 'ab')
    const args = ['topics', 'copy', 'guarded', '--to-url', secure.url]
    const token = secure.adminToken!
    expect(await run(from, ...args, '--token', token)).toMatchObject(ending(1, 'target guarded: '))
    expect(await run(from, ...args, '--to-token', token)).toMatchObject(ending(0))
  })
})

describe('a repeated copy', () => {
  test('continues after Ctrl-C', async () => {
    await large('stopped')
    const others = process.listeners('SIGINT')
    onSecondAppend(send => {
      const sent = send()
      process.listeners('SIGINT').find(listener => !others.includes(listener))!('SIGINT')
      return sent
    })
    expect(await copy('stopped')).toMatchObject(ending(130, 'run the same command again'))
    expect(await copy('stopped')).toMatchObject(ending(0))
    await expectCopied('stopped')
  })

  test.each([true, false])('continues after an unknown outcome (stored: %s)', async isStored => {
    const name = `unknown-${isStored}`
    await large(name)
    onSecondAppend(async send => {
      if (isStored) await send()
      throw new MillraceError('APPEND_TIMEOUT', 'no answer', { outcome: 'unknown' })
    })
    expect(await copy(name)).toMatchObject(ending(1, 'The last batch may be stored'))
    expect(await copy(name)).toMatchObject(ending(0))
    await expectCopied(name)
  })

  test('stops the copy that it overtakes', async () => {
    await large('twice')
    onSecondAppend(async send => {
      expect(await copy('twice')).toMatchObject(ending(0))
      return send()
    })
    expect(await copy('twice')).toMatchObject(ending(1, 'got records from another copy or writer'))
    await expectCopied('twice')
  })

  test('continues after both topics have lost their beginning', async () => {
    await append(source, 'moving', 'abcde')
    await trim(from, 'moving', 1)
    await copy('moving')
    await append(source, 'moving', 'fg')
    await trim(from, 'moving', 3)
    await trim(to, 'moving', 2)
    expect((await copy('moving')).stdout).toMatch(/^2 records/)
    await expectCopied('moving')
  })

  test('continues over the gaps of an erasure', async () => {
    await append(source, 'erased', 'abcd', true)
    const erase = (key: string, ...args: string[]) => run(from, 'erase', 'erased', key, '--allow-gaps', ...args)
    await erase('b')
    expect(await copy('erased')).toMatchObject(ending(2, 'still has records of erased keys'))
    await erase('b', '--now', '--wait')
    expect(await copy('erased')).toMatchObject(ending(0, 'offsets differ'))
    await expectCopied('erased')
    await erase('d', '--now', '--wait')
    await append(source, 'erased', 'e', true)
    expect((await copy('erased')).stdout).toMatch(/^2 records/)
  })

  test.each([
    ['source', 'the source has removed them since'],
    ['target', 'its last one was removed'],
  ])('refuses if the %s has lost the last copied record', async (role, message) => {
    const name = `lost-${role}`
    await append(source, name, 'ab')
    await copy(name)
    await append(source, name, 'cd')
    await (role === 'source' ? trim(from, name, 3) : trim(to, name, 2))
    expect(await copy(name)).toMatchObject(ending(2, message))
  })
})

describe('the command refuses', () => {
  test('a target with other records, before it stores any', async () => {
    for (const client of [source, target]) await client.topics.create('used', { partitions: 2 })
    await source.topic('used', { value: text }).appendMany([0, 1].map(partition => ({ partition, value: 'ours' })))
    await target.topic('used', { value: text }).append({ partition: 1, value: 'theirs' })
    expect(await copy('used')).toMatchObject(ending(2, 'used/1 ends with records that the source does not have'))
    expect((await contentOf(target, 'used')).flat()).toHaveLength(1)
  })

  test('another number of partitions', async () => {
    await append(source, 'narrow', 'a')
    await target.topics.create('narrow', { partitions: 2 })
    expect(await copy('narrow')).toMatchObject(ending(2, 'has 2 partitions and the source has 1'))
  })

  test('streams, before it creates the target', async () => {
    await append(source, 'chats', 'a', true)
    await source.topic('chats', { value: text }).stream('chat').append('Hello')
    expect(await copy('chats')).toMatchObject(ending(2, 'has streams'))
    await expect(target.topics.describe('chats')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  })

  test('a flow, until it has ended', async () => {
    await append(source, 'flows', 'a')
    const topic = source.topic('flows', { value: text })
    await topic.append({ value: 'job', partOf: { topic: 'flows', id: 'f' } })
    await topic.schedule({ id: 'f', value: 'last', after: { group: 'work', jobs: 1 } })
    expect(await copy('flows')).toMatchObject(ending(2, 'has waiting flows'))
    await run(from, 'flows', 'cancel', 'flows', 'f')
    expect(await copy('flows')).toMatchObject(ending(0, '1 record lost the membership in a flow'))
  })

  test('moved keys, unless they are allowed', async () => {
    await append(source, 'grown', 'abcdefgh')
    await run(from, 'topics', 'alter', 'grown', '--partitions', '4')
    expect(await copy('grown')).toMatchObject(ending(2, '--allow-moved-keys'))
    expect(await copy('grown', '--allow-moved-keys')).toMatchObject(ending(0))
    await expectCopied('grown')
  })

  test.each([
    ['RANGE_DAMAGED', 'millrace topics trim unreadable --partition 0 --before 7'],
    ['OFFSET_OUT_OF_RANGE', 'removed before they were copied'],
  ] as const)('to pass records that a read fails on with %s', async (code, message) => {
    await append(source, 'unreadable', 'a')
    vi.spyOn(Object.getPrototypeOf(rawTopic(source, 'unreadable')), 'read').mockImplementation(() => {
      throw new MillraceError(code, 'cannot read', { details: { nextOffset: 7 } })
    })
    expect(await copy('unreadable')).toMatchObject(ending(1, message))
  })

  test.each([
    [[], 2, 'name another cluster'],
    [['--to-topic', 'b', '--to-token', 'x'], 2, 'need --to-url'],
    [['--to-url', 'ftp://127.0.0.1'], 2, '--to-url: '],
    [['--to-url', 'https://127.0.0.1:1', '--to-ca', 'missing.pem'], 2, '--to-ca'],
    [['--to-topic', 'b'], 1, 'source absent: '],
  ])('the arguments %j', async (args, exitCode, message) => {
    expect(await run(from, 'topics', 'copy', 'absent', ...args)).toMatchObject(ending(exitCode, message))
  })
})
