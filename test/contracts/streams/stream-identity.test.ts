/// <reference lib="esnext.array" />
/** A handle changes the stream that it has known, and no later one with that name. */
import { type Client, connect, json, type Stream } from '@millrace/client'
import { beforeAll, expect, test } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const GONE = { code: 'UNKNOWN_STREAM', outcome: 'not_stored' }
let client: Client

// All calls go to a follower, so that their steps travel between nodes.
beforeAll(async () => {
  const nodes = await startMemoryNodes(2)
  client = connect(nodes[0]!.url, { routing: 'any' })
  await client.topics.create('chats', { partitions: 1, keys: true })
  await nodes[0]!.cluster.lead('chats', 0, 2)
  return async () => {
    await client.close()
    await Promise.all(nodes.map(node => node.close()))
  }
})

const handleOf = (name: string) => client.topic('chats', { value: json<string>() }).stream(name)
const valuesOf = (stream: Stream<string>) => Array.fromAsync(stream.read(), ({ value }) => value)

const BINDINGS: Record<string, (stream: Stream<string>) => Promise<unknown>> = {
  append: stream => stream.append('old'),
  create: stream => stream.create(),
  describe: stream => stream.describe(),
  read: valuesOf,
  fork: async stream => (await stream.fork('copy')).delete(),
  delete: stream => stream.delete(),
}

test.for(Object.entries(BINDINGS))('after %s, a handle leaves the next stream alone', async ([name, bind]) => {
  const old = handleOf(name)
  await handleOf(name).append('old')
  await bind(old)
  if (name !== 'delete') await handleOf(name).delete()
  await handleOf(name).append('new')
  expect(await old.describe()).toMatchObject({ closed: false })
  expect(await valuesOf(old)).toEqual(['new'])
  for (const change of [() => old.append('late'), () => old.close(), () => old.fork('late'), () => old.delete()])
    await expect(change()).rejects.toMatchObject(GONE)
  await old.create()
  await old.append('bound again')
  expect(await valuesOf(old)).toEqual(['new', 'bound again'])
})

test('an old writer does not fail the new one in the same client', async () => {
  const [old, current] = [handleOf('shared'), handleOf('shared')]
  await old.append('old')
  await old.delete()
  await current.create()
  const results = await Promise.allSettled([old, current, old, current].map((one, i) => one.append(`word ${i}`)))
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'rejected', 'fulfilled'])
  expect(await valuesOf(current)).toEqual(['word 1', 'word 3'])
})

test('the last items are those of the present stream', async () => {
  const chat = handleOf('last')
  await Promise.all([chat.append('old'), chat.delete(), chat.create(), chat.append('a'), chat.append('b')])
  const lastOf = (last: number) => Array.fromAsync(chat.read({ from: { last } }), ({ value }) => value)
  expect([await lastOf(1), await lastOf(3)]).toEqual([['b'], ['a', 'b']])
})

test('a stopped writer does not fail the appends that are queued for the next stream', async () => {
  const [old, next] = [handleOf('queued'), handleOf('queued')]
  await old.create()
  await next.close()
  const calls = await Promise.allSettled([old.append('old'), next.delete(), next.create(), next.append('new')])
  expect(calls.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled', 'fulfilled'])
  expect(await valuesOf(next)).toEqual(['new'])
})

test('a creation that conflicts fails its own appends, and not those of the writer', async () => {
  const [writer, other] = [handleOf('conflict'), handleOf('conflict')]
  await writer.create()
  const results = await Promise.allSettled([other.create({ ttlMs: 60_000 }), other.append('no'), writer.append('yes')])
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled'])
  expect(await valuesOf(writer)).toEqual(['yes'])
})
