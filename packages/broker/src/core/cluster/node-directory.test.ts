import { createServer } from 'node:http'
import { createServer as createHttp2Server } from 'node:http2'
import { type AddressInfo, createServer as createNetServer } from 'node:net'
import { create } from '@bufbuild/protobuf'
import { ReadRequestSchema } from '@millrace/proto'
import pino from 'pino'
import { expect, test } from 'vitest'
import { loadConfig } from '../../base/config/load-config.ts'
import { NodeTls } from '../../base/config/node-tls.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { nodeFiles, testAuthority, tlsFlags } from '../../testing/tls-files.ts'
import { NodeDirectory } from './node-directory.ts'

test('a server without HTTP/2 at a node address fails only the calls to it', async () => {
  const server = createServer((_request, response) => response.end())
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const directory = new NodeDirectory(1, [{ node: 2, clientUrl, peerAddress: '127.0.0.1:1' }])
  await expect(directory.clients(2).cluster.describeCluster({})).rejects.toThrow()
  directory.close()
  await new Promise(resolve => server.close(resolve))
})

test('a node that does not speak TLS, and one that ends the connection, are reported with the reason', async () => {
  const files = await nodeFiles(await testAuthority('orders'), 1)
  const config = loadConfig({ flags: tlsFlags(files, 'dial') })
  const tls = NodeTls.open(config, { clusterId: 'orders', nodeId: 1 }, pino({ level: 'silent' }))!
  const plain = createServer((_, response) => response.end())
  const ending = createNetServer(socket => socket.destroy())
  const clientUrls = await Promise.all(
    [plain, ending].map(async server => {
      await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
      return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    }),
  )
  const nodes = clientUrls.map((clientUrl, i) => ({ node: 2 + i, clientUrl, peerAddress: '' }))
  const directory = new NodeDirectory(1, nodes, tls)
  const call = (node: number) =>
    directory
      .clients(node)
      .cluster.describeCluster({})
      .then(() => undefined, toMillraceError)
  for (let i = 0; i < 2; i++) {
    expect(await call(2)).toMatchObject({ code: 'UNREACHABLE', message: expect.stringContaining('does not speak TLS') })
    expect(await call(3)).toMatchObject({
      code: 'UNREACHABLE',
      message: expect.stringContaining('before it was encrypted'),
    })
  }
  directory.close()
  tls.close()
  for (const server of [plain, ending]) server.close()
})

test('reads get another connection when those that are open are full', { tags: ['slow'] }, async () => {
  const server = createHttp2Server()
  const open = { connections: 0, reads: 0 }
  server.on('session', () => open.connections++)
  server.on('stream', stream => {
    open.reads++
    // The directory ends its connections with an error code.
    stream.on('error', () => undefined)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const directory = new NodeDirectory(1, [{ node: 2, clientUrl, peerAddress: '' }])
  const read = (signal = new AbortController().signal) =>
    directory.clients(2).read(create(ReadRequestSchema), signal).next()
  const ended = new AbortController()
  const reads = [read(ended.signal), ...Array.from({ length: 3_199 }, () => read())].map(call => call.catch(String))
  await expect.poll(() => open, { timeout: 60_000 }).toEqual({ connections: 8, reads: 3_200 })
  ended.abort()
  for (const connections of [8, 9]) {
    const count = open.reads + 1
    reads.push(read().catch(String))
    await expect.poll(() => open).toEqual({ connections, reads: count })
  }
  directory.close()
  await Promise.all(reads)
  await new Promise(resolve => server.close(resolve))
})
