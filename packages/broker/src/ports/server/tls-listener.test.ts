/** The client port with TLS: which callers it takes, and what it learns of them. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2'
import { request } from 'node:https'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { createClientCertificate } from '@millrace/certificates'
import { Credentials } from '@millrace/credentials'
import pino from 'pino'
import { expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../base/config/load-config.ts'
import type { TlsMode } from '../../base/config/node-config.ts'
import { NodeTls } from '../../base/config/node-tls.ts'
import { presentedOn, remoteAddressOf, schemeOf } from '../../base/support/connection.ts'
import { BrokerCounters } from '../../base/support/counters.ts'
import { type NodeFiles, nodeFiles, renew, testAuthority, tlsFlags } from '../../testing/tls-files.ts'
import { type Listener, listenHttp } from './http-listener.ts'

const pki = await testAuthority('orders')
const { ca, authority } = pki
const billing = await createClientCertificate(authority, 'billing', 5)

interface Port extends Listener {
  readonly url: string
  readonly port: number
  readonly tls: NodeTls
  readonly files: NodeFiles
  readonly counters: BrokerCounters
  /** What was logged. */
  readonly lines: readonly Record<string, unknown>[]
}

/** A port that answers with what it knows of the caller. */
async function open(mode: TlsMode): Promise<Port> {
  const files = await nodeFiles(pki, 1)
  const lines: Record<string, unknown>[] = []
  const log = pino({ level: 'info' }, { write: line => void lines.push(JSON.parse(line)) })
  const config = loadConfig({ flags: tlsFlags(files, mode) })
  const tls = NodeTls.open(config, { clusterId: 'orders', nodeId: 1 }, log)!
  const counters = new BrokerCounters()
  const listener = await listenHttp({
    name: 'client',
    address: { host: '127.0.0.1', port: 0 },
    tls,
    connectionsMax: 10,
    streamsPerConnectionMax: 10,
    log,
    counters,
    handle: (incoming, response) => {
      const [presented, address] = [presentedOn(incoming), remoteAddressOf(incoming)]
      response.end(JSON.stringify({ http: incoming.httpVersion, scheme: schemeOf(incoming), presented, address }))
    },
  })
  onTestFinished(async () => {
    await listener.close(0)
    tls.close()
  })
  const { port } = listener.address
  return { ...listener, url: `https://127.0.0.1:${port}`, port, tls, files, counters, lines }
}

const callers = new Credentials({ material: () => ({ ca: ca.cert, ...billing }) })

async function http2(url: string): Promise<ClientHttp2Session> {
  const session = connectHttp2(url, callers.http2Options(url))
  session.on('error', () => undefined)
  await once(session, 'connect')
  onTestFinished(() => session.destroy())
  return session
}

async function getHttp2(session: ClientHttp2Session): Promise<unknown> {
  return JSON.parse(await text(session.request({ ':path': '/' }))) as unknown
}

async function getHttp1(url: string): Promise<unknown> {
  const sent = request(url, { agent: callers.agent(url) }).end()
  const [response] = await once(sent, 'response')
  return JSON.parse(await text(response)) as unknown
}

test.each(['accept', 'dial', 'require'] as const)('mode %s: HTTP/2 and HTTP/1.1 over TLS', async mode => {
  const { url } = await open(mode)
  const caller = { scheme: 'https', presented: { type: 'client', name: 'billing' }, address: '127.0.0.1' }
  const session = await http2(url)
  expect(await getHttp2(session)).toEqual({ http: '2.0', ...caller })
  expect(await getHttp2(session)).toEqual({ http: '2.0', ...caller })
  expect(await getHttp1(url)).toEqual({ http: '1.1', ...caller })
})

test.each(['accept', 'dial'] as const)('mode %s: plain connections on the same port', async mode => {
  const { port } = await open(mode)
  const url = `http://127.0.0.1:${port}`
  const caller = { scheme: 'http', presented: { type: 'none' }, address: '127.0.0.1' }
  expect(await (await fetch(url)).json()).toEqual({ http: '1.1', ...caller })
  expect(await getHttp2(await http2(url))).toEqual({ http: '2.0', ...caller })
})

test('mode require: a plain request is told to use https, whatever it begins with', async () => {
  const { port } = await open('require')
  const message = 'this port takes TLS only: use https:// instead of http://'
  const response = await fetch(`http://127.0.0.1:${port}`, { method: 'POST', body: 'x'.repeat(1_000_000) })
  expect(response.status).toBe(400)
  expect(await response.json()).toMatchObject({
    code: 'invalid_argument',
    message,
    error: { code: 'INVALID_ARGUMENT', message },
  })
  const socket = connect(port, '127.0.0.1')
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
  expect(await text(socket)).toContain(message)
})

test('curl', async context => {
  if (spawnSync('curl', ['--version']).error !== undefined) context.skip('curl is not installed')
  const { url, files, lines } = await open('require')
  const curl = (...args: readonly string[]) => text(spawn('curl', ['-s', ...args, url]).stdout)
  expect(await curl('--cacert', files.ca)).toContain('"http":"2.0"')
  expect(await curl('--cacert', files.ca, '--http1.1')).toContain('"http":"1.1"')
  expect(await curl('--cacert', files.ca, '--cert', files.cert, '--key', files.key)).toContain(
    '"clusterId":"orders","node":1',
  )
  // Does not know the CA.
  for (let i = 0; i < 3; i++) expect(await curl()).toBe('')
  const reason = expect.stringContaining('the caller does not accept the certificate of this node')
  await expect.poll(() => lines).toEqual([expect.objectContaining({ reason, msg: 'a TLS connection failed' })])
})

test('a renewed certificate counts for new connections, and open ones go on', async () => {
  const { port, url, tls, files, lines } = await open('require')
  const serial = async () => {
    const socket = await secured(port)
    onTestFinished(() => void socket.destroy())
    return socket.getPeerX509Certificate()?.serialNumber
  }
  const session = await http2(url)
  const first = await serial()
  await renew(files, await testAuthority('other'), 1)
  for (let i = 0; i < 3; i++) tls.files.check()
  expect(await serial()).toBe(first)
  await renew(files, pki, 1)
  tls.files.check()
  const second = await serial()
  expect(second).not.toBe(first)
  expect(second).toBe(tls.files.certificate.serialNumber)
  expect(await getHttp2(session)).toMatchObject({ http: '2.0' })
  expect(lines).toEqual([
    expect.objectContaining({ reason: expect.stringContaining('is the certificate of node 1 of cluster other') }),
    expect.objectContaining({ msg: 'the TLS files were renewed' }),
  ])
})

test('survives scanners and clients that end or say nothing after the handshake', async () => {
  const { port, url, counters } = await open('require')
  for (const bytes of [Buffer.from([0x16, 3, 1]), Buffer.from([0x16, ...Buffer.alloc(300)])]) {
    const socket = connect(port, '127.0.0.1')
    socket.on('error', () => undefined)
    socket.resume().end(bytes)
    await once(socket, 'close')
  }
  const silent = await secured(port)
  silent.end()
  await expect.poll(() => counters.connections).toBe(0)
  expect(await getHttp1(url)).toMatchObject({ scheme: 'https' })
})

/** Connects and speaks TLS, without a request. */
async function secured(port: number): Promise<TLSSocket> {
  const socket = connectTls({ port, host: '127.0.0.1', ca: ca.cert, ALPNProtocols: ['http/1.1'] })
  socket.on('error', () => undefined)
  await once(socket, 'secureConnect')
  return socket
}

test('encrypted connections count, and are closed with the port', async () => {
  const port = await open('require')
  const sockets = await Promise.all([secured(port.port), secured(port.port)])
  expect(port.counters.connections).toBe(2)
  sockets[0]!.destroy()
  await expect.poll(() => port.counters.connections).toBe(1)
  const closed = once(sockets[1]!.resume(), 'close')
  const session = await http2(port.url)
  const ended = once(session, 'close')
  await port.close(200)
  await Promise.all([closed, ended])
  expect(port.counters.connections).toBe(0)
})
