/** Offsets that are not those of the stream, and streams of which something is gone. */
import { describe, expect, test } from 'vitest'
import { type Chats, expectRefusal, forkOf, startChats, TEXT, TOPIC } from './bad-cases.ts'

/** In each way to read, and as the place of a fork. */
async function expectOffsetRefused(chats: Chats, name: string, offset: string): Promise<void> {
  for (const live of ['', '&live=long-poll', '&live=sse'])
    expectRefusal(await chats.call('GET', `${name}?offset=${offset}${live}`), 400, 'INVALID_ARGUMENT', /offset/i)
  expectRefusal(await chats.call('PUT', 'refused', forkOf(name, offset)), 400, 'INVALID_ARGUMENT', /offset/i)
  expectRefusal(await chats.read('refused'), 404, 'UNKNOWN_STREAM')
  await chats.expectNothingOpen()
}

describe('an offset is refused', () => {
  test('of another stream, also if it lies between two of this one', async () => {
    const { chats } = await startChats()
    await chats.create('mine', 'a')
    const other = await chats.create('other', 'x')
    await chats.append('mine', 'b')
    await expectOffsetRefused(chats, 'mine', other)
    await chats.expectNeighbourServed()
  })

  test('of a stream in another partition that has the same history', async () => {
    const { chats } = await startChats({ topic: { partitions: 2 } })
    const names = ['a', 'b', 'c', 'd', 'e', 'f']
    const offsets: string[] = []
    for (const name of names) offsets.push(await chats.create(name, 'x'))
    for (const offset of offsets.slice(1)) await expectOffsetRefused(chats, 'a', offset)
  })

  test('of an earlier stream with the same name', async () => {
    const { chats } = await startChats()
    const earlier = await chats.create('chat', 'old')
    await chats.call('DELETE', 'chat')
    await chats.create('chat', 'new')
    await expectOffsetRefused(chats, 'chat', earlier)
  })

  test('of a stream with the same name in an earlier topic', async () => {
    const { chats, client } = await startChats()
    const earlier = await chats.create('chat', 'old')
    await client.topics.delete(TOPIC)
    await client.topics.create(TOPIC, { partitions: 1, keys: true })
    await chats.create('chat', 'new')
    await expectOffsetRefused(chats, 'chat', earlier)
  })

  test('of the source beyond the place of the fork, and of a fork at its source or its sibling', async () => {
    const { chats } = await startChats()
    const shared = await chats.create('source', 'a')
    const place = await chats.append('source', 'b')
    const beyond = await chats.append('source', 'c')
    await chats.create('fork', '', forkOf('source', place))
    await chats.create('sibling', '', forkOf('source', place))
    const own = await chats.append('fork', 'X')
    await chats.append('sibling', 'Y')

    expect((await chats.read('fork', shared)).body).toBe('bX')
    expect((await chats.read('fork', place)).body).toBe('X')
    await expectOffsetRefused(chats, 'fork', beyond)
    await expectOffsetRefused(chats, 'source', own)
    await expectOffsetRefused(chats, 'sibling', own)
  })

  test('that is made up', async () => {
    const { chats } = await startChats()
    const end = await chats.create('chat', 'a')
    const [head, place] = end.split('_') as [string, string]
    const madeUp = [
      ...['0', '-2', 'NaN', '1e3', `${end}0`, `${end}_0`, `${end}_7`, end.slice(1), 'x'.repeat(4_000)],
      ...[`${head}_${'9'.repeat(place.length)}`, `${head}_${place.slice(0, -4)}1000`],
      ...[`${'9'.repeat(head.length)}_${place}`, `0001${head.slice(4)}_${place}`],
    ]
    for (const offset of madeUp) await expectOffsetRefused(chats, 'chat', offset)
  })
})

describe('a deleted source', () => {
  test('is gone for its readers, stays in its forks, and frees its name with the last of them', async () => {
    const { chats } = await startChats({ topic: { partitions: 3 } })
    const end = await chats.create('source', 'a')
    const forks = ['fork-1', 'fork-2', 'fork-3']
    for (const fork of forks) await chats.create(fork, '', forkOf('source'))
    const [ofSource, ofFork] = [await chats.follow('source'), await chats.follow('fork-1')]
    const poll = chats.longPoll('source', end)
    await chats.expectReads(3)

    expect((await chats.call('DELETE', 'source')).status).toBe(204)
    await ofSource.ended()
    expect(ofSource).toMatchObject({ text: 'a', isClosed: false })
    expectRefusal(await poll, 410, 'STREAM_GONE', /deleted/)
    expectRefusal(await chats.read('source'), 410, 'STREAM_GONE', /deleted/)
    expectRefusal(await chats.call('POST', 'source', TEXT, 'b'), 410, 'STREAM_GONE', /deleted/)
    expectRefusal(await chats.call('PUT', 'late', forkOf('source')), 409, 'STREAM_CONFLICT', /deleted/)
    await chats.append('fork-1', 'b')
    await ofFork.until('ab')
    await chats.expectNeighbourServed()

    for (const fork of forks) {
      expectRefusal(await chats.call('PUT', 'source', TEXT), 409, 'STREAM_CONFLICT', /fork/)
      expect((await chats.read(fork)).body).toBe(fork === 'fork-1' ? 'ab' : 'a')
      expect((await chats.call('DELETE', fork)).status).toBe(204)
    }
    await ofFork.ended()
    await chats.create('source', 'new')
    expect((await chats.read('source')).body).toBe('new')
    await chats.expectNothingOpen()
  })

  test('has each fork that was made at the same time whole, or not at all', async () => {
    const { chats } = await startChats({ topic: { partitions: 3 } })
    await chats.create('source', 'a')
    const fork = async (name: string) => ({ name, made: await chats.call('PUT', name, forkOf('source')) })
    const early = Array.from({ length: 10 }, (_, at) => fork(`early-${at}`))
    const deleted = chats.call('DELETE', 'source')
    const late = Array.from({ length: 10 }, (_, at) => fork(`late-${at}`))
    const forks = await Promise.all([...early, ...late])
    expect((await deleted).status).toBe(204)

    for (const { name, made } of forks) {
      expect(made.status, made.body).toBeOneOf([201, 404, 409])
      expect(await chats.read(name)).toMatchObject(made.status === 201 ? { status: 200, body: 'a' } : { status: 404 })
      await chats.call('DELETE', name)
    }
    await chats.create('source')
  })
})

test('what retention has removed is 410 and never a shorter stream, and the rest goes on', {
  tags: ['slow'],
}, async () => {
  const settings = { 'retention.intervalMs': '1s', 'storage.segmentBytesMax': '1MiB' }
  const { chats } = await startChats({ settings, topic: { retentionBytes: 3 * 1_048_576 } })
  await chats.create('forgotten', 'a')
  const early = await chats.create('chat', 'a')
  const recent = await chats.append('chat', 'b')
  await chats.create('fork', '', forkOf('chat'))
  const live = await chats.follow('chat')
  await chats.create('filler')
  let [end, shown] = [recent, 'ab']
  await expect
    .poll(async () => {
      await chats.append('filler', 'x'.repeat(200_000))
      await chats.append('fork', '.')
      end = await chats.append('chat', '.')
      shown += '.'
      return (await chats.read('chat')).status
    })
    .not.toBe(200)

  for (const target of ['chat?offset=-1', `chat?offset=${early}`, 'fork?offset=-1'])
    for (const live of ['', '&live=long-poll', '&live=sse'])
      expectRefusal(await chats.call('GET', target + live), 410, 'STREAM_GONE', /retention/)
  expectRefusal(await chats.call('PUT', 'late', forkOf('chat')), 410, 'STREAM_GONE', /retention/)
  expectRefusal(await chats.read('forgotten'), 404, 'UNKNOWN_STREAM')
  await chats.append('chat', 'c')
  expect((await chats.read('chat', end)).body).toBe('c')
  await live.until(`${shown}c`)
  await chats.create('forgotten', 'again')
  await chats.expectNeighbourServed()
})
