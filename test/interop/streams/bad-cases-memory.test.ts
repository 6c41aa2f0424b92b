// @module-tag slow
/** What could make a node's memory grow: sessions without number, and a reader that is far too slow. */
import { createHash } from 'node:crypto'
import { Agent, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { answerOf, type Chats, LiveRead, startChats, TEXT, usedBytes } from './bad-cases.ts'
import { send } from './raw-http.ts'

const MIB = 1_048_576
/** The cache of newest frames is bounded, but by more than these tests write. */
const SETTINGS = { 'storage.tailCacheBytesMax': '1MiB' }

async function createSessions(chats: Chats, from: number, to: number): Promise<void> {
  const agent = new Agent({ keepAlive: true })
  onTestFinished(() => agent.destroy())
  const options = { method: 'PUT', headers: { ...TEXT, 'stream-ttl': '3600' }, agent }
  let next = from
  const loop = async (): Promise<void> => {
    while (next < to) {
      const number = next++
      const { status, body } = await answerOf(await send(chats.url(`loop/${number}`), options, `hello ${number}`))
      if (status !== 201) throw new Error(`session ${number}: ${status} ${body}`)
    }
  }
  await Promise.all([...Array.from({ length: 64 }, loop), chats.expectNeighbourServed()])
}

/** Measures the second half. */
async function expectGrowthBelow(sessions: number, bytesPerSessionMax: number): Promise<void> {
  const { chats } = await startChats({ settings: SETTINGS })
  await createSessions(chats, 0, sessions / 2)
  const atHalf = await usedBytes()
  await createSessions(chats, sessions / 2, sessions)
  const grown = ((await usedBytes()) - atHalf) / (sessions / 2)
  expect(grown).toBeLessThan(bytesPerSessionMax)

  await chats.expectNothingOpen()
  for (const number of [0, sessions / 2, sessions - 1]) {
    await chats.append(`loop/${number}`, '!')
    expect((await chats.read(`loop/${number}`)).body).toBe(`hello ${number}!`)
  }
}

// So few are all in the leader's memory, which keeps the streams that were used last.
test('sessions that a loop creates take little memory', () => expectGrowthBelow(3_000, 3_000))

test('with 100,000 of them memory has stopped growing', { timeout: 300_000 }, () => expectGrowthBelow(100_000, 300))

/** Takes 1 kB a second until the signal, and then all that comes. */
async function* slowly(response: IncomingMessage, hurry: AbortSignal): AsyncGenerator<Uint8Array> {
  for (; !hurry.aborted; await sleep(100)) yield (response.read(100) as Buffer | null) ?? new Uint8Array()
  yield* response
}

test('a reader at 1 kB/s of a busy stream takes bounded memory, and gets everything in order', async () => {
  const { chats } = await startChats({ settings: SETTINGS })
  await chats.create('busy')
  const hurry = new AbortController()
  const slow = new LiveRead(slowly(await send(chats.url('busy?offset=-1&live=sse')), hurry.signal))
  const reading = slow.ended()
  const sent = createHash('sha256')
  let number = 0
  const write = async (bytes: number): Promise<void> => {
    for (let written = 0; written < bytes; written += MIB / 4) {
      const chunk = `${number++}`.padEnd(MIB / 4, '.')
      sent.update(chunk)
      await chats.append('busy', chunk)
    }
  }

  // More than the sockets take.
  await write(12 * MIB)
  const before = await usedBytes()
  await Promise.all([write(24 * MIB), chats.expectNeighbourServed()])
  expect((await usedBytes()) - before).toBeLessThan(8 * MIB)
  expect(await chats.metric('held_bytes')).toBeLessThan(4 * MIB)
  expect(await chats.metric('read_streams')).toBe(1)

  await chats.append('busy', '', { 'stream-closed': 'true' })
  hurry.abort()
  await reading
  expect(slow.isClosed).toBe(true)
  expect(createHash('sha256').update(slow.text).digest('hex')).toBe(sent.digest('hex'))
  await chats.expectNothingOpen()
})
