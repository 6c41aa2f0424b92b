/** `millrace streams` against a broker in this process. */
import { PassThrough } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { runProgram } from '../program.ts'
import { streamTerminal } from '../terminal/terminal.ts'

let broker: Broker
let client: Client

beforeAll(async () => {
  broker = await startBroker({ topics: { chats: { keys: true }, many: { keys: true }, plain: {} } })
  client = connect(broker.url)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

function start(args: readonly string[], isTTY = false) {
  const seen = { stdout: '', stderr: '', bytes: [] as number[] }
  const stdout = Object.assign(new PassThrough(), { isTTY }).on('data', (chunk: Buffer) => {
    seen.stdout += chunk
    seen.bytes.push(...chunk)
  })
  const stderr = new PassThrough().on('data', (chunk: Buffer) => {
    seen.stderr += chunk
  })
  const terminal = streamTerminal(stdout as unknown as NodeJS.WriteStream, stderr)
  const ended = runProgram(['streams', ...args, '--url', broker.url], terminal).then(async exitCode => {
    await terminal.flush()
    return { exitCode, ...seen }
  })
  return { seen, ended }
}

const run = (...args: string[]) => start(args).ended
const onTerminal = (...args: string[]) => start(args, true).ended
const failure = (exitCode: number, message: string) => ({ exitCode, stderr: expect.stringContaining(message) })
const objectsIn = (lines: string) =>
  lines
    .trimEnd()
    .split('\n')
    .map(line => JSON.parse(line))
const textStream = (name: string, topic = 'chats') => client.topic(topic, { value: text }).stream(name)

describe('tail', () => {
  test('prints messages as they were sent, one on a line, and goes on from an offset', async () => {
    await run('append', 'chats', 'json', '{\n  "id": 12345678901234567890\n}', '--type', 'application/json')
    await run('append', 'chats', 'json', '[1,2]')
    expect(await run('tail', 'chats', 'json')).toMatchObject({ stdout: '{"id": 12345678901234567890}\n[1,2]\n' })
    const [first, second] = objectsIn((await run('tail', 'chats', 'json', '--json')).stdout)
    expect(second).toEqual({ offset: expect.any(String), timestamp: expect.any(Number), value: [1, 2] })
    expect((await run('tail', 'chats', 'json', '--from', first.offset)).stdout).toBe('[1,2]\n')
    expect(await run('tail', 'chats', 'json', '--from', 'latest')).toMatchObject({ exitCode: 0, stdout: '' })
    expect(await run('tail', 'chats', 'json', '--from', '90m')).toMatchObject(failure(2, 'offset'))
  })

  test('follows on a terminal until the stream is closed, and shows control characters as text', async () => {
    await textStream('live').append('one\x1b[2J')
    const { seen, ended } = start(['tail', 'chats', 'live'], true)
    await vi.waitFor(() => expect(seen.stdout).toBe('one\\u001b[2J'), 5_000)
    await textStream('live').append(' two')
    expect(await run('close', 'chats', 'live')).toMatchObject({ exitCode: 0, stderr: 'closed live\n' })
    expect(await ended).toMatchObject({ exitCode: 0, stdout: 'one\\u001b[2J two\n' })
  })

  test('gives binary data to a pipe, and to a terminal only if it is text', async () => {
    const stream = client.topic('chats', { value: bytes }).stream('binary')
    for (const piece of [[0xc3], [0xbc], [0xff, 0]]) await stream.append(Uint8Array.from(piece))
    await stream.close()
    expect((await run('tail', 'chats', 'binary')).bytes).toEqual([0xc3, 0xbc, 0xff, 0])
    expect(await onTerminal('tail', 'chats', 'binary')).toMatchObject({ stdout: 'ü\n', ...failure(2, 'binary data') })
    const last = objectsIn((await run('tail', 'chats', 'binary', '--json')).stdout).at(-1)
    expect(last).toMatchObject({ value: '/wA=', encoding: 'base64' })
  })
})

test('describes, closes and deletes, and creates nothing for a mistyped name', async () => {
  await textStream('short').create({ ttlMs: 3_600_000 })
  expect((await run('describe', 'chats', 'short')).stdout).toMatch(/^state +open\n.*expires +1h after its last use\n/s)
  await run('close', 'chats', 'short')
  expect(await run('close', 'chats', 'short')).toMatchObject({ exitCode: 0 })
  expect(await run('append', 'chats', 'short', 'late')).toMatchObject(failure(1, 'STREAM_CLOSED'))
  const described = (await run('describe', 'chats', 'short', '--json')).stdout
  expect(JSON.parse(described)).toMatchObject({ name: 'short', closed: true, ttlMs: 3_600_000 })
  expect((await run('list', 'chats', '--prefix', 'short', '--json')).stdout).toBe(described)
  expect(await run('delete', 'chats', 'short')).toMatchObject({ exitCode: 0, stderr: 'deleted short\n' })
  for (const command of ['close', 'tail', 'delete', 'describe'])
    expect(await run(command, 'chats', 'short'), command).toMatchObject(failure(1, 'UNKNOWN_STREAM'))
})

test('says what is wrong', async () => {
  expect(await run('list', 'plain')).toMatchObject(failure(1, 'millrace topics alter plain --keys'))
  expect(await run('list', 'chats', '--since', 'soon')).toMatchObject(failure(2, '--since: "soon"'))
  expect(await run('tail', 'chats', 'a//b')).toMatchObject(failure(2, 'INVALID_NAME'))
  expect(await run('append', 'chats', 'two', '1,2', '--type', 'application/json')).toMatchObject(failure(2, 'JSON'))
})

test('lists the newest on a terminal, and all elsewhere', async () => {
  expect(await run('list', 'many')).toMatchObject({ exitCode: 0, stdout: '', stderr: 'found no stream in many\n' })
  await Promise.all(Array.from({ length: 60 }, (_, i) => textStream(`chat/${i}`, 'many').create()))
  const names = (output: string) => output.match(/ {2}open {7}chat\/\d+$/gm)?.length
  const all = await run('list', 'many', '--since', '1h')
  expect(all.stdout).toMatch(/^CREATED +UPDATED +STATE +NAME\n/)
  expect([names(all.stdout), all.stderr]).toEqual([60, ''])
  const newest = await onTerminal('list', 'many')
  expect([names(newest.stdout), newest.stderr]).toEqual([50, expect.stringContaining('the newest 50')])
  expect(names((await run('list', 'many', '-n', '7')).stdout)).toBe(7)
  const fromSdk: string[] = []
  for await (const { name } of client.topic('many', { value: text }).streams({ since: new Date(0) })) fromSdk.push(name)
  expect(fromSdk.toSorted()).toEqual(all.stdout.match(/chat\/\d+/g)!.toSorted())
})
