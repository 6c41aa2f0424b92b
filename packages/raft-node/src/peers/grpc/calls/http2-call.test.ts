import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { credentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { PEER_MESSAGE_BYTES_MAX } from '../server/peer-service.ts'
import { http2Call } from './http2-call.ts'

test.each([
  ['wrong%20cluster', 'wrong cluster'],
  // Not as gRPC writes it: something else listens there.
  ['100% wrong', '100% wrong'],
])('a call that is refused with "%s" ends with the reason', async (sent, details) => {
  const server = createServer()
  onTestFinished(() => void server.close())
  server.on('stream', stream => {
    stream.respond({ ':status': 200, 'grpc-status': '9', 'grpc-message': sent }, { endStream: true })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const open = http2Call({ address, credentials: credentials.createInsecure(), path: '/test', keepaliveMs: 60_000 })
  const error = await new Promise(failed => open(Buffer.from('hello'), { received: () => undefined, failed }))
  expect(error).toMatchObject({ code: 9, details })
})

test('a call receives responses while a message of the maximum size is unsent', async () => {
  const emptyEnvelope = Buffer.alloc(5)
  const server = createServer((_, response) => response.write(emptyEnvelope))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const open = http2Call({ address, credentials: credentials.createInsecure(), path: '/test', keepaliveMs: 60_000 })
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
  const call = open(Buffer.alloc(PEER_MESSAGE_BYTES_MAX), { received: resolve, failed: reject })
  onTestFinished(() => call.close())
  expect(await promise).toHaveLength(0)
})
