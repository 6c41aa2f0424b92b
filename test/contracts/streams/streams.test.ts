/** Streams in both SDKs, against a broker in this process. */
import { type Broker, startBroker } from '@millrace/broker'
import * as sdk from '@millrace/client'
import * as web from '@millrace/client/web'
import { firstValueFrom, from, lastValueFrom, toArray } from 'rxjs'
import { afterAll, beforeAll, describe, expect, expectTypeOf, test, vi } from 'vitest'

let broker: Broker
let made = 0
beforeAll(async () => {
  broker = await startBroker({ topics: { chats: { partitions: 3, keys: true }, plain: { partitions: 1 } } })
})
afterAll(() => broker.close())

const itemsOf = <T>(stream: sdk.Stream<T>, options?: sdk.StreamReadOptions) =>
  lastValueFrom(from(stream.read(options)).pipe(toArray()))
const valuesOf = async <T>(stream: sdk.Stream<T>, options?: sdk.StreamReadOptions) =>
  (await itemsOf(stream, options)).map(({ value }) => value)
const range = (length: number): number[] => Array.from({ length }, (_, i) => i)

async function overHttp(
  method: string,
  { name }: sdk.Stream<unknown>,
  type: string,
  body: string | Uint8Array<ArrayBuffer>,
) {
  const response = await fetch(`${broker.url}/v1/streams/chats/${name}`, {
    method,
    headers: { 'content-type': type },
    body,
  })
  expect(response.ok, await response.text()).toBe(true)
}

describe.for([
  ['millrace', sdk],
  ['millrace/web', web],
] as const)('%s', ([, entry]) => {
  let client: sdk.Client
  beforeAll(() => {
    client = entry.connect(broker)
  })
  afterAll(() => client.close())

  const streamOf = <T>(value: sdk.Codec<T>, name = `chat/${made++}`, own = client) =>
    own.topic('chats', { value }).stream(name)
  const newStream = (name?: string, own?: sdk.Client) => streamOf(entry.json<unknown>(), name, own)

  test('a read begins at the last items, also inherited and packed ones', async () => {
    const chat = newStream()
    await overHttp('PUT', chat, 'application/json', JSON.stringify(range(20_000)))
    const fork = await chat.fork(`${chat.name}/fork`)
    await Promise.all([fork.append('a'), fork.append('b'), chat.append('later')])
    expect(await valuesOf(fork, { from: { last: 1 } })).toEqual(['b'])
    const [first, ...rest] = await itemsOf(fork, { from: { last: 4 } })
    expect([first!.value, ...rest.map(({ value }) => value)]).toEqual([19_998, 19_999, 'a', 'b'])
    expect(await itemsOf(fork, { from: first!.offset })).toEqual(rest)
    expect(() => fork.read({ from: { last: 0 } })).toThrow('from.last')
  })

  test('caughtUp follows the history of a live read, and rejects with its error', async () => {
    const chat = newStream()
    await Promise.all([chat.append(1), chat.append(2)])
    const seen: unknown[] = []
    const items = chat.observe({ from: { last: 10 } })
    const subscription = items.subscribe(({ value }) => seen.push(value))
    await items.caughtUp
    subscription.unsubscribe()
    expect(seen).toEqual([1, 2])
    const read = newStream().read()
    for (const failed of [read.next(), read.caughtUp])
      await expect(failed).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
  })

  test('a text may be cut inside a surrogate pair, also by appends that are repeated', async () => {
    const chat = streamOf(entry.text)
    for (const unit of 'a😀😀\ud83d'.split('')) {
      await expect(chat.append(unit, { signal: AbortSignal.abort() })).rejects.toMatchObject({ outcome: 'not_stored' })
      await chat.append(unit)
    }
    await chat.close()
    expect((await valuesOf(chat)).join('')).toBe('a😀😀\ufffd')
  })

  test('each value is one message, and a read goes on behind each', async () => {
    const chat = newStream()
    const values = [{ text: 'ä' }, [1, 2], [], [[3]], null, '', 0]
    const ends = await Promise.all(values.map(value => chat.append(value)))
    const items = await itemsOf(chat)
    expect(items.map(({ value }) => value)).toEqual(values)
    expect(items[0]!.timestamp).toBeGreaterThan(Date.now() - 600_000)
    for (const [i, { offset }] of items.entries())
      expect(await valuesOf(chat, { from: offset })).toEqual(values.slice(i + 1))
    expect(ends.at(-1)).toEqual({ offset: items.at(-1)!.offset })
    expect(await valuesOf(chat, { from: 'latest' })).toEqual([])
    expect(await (await fetch(`${broker.url}/v1/streams/chats/${chat.name}`)).json()).toEqual(values)
  })

  test('appends keep their order across handles and calls, and the closing comes last', async () => {
    const { name } = newStream()
    const appends: Promise<unknown>[] = []
    for (const i of range(2_000)) {
      appends.push(newStream(name).append(i))
      if (i % 100 === 0) await new Promise(setImmediate)
    }
    await Promise.all([...appends, newStream(name).close('last')])
    expect(await valuesOf(newStream(name), { live: true })).toEqual([...range(2_000), 'last'])
  })

  test('text and bytes are one long sequence', async () => {
    const words = streamOf(entry.text)
    await words.append('')
    const long = '€'.repeat(400_000)
    await Promise.all([words.append('a'), words.append(''), words.append(long), words.close('z')])
    expect((await valuesOf(words)).join('') === `a${long}z`).toBe(true)
    const data = streamOf(entry.bytes)
    const reused = Uint8Array.of(1)
    const first = data.append(reused)
    await Promise.all([first, data.append(reused.fill(2))])
    expect((await valuesOf(data)).flatMap(piece => [...piece])).toEqual([1, 2])
  })

  test('the values of another codec stay apart', async () => {
    const rows = streamOf<string>({ ...entry.text, contentType: 'text/csv' })
    await Promise.all([rows.append('a,b'), rows.append('c,d'), rows.close('e,f')])
    expect(await valuesOf(rows)).toEqual(['a,b', 'c,d', 'e,f'])
    const largest = streamOf<string>({ ...entry.text, contentType: 'text/csv' }, 'x'.repeat(500) + made++)
    await largest.append('x'.repeat(sdk.LIMITS.streamMessageBytesMax))
    expect((await itemsOf(largest)).length).toBe(1)
    await expect(rows.append('')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  test('a value that is refused at once takes no others along', async () => {
    const chat = newStream()
    const results = await Promise.allSettled(
      [1, undefined, 'x'.repeat(sdk.LIMITS.streamMessageBytesMax - 1), 2].map(value => chat.append(value)),
    )
    expect(results.map(result => (result.status === 'rejected' ? result.reason.code : 'ok'))).toEqual([
      'ok',
      'INVALID_ARGUMENT',
      'RECORD_TOO_LARGE',
      'ok',
    ])
    await expect(chat.close({ signal: AbortSignal.abort() })).rejects.toThrow('second argument')
    expect(await valuesOf(chat)).toEqual([1, 2])
  })

  test('packed messages are read one by one, and are places to go on and to fork', async () => {
    const chat = newStream()
    await overHttp('PUT', chat, 'application/json', JSON.stringify(range(17_000)))
    const items = await itemsOf(chat)
    expect(items.map(({ value }) => value).join()).toBe(range(17_000).join())
    expect(await valuesOf(chat, { from: items[16_997]!.offset })).toEqual([16_998, 16_999])
    expect(await valuesOf(await chat.fork(`${chat.name}/fork`, { at: items[2]!.offset }))).toEqual([0, 1, 2])
  })

  test('a closed stream takes nothing more, and may be closed again', async () => {
    const chat = newStream()
    const { offset } = await chat.close()
    await expect(chat.append(1)).rejects.toMatchObject({ code: 'STREAM_CLOSED', outcome: 'not_stored' })
    await expect(chat.close(1)).rejects.toMatchObject({ code: 'STREAM_CLOSED' })
    expect(await chat.close()).toEqual({ offset })
    expect(await chat.describe()).toMatchObject({ name: chat.name, closed: true, offset })
  })

  test('create sets the expiry, also if nobody waits for it', async () => {
    const chat = newStream()
    const [created] = await Promise.all([chat.create({ ttlMs: 60_001 }), chat.append(1)])
    expect(created).toMatchObject({ contentType: 'application/json', ttlMs: 61_000, closed: false })
    await chat.create({ ttlMs: 61_000 })
    await expect(chat.create()).rejects.toMatchObject({ code: 'STREAM_CONFLICT' })
    const expireTime = new Date(Date.now() + 3_600_000)
    expect(await newStream().create({ expireTime })).toMatchObject({
      expireTime: expireTime.getTime(),
      ttlMs: undefined,
    })
    await expect(newStream().create({ expireTime, ttlMs: 1 })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  test('two clients that append to a new stream at once both succeed', async () => {
    await using other = entry.connect(broker)
    const chat = newStream()
    await Promise.all([chat.append(1), newStream(chat.name, other).append(2)])
    expect((await valuesOf(chat)).toSorted()).toEqual([1, 2])
  })

  test('a deleted stream fails its readers, and its writer does not bring it back', async () => {
    const chat = newStream()
    await chat.append(1)
    const reader = newStream(chat.name)
    const read = reader.read({ live: true })
    await read.next()
    const failed = expect(read.next()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
    await newStream(chat.name).delete()
    await failed
    for (const call of [
      () => chat.append(2),
      () => reader.append(2),
      () => chat.close(),
      () => chat.describe(),
      () => chat.delete(),
    ])
      await expect(call()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM', outcome: 'not_stored' })
    await Promise.all([chat.create(), chat.append(3)])
    expect(await valuesOf(chat)).toEqual([3])
  })

  test('a fork has what was appended before it, or before an offset', async () => {
    const chat = newStream()
    const [, , fork] = await Promise.all([chat.append(1), chat.append(2), chat.fork(`${chat.name}/a`), chat.append(3)])
    await fork.append('a')
    expect(await valuesOf(fork)).toEqual([1, 2, 'a'])
    const [first] = await itemsOf(chat)
    expect(await valuesOf(await chat.fork(`${chat.name}/b`, { at: first!.offset }))).toEqual([1])
    expect(await valuesOf(await chat.fork(`${chat.name}/c`, { at: 'earliest' }))).toEqual([])
    const refused = expect(chat.fork(fork.name, { ttlMs: 1_000 })).rejects.toMatchObject({ code: 'STREAM_CONFLICT' })
    await Promise.all([refused, chat.append(4)])
    expect(await valuesOf(chat)).toEqual([1, 2, 3, 4])
  })

  test('a handle that has forked its stream does not bring it back', async () => {
    const chat = newStream()
    await newStream(chat.name).append(1)
    await (await chat.fork(`${chat.name}/a`)).delete()
    await newStream(chat.name).delete()
    await expect(chat.append(2)).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
  })

  test('an offset inside a packed append holds in a fork that has it, and not in a shorter stream', async () => {
    const chat = newStream()
    await overHttp('PUT', chat, 'application/json', JSON.stringify(range(17_000)))
    const items = await itemsOf(chat)
    const fork = await chat.fork(`${chat.name}/a`, { at: items[5]!.offset })
    await fork.append('a')
    expect(await valuesOf(fork, { from: items[2]!.offset })).toEqual([3, 4, 5, 'a'])
    expect(await valuesOf(fork, { from: items[5]!.offset })).toEqual(['a'])
    await expect(valuesOf(fork, { from: items[7]!.offset })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  test('describe ends with its client', async () => {
    const own = entry.connect(broker, { connectTimeoutMs: 1_000 })
    const chat = newStream(undefined, own)
    await chat.create()
    await own.close()
    await expect(chat.describe()).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  })

  test.for(['earliest', 'latest'])('a live read from %s waits for its stream, and gets all of it', async start => {
    await using own = entry.connect(broker)
    const chat = newStream()
    const values = valuesOf(newStream(chat.name, own), { from: start, live: true })
    await expect.poll(() => own.status.state).toBe('connected')
    await Promise.all([chat.append(1), chat.close(2)])
    expect(await values).toEqual([1, 2])
  })

  test('other reads of a missing stream fail', async () => {
    const { offset } = await newStream().append(1)
    for (const options of [{}, { live: true, waitMs: 30 }, { live: true, from: offset }])
      await expect(itemsOf(newStream(), options)).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
    const other = newStream()
    await other.create()
    await expect(itemsOf(other, { from: offset })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(() => other.read({ from: 5 as never })).toThrow("from: takes 'earliest'")
  })

  test('a read that waits ends by its signal, by return, and with its client', async () => {
    const own = entry.connect(broker)
    const chat = newStream(undefined, own)
    await chat.append(1)
    const abort = new AbortController()
    const reads = [abort.signal, undefined, undefined].map(signal => chat.read({ live: true, signal }))
    await Promise.all(reads.map(read => read.next()))
    const ends = reads.map(read => read.next().catch(({ code }: sdk.MillraceError) => code))
    abort.abort()
    await reads[1]!.return!()
    await own.close()
    expect(await Promise.all(ends)).toEqual(['CANCELLED', { done: true, value: undefined }, 'SHUTTING_DOWN'])
  })

  test('a value that cannot be decoded names where to go on', async () => {
    const words = streamOf(entry.text)
    await overHttp('PUT', words, 'text/plain', Uint8Array.of(0xff, 0x61))
    await words.append('good')
    const error: sdk.MillraceError = await itemsOf(words).catch(reason => reason)
    expect(error.code).toBe('UNDECODABLE')
    expect(await valuesOf(words, { from: String(error.details.offset) })).toEqual(['good'])
  })

  test('an observable is cold and live, and completes with the stream or the client', async () => {
    const own = entry.connect(broker)
    const chat = newStream(undefined, own)
    const source = chat.observe()
    const all = lastValueFrom(source.pipe(toArray()))
    const never = lastValueFrom(newStream(undefined, own).observe().pipe(toArray()))
    await chat.append(1)
    expect(await firstValueFrom(source)).toMatchObject({ value: 1 })
    await chat.close(2)
    expect(await all).toMatchObject([{ value: 1 }, { value: 2 }])
    await expect(lastValueFrom(newStream().observe({ live: false }))).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
    await own.close()
    expect(await never).toEqual([])
  })

  test('flush and close of a client wait for appends', async () => {
    const own = entry.connect(broker)
    const topic = own.topic('chats', { value: entry.json<number>() })
    const chat = topic.stream(`chat/${made++}`)
    const stored: number[] = []
    for (const [i, wait] of [() => topic.flush(), () => own.flush(), () => own.close()].entries()) {
      void chat.append(i).then(() => stored.push(i))
      await wait()
      await new Promise(setImmediate)
      expect(stored).toEqual(range(i + 1))
    }
    await expect(chat.append(3)).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not_stored' })
  })

  test('appends count towards the buffer, and are traced', async () => {
    const spans: sdk.SentRecords[] = []
    const tracing: sdk.Tracing = {
      send: (records, send) => {
        spans.push(records)
        return send([])
      },
      handle: (_, handle) => handle(),
    }
    await using own = entry.connect(broker, { bufferBytesMax: 1_000, tracing })
    const words = streamOf(entry.text, undefined, own)
    const first = words.append('x'.repeat(600))
    await expect(words.append('y'.repeat(600))).rejects.toMatchObject({ code: 'BUFFER_FULL' })
    await Promise.all([first, own.writable()])
    await words.append('z'.repeat(600))
    expect(spans).toEqual(Array(3).fill({ topic: 'chats', count: 1 }))
  })

  test('errors say what is wrong, and name their caller', async () => {
    const streamIn = (topic: string) => client.topic(topic, { value: entry.text }).stream('s')
    const answerTheUser = async (): Promise<void> => {
      await streamIn('none').append('x')
    }
    await expect(answerTheUser()).rejects.toMatchObject({
      code: 'UNKNOWN_TOPIC',
      message: expect.stringContaining('millrace topics create none --keys'),
      stack: expect.stringContaining('answerTheUser'),
    })
    await expect(itemsOf(streamIn('none'), { live: true })).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
    await expect(streamIn('plain').append('x')).rejects.toMatchObject({
      code: 'UNSUPPORTED',
      message: expect.stringContaining('--keys'),
    })
    expect(() => newStream('a//b')).toThrow(expect.objectContaining({ code: 'INVALID_NAME' }))
    const chat = newStream()
    await chat.create()
    await expect(streamOf(entry.text, chat.name).append('x')).rejects.toMatchObject({ code: 'STREAM_CONFLICT' })
  })
})

test('a stream has the type of its topic', async () => {
  await using client = sdk.connect(broker)
  const chat = client.topic('chats', { value: sdk.json<{ text: string }>() }).stream('typed')
  expectTypeOf(chat.append).parameter(0).toEqualTypeOf<{ text: string }>()
  expectTypeOf(itemsOf<{ text: string }>)
    .parameter(0)
    .toEqualTypeOf(chat)
})

test('a client writes to more streams at once than a connection takes calls', { tags: ['slow'] }, async () => {
  await using client = sdk.connect(broker, { appendTimeoutMs: 120_000 })
  const chats = client.topic('chats', { value: sdk.json<number>() })
  await Promise.all(range(1_500).map(i => chats.stream(`many/${i}`).append(i)))
  expect(await valuesOf(chats.stream('many/1499'))).toEqual([1_499])
})

test('a time to live above the retention of the topic is warned of', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  await using client = sdk.connect(broker)
  await client.topics.create('brief', { keys: true, retentionMs: 60_000 })
  const brief = client.topic('brief', { value: sdk.text })
  await brief.stream('a').create({ ttlMs: 60_000 })
  expect(warn).not.toHaveBeenCalled()
  await brief.stream('b').create({ ttlMs: 61_000 })
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('retentionMs (60000)'), 'MillraceWarning')
})
