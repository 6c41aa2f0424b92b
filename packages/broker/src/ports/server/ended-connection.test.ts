/** Clients that end without a word: the system closes their connections, and nobody resets their streams. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { LogService } from '@millrace/proto'
import { expect, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'
import { nodeFiles, testAuthority, tlsFlags } from '../../testing/tls-files.ts'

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
