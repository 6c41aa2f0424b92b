import { once } from 'node:events'
import { createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { createClient } from '@connectrpc/connect'
import { TopicService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import { nodeDial } from './node-dial.ts'
import { isTransient, rpcError } from './rpc-error.ts'

test.each([
  ['a lost connection', new MillraceError('CONNECTION_LOST', ''), true],
  ['a time limit, which leaves open what a write has done', new MillraceError('APPEND_TIMEOUT', ''), true],
  ['a call that the other side has cancelled', new MillraceError('CANCELLED', ''), true],
  ['a queue that is full', new MillraceError('THROTTLED', ''), true],
  ['a certificate that no node will accept', new MillraceError('UNREACHABLE', '', { retryable: false }), false],
  ['a wrong value', new MillraceError('INVALID_ARGUMENT', ''), false],
])('%s: whether a call that writes nothing can be repeated', (_, error, expected) => {
  expect(isTransient(error)).toBe(expected)
})

/** The error of a call to a server that answers with `respond`. */
async function errorOf(respond: (stream: ServerHttp2Stream) => void): Promise<MillraceError> {
  const server = createServer().on('stream', respond).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { transport, reset } = nodeDial(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  onTestFinished(() => reset(new Error('the test is over')))
  const call = createClient(TopicService, transport).deleteTopic({ name: 'orders' })
  return rpcError(await call.catch((error: unknown) => error), 'sent')
}

test('a truncated response leaves the outcome of a write unknown', async () => {
  const error = await errorOf(stream => {
    stream.respond({ 'content-type': 'application/proto', 'content-length': 10 })
    stream.write('half', () => stream.destroy())
  })
  expect(error).toMatchObject({
    code: 'CONNECTION_LOST',
    outcome: 'unknown',
    message: expect.stringMatching(/promised/),
  })
})

test('a refusal of an argument without details has stored nothing', async () => {
  const error = await errorOf(stream => {
    stream.respond({ ':status': 400, 'content-type': 'application/json' })
    stream.end('{"code":"invalid_argument","message":"no"}')
  })
  expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not_stored' })
})
