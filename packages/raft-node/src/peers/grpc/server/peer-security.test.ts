// @module-tag slow
/** TLS between nodes on real sockets: who is connected, who is refused, and what both sides say about it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { Client, Metadata, type MethodDefinition, Server, type ServiceError } from '@grpc/grpc-js'
import {
  createAuthority,
  createClientCertificate,
  createNodeCertificate,
  type Issued,
  openAuthority,
} from '@millrace/certificates'
import { Credentials, TlsFiles, type TlsSources } from '@millrace/credentials'
import { afterEach, expect, test, vi } from 'vitest'
import { entryOfFrame } from '../../../group/entry-frame.ts'
import { freePorts } from '../../../testing/free-ports.ts'
import { joinedFrames } from '../../../testing/joined-frames.ts'
import { RecordingEvents, RecordingHandler, snapshotOffer } from '../../../testing/recording-handler.ts'
import { until } from '../../../testing/until.ts'
import type { GroupMessage } from '../../transport.ts'
import { encodeHello } from '../../wire/handshake.ts'
import { createGrpcTransport, type GrpcTransport, type GrpcTransportOptions } from '../grpc-transport.ts'
import { channelCredentials } from '../tls-channel.ts'
import type { CheckedSecurity, PeerTlsMode } from './peer-security.ts'
import { CLIENT_OPTIONS, PEER_METHODS } from './peer-service.ts'

const CLUSTER = 'orders'
const ca = await createAuthority(CLUSTER, 10)
const authority = await openAuthority(ca)
const foreignCa = await createAuthority(CLUSTER, 10)
const foreign = await openAuthority(foreignCa)
const ofNode = (node: number, days = 5, by = authority): Promise<Issued> =>
  createNodeCertificate(by, { node, hosts: ['n.example'] }, days)
/** Certificates are valid from an hour before they are made. */
const EXPIRED_DAYS = -1 / 25
const [one, two, three] = await Promise.all([ofNode(1), ofNode(2), ofNode(3)])

const cleanup: (() => unknown)[] = []
afterEach(async () => {
  for (const run of cleanup.splice(0).reverse()) await run()
})

function filesOf(sources: Required<TlsSources>): TlsFiles {
  const ignore = (): void => undefined
  const files = new TlsFiles(sources, { onProblem: ignore, onRenewed: ignore })
  cleanup.push(() => files.close())
  return files
}

function secured(own: Issued, mode: PeerTlsMode = 'require', trusted: string = ca.cert): CheckedSecurity {
  const files = filesOf({ ...own, ca: trusted })
  return { files, credentials: new Credentials({ material: () => files.material }), mode }
}

async function start(options: Partial<GrpcTransportOptions>) {
  const said: string[] = []
  const log = ({ message }: { message: string }): void => void said.push(message)
  const transport = createGrpcTransport({ nodeId: 1, clusterId: CLUSTER, peers: new Map(), log, ...options })
  const seen = new RecordingHandler()
  cleanup.push(() => transport.close())
  await transport.start(seen)
  return { transport, seen, said }
}

const at = ({ port }: GrpcTransport): ReadonlyMap<number, string> => new Map([[2, `127.0.0.1:${port}`]])

function append(index: number, bytes: number): GroupMessage {
  const entries = joinedFrames(1, index, 1, bytes).map(entryOfFrame)
  const envelope = { type: 'append', from: 1, to: 2, term: 3, prevIndex: index - 1, prevTerm: 3, commit: 0 } as const
  return { group: 1, message: { ...envelope, entries } }
}

test('two nodes exchange entries, votes and snapshots over TLS', async () => {
  const b = await start({ nodeId: 2, security: secured(two) })
  const a = await start({ peers: at(b.transport), security: secured(one) })
  await until('connected', () => a.transport.isConnected(2))
  for (let i = 0; i < 8; i++) a.transport.send(2, [append(10 + i, 900_000)])
  const vote = { type: 'vote', from: 1, to: 2, term: 4, lastIndex: 1, lastTerm: 1, transfer: false } as const
  a.transport.send(2, [{ group: 1, message: vote }])
  a.transport.offerSnapshot(2, snapshotOffer(1, 1), new RecordingEvents())
  await until('all arrives', () => b.seen.received.length === 9 && b.seen.snapshots.length === 1)
  expect(await a.transport.describeGroup(2, 7)).toEqual({ state: 'founding', birth: 4_000_000_007 })
  expect([a.said, b.said]).toEqual([[], []])
})

test('a node reaches every other one, but not without TLS one that requires it', async () => {
  const modes = ['accept', 'dial', 'require'] as const
  for (const accepting of modes) {
    const b = await start({ nodeId: 2, security: secured(two, accepting) })
    for (const dialling of modes) {
      const { transport } = await start({ peers: at(b.transport), security: secured(one, dialling) })
      await until(
        `${dialling} to ${accepting}`,
        () => transport.isConnected(2) || transport.troubleWith(2) !== undefined,
      )
      const expected = dialling === 'accept' && accepting === 'require' ? /without TLS, which node 2 requires/ : /^$/
      expect(transport.troubleWith(2) ?? '', `${dialling} to ${accepting}`).toMatch(expected)
    }
  }
})

test('a cluster changes to TLS node by node, and both ways stay connected', async () => {
  const ports = await freePorts(2)
  const peers = new Map(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]))
  const certificates = [one, two]
  const nodes: GrpcTransport[] = []
  for (const mode of [undefined, 'accept', 'dial', 'require'] as const) {
    for (const [i, port] of ports.entries()) {
      await nodes[i]?.close()
      const security = mode === undefined ? {} : { security: secured(certificates[i]!, mode) }
      nodes[i] = (await start({ nodeId: i + 1, listen: { port }, peers, ...security })).transport
      await until(
        `node ${i + 1}: ${mode}`,
        () => nodes.length < 2 || (nodes[0]!.isConnected(2) && nodes[1]!.isConnected(1)),
      )
    }
  }
})

test('a caller that is not the node it says is refused with a reason on both sides', async () => {
  const b = await start({ nodeId: 2, security: secured(two) })
  const callers: [Issued | undefined, string][] = [
    [undefined, 'presented no certificate: set tls.cert'],
    [await createClientCertificate(authority, 'billing', 1), 'presented the certificate of client "billing"'],
    [await ofNode(1, 5, foreign), 'the client certificate is not signed by a CA in tls.ca'],
    [await ofNode(1, EXPIRED_DAYS), 'the client certificate has expired'],
    [await ofNode(1, 5, { ...authority, clusterId: 'other' }), 'presented the certificate of node 1 of cluster other'],
    [three, 'a call from node 1 of cluster orders came with the certificate of node 3 of cluster orders'],
  ]
  for (const [own, reason] of callers) {
    const credentials = new Credentials({ material: () => ({ ca: ca.cert, ...own }) })
    const security = { ...secured(one), credentials }
    const { transport, seen, said } = await start({ peers: at(b.transport), security })
    await until(reason, () => transport.troubleWith(2) !== undefined)
    expect(transport.troubleWith(2)).toContain(reason)
    expect(said).toEqual([expect.stringMatching(/^node 2 at 127\.0\.0\.1:\d+ refused this node: /)])
    expect(b.said.splice(0)).toEqual([expect.stringContaining(reason)])
    expect(seen.connects).toEqual([])
  }
  expect([b.seen.received, b.seen.connects]).toEqual([[], []])
})

test('a node calls no other one than it means, and says why', async () => {
  const answering: [CheckedSecurity | undefined, string][] = [
    [secured(await ofNode(2, 5, foreign)), 'signed by a CA that is not trusted here'],
    [secured(await ofNode(2, EXPIRED_DAYS)), 'the certificate of the server has expired'],
    [secured(three), 'the certificate there belongs to node 3 of cluster orders, not to node 2 of cluster orders'],
    [undefined, 'the server does not speak TLS'],
  ]
  for (const [security, reason] of answering) {
    const b = await start({ nodeId: 2, ...(security && { security }) })
    const { transport } = await start({ peers: at(b.transport), security: secured(one) })
    await until(reason, () => transport.troubleWith(2) !== undefined)
    expect(transport.troubleWith(2)).toContain(reason)
    const events = new RecordingEvents()
    transport.offerSnapshot(2, snapshotOffer(1, 1), events)
    await until('no snapshot', () => events.ends.length > 0)
    expect(events.ends[0]).toContain(reason)
  }
})

test('renewed files count for new connections, and open ones go on', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'millrace-peers-'))
  cleanup.push(() => rmSync(folder, { recursive: true }))
  const paths = { cert: join(folder, 'cert'), key: join(folder, 'key'), ca: join(folder, 'ca') }
  const write = ({ cert, key }: Issued, trusted: string): void => {
    writeFileSync(paths.cert, cert)
    writeFileSync(paths.key, key)
    writeFileSync(paths.ca, trusted)
  }
  write(two, ca.cert)
  const files = filesOf(paths)
  const security: CheckedSecurity = {
    files,
    credentials: new Credentials({ material: () => files.material }),
    mode: 'dial',
  }
  const b = await start({ nodeId: 2, security })
  const a = await start({ peers: at(b.transport), security: secured(one) })
  b.transport.addPeer(1, `127.0.0.1:${a.transport.port}`)
  await until('connected', () => a.transport.isConnected(2) && b.transport.isConnected(1))
  write(await ofNode(2, 5, foreign), ca.cert + foreignCa.cert)
  files.check()
  const later = await start({ peers: at(b.transport), security: secured(one) })
  const reason = 'signed by a CA that is not trusted here'
  await until('refused', () => later.transport.troubleWith(2)?.includes(reason) === true)
  // Node 3 trusts only the CA of the renewed certificate, and so does node 2 now.
  const third = await start({ nodeId: 3, security: secured(await ofNode(3, 5, foreign), 'require', foreignCa.cert) })
  b.transport.addPeer(3, `127.0.0.1:${third.transport.port}`)
  await until('connected to the third', () => b.transport.isConnected(3))
  a.transport.send(2, [append(10, 1_000)])
  await until('the old connection carries entries', () => b.seen.received.length === 1)
  expect([a.seen.unreachables, b.seen.unreachables]).toEqual([[], []])
})

test('connections on which nothing follows are closed', async () => {
  const b = await start({ nodeId: 2, security: secured(two, 'dial'), keepaliveMs: 50 })
  const address = { host: '127.0.0.1', port: b.transport.port }
  const options = { ...address, ca: ca.cert, ALPNProtocols: ['h2'], checkServerIdentity: () => undefined }
  const plain = connect(address)
  plain.write('PRI')
  // With the certificate of a node, and without one.
  const silent = [plain, connectTls({ ...options, cert: one.cert, key: one.key }), connectTls(options)]
  await Promise.all(silent.map(socket => new Promise(resolve => socket.once('close', resolve).resume())))
})

test('a port in use is refused with the address and the reason', async () => {
  const b = await start({ nodeId: 2, security: secured(two) })
  const { port } = b.transport
  await expect(start({ listen: { port }, security: secured(one) })).rejects.toThrow(
    `cannot listen for peers on 127.0.0.1:${port}: the port is in use by another process`,
  )
})

test('a transport closes without force, whatever half-open connections there are', async () => {
  const b = await start({ nodeId: 2, security: secured(two, 'dial') })
  const a = await start({ peers: at(b.transport), security: secured(one) })
  await until('connected', () => a.transport.isConnected(2))
  // This silent connection is older than those below, so it would time out first if the close waited for their timeouts.
  const older = connect({ host: '127.0.0.1', port: a.transport.port }).resume()
  await new Promise(resolve => older.once('connect', resolve))
  const address = { host: '127.0.0.1', port: b.transport.port }
  const { cert, key } = one
  const encrypted = connectTls({ ...address, cert, key, ca: ca.cert, checkServerIdentity: () => undefined })
  await new Promise(resolve => encrypted.once('secureConnect', resolve))
  // Nothing, the beginning of HTTP/2, that of a handshake.
  const plain = ['', 'PRI', '\x16'].map(bytes => {
    const socket = connect(address)
    socket.write(bytes)
    return socket
  })
  await Promise.all(plain.map(socket => new Promise(resolve => socket.once('connect', resolve))))
  const ended = [encrypted, ...plain].map(
    socket =>
      new Promise(resolve =>
        socket
          .on('error', () => undefined)
          .once('close', resolve)
          .resume(),
      ),
  )
  using forced = vi.spyOn(Server.prototype, 'forceShutdown')
  await b.transport.close()
  expect(forced).not.toHaveBeenCalled()
  await Promise.all(ended)
  expect(older.readyState).toBe('open')
  older.destroy()
})

test('every method of the peer service refuses a hello of another node than that of the certificate', async () => {
  const b = await start({ nodeId: 2, security: secured(two, 'accept') })
  const credentials = channelCredentials(secured(three), { clusterId: CLUSTER, node: 2 })
  const client = new Client(`127.0.0.1:${b.transport.port}`, credentials, CLIENT_OPTIONS)
  cleanup.push(() => client.close())
  const level = { known: 1, holds: false }
  const hello = encodeHello({ clusterId: CLUSTER, nodeId: 1, incarnation: 5, level }, 2)
  for (const [name, method] of Object.entries(PEER_METHODS)) {
    const { code, details } = await refusalOf(client, method, hello)
    expect([code, details], name).toEqual([9, expect.stringContaining('came with the certificate of node 3')])
  }
  expect([b.seen.received, b.seen.snapshots, b.seen.frameRequests, b.seen.stateRequests]).toEqual([[], [], [], []])
})

function refusalOf(client: Client, method: MethodDefinition<Buffer, Buffer>, hello: Buffer): Promise<ServiceError> {
  const { path, requestSerialize, responseDeserialize } = method
  return new Promise((resolve, reject) => {
    const unexpected = (): void => reject(new Error(`${path} answered`))
    if (method.requestStream) {
      const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize)
      call.on('error', resolve).on('data', unexpected).write(hello)
      return
    }
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, hello, new Metadata(), {}, error =>
      error === null ? unexpected() : resolve(error),
    )
  })
}
