import { once } from 'node:events'
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { Credentials } from '@millrace/credentials'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Http2Connection } from './http2-connection.ts'

test('connect-node can read a response after its stream has closed', async () => {
  const server = createServer((_, response) => response.end('whole')).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const connection = new Http2Connection(
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    new Credentials(),
  )
  onTestFinished(() => connection.reset(new Error('the test is over')))
  const stream = (await connection.request('POST', '/', {})).end()
  await vi.waitUntil(() => stream.closed)
  expect(await text(stream)).toBe('whole')
})
