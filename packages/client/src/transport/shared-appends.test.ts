import { PassThrough } from 'node:stream'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { Code, ConnectError, createClient, type Transport } from '@connectrpc/connect'
import { type AppendToStreamsRequest, ErrorDetailSchema, Outcome, StreamService } from '@millrace/proto'
import { expect, test } from 'vitest'
import { rpcError } from './rpc-error.ts'
import { withSharedAppends } from './shared-appends.ts'

/** The test writes the node's messages. `append` gives the offset of the answer, or the error. */
async function connect({ isGreeted = true } = {}) {
  const node = new PassThrough({ objectMode: true })
  let requests: AsyncIterator<AppendToStreamsRequest>
  const transport = {
    unary: async () => ({ message: { offset: 'single' } }),
    stream: async (...call: AsyncIterator<AppendToStreamsRequest>[]) => {
      requests ??= call[4]!
      return { message: node }
    },
  }
  const client = createClient(StreamService, withSharedAppends(transport as unknown as Transport))
  const append = (request = {}, options = {}) =>
    client.appendToStream(request, options).then(
      ({ offset }) => offset,
      error => rpcError(error, 'sent'),
    )
  await append()
  if (isGreeted) node.write({ answers: [] })
  await nextTurn()
  return { node, append, receive: async () => (await requests.next()).value.calls }
}

test('the calls of one turn share a message, and each gets its own answer', async () => {
  const { node, append, receive } = await connect()
  const results = Promise.all([append(), append()])
  expect(await receive()).toMatchObject([{ number: 1 }, { number: 2 }])
  const error = { code: 'STREAM_CLOSED', outcome: Outcome.NOT_STORED }
  node.write({
    answers: [
      { number: 2, error },
      { number: 1, response: { offset: 'shared' } },
    ],
  })
  expect(await results).toMatchObject(['shared', { code: 'STREAM_CLOSED', outcome: 'not_stored' }])
})

test('calls are single before the node has answered, if they are large, and with another token', async () => {
  expect(await (await connect({ isGreeted: false })).append()).toBe('single')
  const { append } = await connect()
  expect(await append({ body: new Uint8Array(16_384) })).toBe('single')
  expect(await append({}, { headers: { authorization: 'Bearer other' } })).toBe('single')
})

const revoked = new ConnectError('', Code.Unauthenticated, {}, [
  { desc: ErrorDetailSchema, value: { code: 'UNAUTHENTICATED' } },
])

test.each([
  ['the node stops', undefined, 'single'],
  ['the node refuses the token', revoked, 'single'],
  [
    'the connection breaks',
    new ConnectError('', Code.ResourceExhausted),
    { code: 'CONNECTION_LOST', outcome: 'unknown' },
  ],
])('only calls that cannot have run are sent again when %s', async (_, error, result) => {
  const { node, append, receive } = await connect()
  const sent = append()
  await receive()
  const unsent = append()
  if (error === undefined) node.end()
  else node.destroy(error)
  expect(await Promise.all([sent, unsent])).toMatchObject([result, 'single'])
})

test('a call that is given up before its turn is not sent', async () => {
  const { append, receive } = await connect()
  const abort = new AbortController()
  const result = append({}, { signal: abort.signal })
  abort.abort(new ConnectError('late', Code.DeadlineExceeded))
  expect(await result).toMatchObject({ code: 'APPEND_TIMEOUT' })
  expect(await receive()).toEqual([])
})

test('calls that were given up take room until the node has answered them', async () => {
  const { node, append, receive } = await connect()
  const aborts = Array.from({ length: 1_024 }, () => new AbortController())
  const results = Promise.all(aborts.map(({ signal }) => append({}, { signal })))
  for (let message = 0; message < 4; message++) await receive()
  for (const abort of aborts) abort.abort()
  await results
  expect(await append()).toBe('single')
  node.write({ answers: [{ number: 1, response: {} }] })
  await nextTurn()
  void append()
  expect(await receive()).toMatchObject([{ number: 1_025 }])
})
