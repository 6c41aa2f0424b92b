/** Clients that end without a word: the system closes their connections, and nobody resets their streams. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect as connectHttp2, constants } from 'node:http2'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { LogService } from '@millrace/proto'
import pino from 'pino'
import { expect, test } from 'vitest'
import { BrokerCounters } from '../../base/support/counters.ts'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { nodeFiles, testAuthority, tlsFlags } from '../../testing/tls-files.ts'
import { listenHttp } from './http-listener.ts'

test.each(['plain', 'encrypted'])('a live read ends with the %s connection of its client', async kind => {
  const isEncrypted = kind === 'encrypted'
  const files = await nodeFiles(await testAuthority('fake'), 1)
  const flags = isEncrypted ? tlsFlags(files, 'require') : {}
  await using node = (await startMemoryNodes(1, flags))[0]!
  await node.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  const socket = connect(Number(new URL(node.url).port), '127.0.0.1')
  await once(socket, 'connect')
  const tlsOptions = { socket, ca: readFileSync(files.ca), ALPNProtocols: ['h2'], host: '127.0.0.1' }
  const session = connectHttp2(node.url, { createConnection: () => (isEncrypted ? connectTls(tlsOptions) : socket) })
  session.on('error', () => undefined)
  const path = `/${LogService.typeName}/Read`
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/connect+json' })
  stream.on('error', () => undefined).resume()
  const request = Buffer.from('{"topic":"demo","live":true}')
  const head = Buffer.alloc(5)
  head.writeUInt32BE(request.length, 1)
  stream.end(Buffer.concat([head, request]))
  await expect.poll(() => node.context.counters.readStreams).toBe(1)
  // As when its process is killed and has read everything: no GOAWAY, no RST_STREAM.
  socket.end()
  await expect.poll(() => node.context.counters.readStreams).toBe(0)
})

function listen(handle: (request: { url?: string | undefined }) => void) {
  return listenHttp({
    name: 'client',
    address: { host: '127.0.0.1', port: 0 },
    tls: undefined,
    connectionsMax: 10,
    streamsPerConnectionMax: 10,
    log: pino({ level: 'silent' }),
    counters: new BrokerCounters(),
    handle,
  })
}

test('a burst of slow calls lets other work run, and one that is cancelled meanwhile never starts', async () => {
  const events: unknown[] = []
  const listener = await listen(({ url }) => {
    events.push(url)
    if (url === '/first') setImmediate(() => events.push('other work'))
    if (url === '/second') streams.at(-2)!.close(constants.NGHTTP2_CANCEL)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
  })
  const session = connectHttp2(`http://127.0.0.1:${listener.address.port}`)
  const paths = ['/first', '/second', ...Array<string>(6).fill('/more'), '/cancelled', '/last']
  const streams = paths.map(path => session.request({ ':path': path }).on('error', () => undefined))
  await expect.poll(() => events).toContain('/last')
  expect(events.indexOf('other work')).toBeLessThan(events.indexOf('/more'))
  expect(events).not.toContain('/cancelled')
  session.destroy()
  await listener.close(0)
})

test('a request that a paused node reads together with the end of its session is not handled', async () => {
  const handled: unknown[] = []
  const listener = await listen(({ url }) => void handled.push(url))
  const settings = '000000040000000000'
  const getRoot = '000006010500000001828684410161'
  const goAwayWithError = '0000080700000000000000000000000002'
  const socket = connect(listener.address.port, '127.0.0.1')
  const frames = Buffer.from(settings + getRoot + goAwayWithError, 'hex')
  socket.end(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), frames]))
  await once(socket.resume(), 'close')
  await listener.close(0)
  expect(handled).toEqual([])
})
