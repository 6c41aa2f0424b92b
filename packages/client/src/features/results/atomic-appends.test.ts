/** How `appendAll` names and repeats its calls. */
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import { type ConnectOptions, text } from '../../index.ts'
import { ScriptedNode } from '../../testing/scripted-node.ts'

const LOST = new MillraceError('LEADERSHIP_LOST', 'the leader has changed')
const NO_LEADER = new MillraceError('NO_LEADER', 'there is an election')
const DENIED = new MillraceError('PERMISSION_DENIED', 'may not append')
const REPLACED = new MillraceError('TOPIC_REPLACED', 'paid was created again', { details: { topic: 'paid' } })
const NEVER = (): Promise<never> => new Promise(() => {})

function setUp(errors: MillraceError[] = [], options: ConnectOptions = {}) {
  const node = new ScriptedNode()
  node.appending = () => errors.shift()
  const client = node.connect(options)
  onTestFinished(() => client.close())
  const paid = client.topic('paid', { value: text })
  const records = [1, 2, 1].map(partition => paid.record({ value: 'a', partition }))
  return { node, client, paid, records }
}

test('a call is repeated under its number, and says since when it may have counted', async () => {
  const { node, client, records } = setUp([NO_LEADER, LOST, NO_LEADER])
  expect(await client.appendAll(records)).toMatchObject([100, 200, 101].map(offset => ({ topic: 'paid', offset })))
  await client.appendAll(records)
  expect(node.appends.map(({ number, openFrom, retryAfterMs }) => [number, openFrom, retryAfterMs > 0])).toEqual([
    [1n, 1n, false],
    [1n, 1n, false],
    [1n, 1n, true],
    [1n, 1n, true],
    [2n, 2n, false],
  ])
  expect(node.appends[3]!.retryAfterMs).toBeGreaterThan(node.appends[2]!.retryAfterMs)
  expect(new Set(node.appends.map(({ caller }) => caller.join())).size).toBe(1)
})

test('later calls name the oldest open one, until its caller gives up', async () => {
  const { node, client, records } = setUp()
  node.appending = () => (node.appends.length === 1 ? NEVER() : undefined)
  const abort = new AbortController()
  const first = client.appendAll(records, { signal: abort.signal })
  await expect.poll(() => node.appends).toHaveLength(1)
  await client.appendAll(records)
  abort.abort()
  await expect(first).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  await client.appendAll(records)
  expect(node.appends.map(({ openFrom }) => openFrom)).toEqual([1n, 1n, 3n])
})

test.for([
  ['not_stored', [NO_LEADER, DENIED]],
  ['unknown', [LOST, DENIED]],
  ['unknown', [LOST, REPLACED]],
] as const)('a refusal is %s after these attempts: %#', async ([outcome, errors]) => {
  const { node, client, records } = setUp([...errors])
  await expect(client.appendAll(records)).rejects.toMatchObject({ code: errors[1].code, outcome })
  expect(node.appends).toHaveLength(2)
})

test('what a deleted topic has certainly not got goes to the new one, as a new call', async () => {
  const { node, client, records } = setUp()
  node.appending = () => (node.topicId++ === 1n ? REPLACED : undefined)
  await client.appendAll(records)
  expect(node.appends.map(({ number, topicId }) => [number, topicId])).toEqual([
    [1n, 1n],
    [2n, 2n],
  ])
})

test('a refusal about another topic than those of the records is not repeated', async () => {
  const { node, client, records } = setUp([new MillraceError('UNKNOWN_TOPIC', 'there is no topic reports')])
  await expect(client.appendAll(records)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC', outcome: 'not_stored' })
  expect(node.appends).toHaveLength(1)
})

test('a call that is never sent ends with its time limit, not stored', async () => {
  const { node, client, records } = setUp([], { appendTimeoutMs: 100 })
  node.describing = NEVER
  const other = client.topic('mails', { value: text }).record({ value: 'a' })
  await expect(client.appendAll([other, ...records])).rejects.toMatchObject({
    code: 'APPEND_TIMEOUT',
    outcome: 'not_stored',
  })
})

test('open calls take room in the buffer, and flush and close wait for them', async () => {
  const { node, client, paid, records } = setUp([], { bufferBytesMax: 300 })
  const answer = Promise.withResolvers<undefined>()
  node.appending = () => answer.promise
  const call = client.appendAll(records)
  await expect.poll(() => node.appends).toHaveLength(1)
  await expect(client.appendAll(records)).rejects.toMatchObject({ code: 'BUFFER_FULL' })
  for (const writer of [client, paid])
    await expect(writer.flush({ timeoutMs: 1 })).rejects.toMatchObject({ code: 'APPEND_TIMEOUT' })
  await client.topic('mails', { value: text }).flush()
  const closed = client.close()
  await expect(client.appendAll(records)).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not_stored' })
  answer.resolve(undefined)
  await closed
  expect(await call).toHaveLength(3)
})

test('a call that is open after closeTimeoutMs ends with outcome unknown', async () => {
  const { node, client, records } = setUp([], { closeTimeoutMs: 1 })
  node.appending = NEVER
  const call = client.appendAll(records).catch((error: unknown) => error)
  await expect.poll(() => node.appends).toHaveLength(1)
  await client.close()
  expect(await call).toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'unknown' })
})

test.for([0, 11])('at feature level %i nothing new is sent, until the cluster is upgraded', async level => {
  const { node, client, paid, records } = setUp()
  node.featureLevel = level
  const partOf = { topic: 'paid', id: 'a' }
  const calls = [
    () => client.appendAll(records),
    () => client.appendAll([paid.record({ value: 'a', partOf })]),
    () => paid.append({ value: 'a', partOf }),
    () => paid.appendMany([{ value: 'a', partOf }]),
    () => paid.schedule({ id: 'a', value: 'a', after: { group: 'g', done: 1 } }),
    () => client.flows.get(partOf),
  ]
  const message = expect.stringContaining('need feature level 12')
  for (const call of calls)
    await expect(call()).rejects.toMatchObject({ code: 'UNSUPPORTED', outcome: 'not_stored', message })
  expect(node.appends).toEqual([])
  node.featureLevel = 12
  await client.appendAll(records)
})

test('a call that succeeds at its first attempt clears the status that an earlier call has left', async () => {
  const { client, records } = setUp([NO_LEADER, DENIED])
  await expect(client.appendAll(records)).rejects.toMatchObject({ code: 'PERMISSION_DENIED' })
  expect(client.status.state).toBe('reconnecting')
  await client.appendAll(records)
  expect(client.status.state).toBe('connected')
})
