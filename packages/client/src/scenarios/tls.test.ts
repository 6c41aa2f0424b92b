// Clients and clusters with TLS: what is sent where, and what a failure says.
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo, Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createServer as createTlsServer } from 'node:tls'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { createAuthority } from '@millrace/certificates'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { type Client, type ClientStatus, type ConnectOptions, connect, text } from '../index.ts'
import { FakeCluster, type FakeClusterOptions } from '../testing/fake-cluster.ts'
import { ca, serverCertificate } from '../testing/test-certificates.ts'

const certificate = await serverCertificate()
const expired = await serverCertificate(undefined, -1 / 25)
const otherHost = await serverCertificate(['n1.example'])
const otherCa = await createAuthority('other', 10)
/** Without an error at once, a test would time out. */
const PATIENT = { closeTimeoutMs: 50, appendTimeoutMs: 600_000, connectTimeoutMs: 600_000 }
const folder = mkdtempSync(join(tmpdir(), 'millrace-client-'))
afterAll(() => rmSync(folder, { recursive: true }))

let cluster: FakeCluster
let client: Client | undefined

async function start(options: FakeClusterOptions = {}): Promise<void> {
  cluster = await FakeCluster.start({ orders: 3 }, { tls: certificate, ...options })
}
function open(options: ConnectOptions = {}, urls: string | readonly string[] = cluster.urls): Client {
  client = connect(urls, { tls: { ca: ca.cert }, ...PATIENT, ...options })
  return client
}
afterEach(async () => {
  await client?.close()
  client = undefined
  await cluster[Symbol.asyncDispose]()
})

async function appendAndRead(opened: Client): Promise<void> {
  const orders = opened.topic('orders', { value: text })
  await Promise.all([0, 1, 2].map(partition => orders.append({ partition, value: 'a' })))
  const values: string[] = []
  for await (const { records } of orders.read({ from: 'earliest' })) values.push(...records.map(({ value }) => value))
  expect(values).toEqual(['a', 'a', 'a'])
}

describe.each([{ http1: false }, { http1: true }])('with %j', options => {
  test('each call has the token, and nothing is sent in plain text', async () => {
    await start(options)
    const seen = new Set<string | null>()
    cluster.access = ({ authorization }) => void seen.add(authorization)
    await appendAndRead(open({ token: 'millrace_abc\n' }))
    expect([...seen]).toEqual(['Bearer millrace_abc'])
    expect(cluster.connections.plain).toBe(0)
  })
})

describe('nodes that advertise http:// addresses, as while a cluster moves to TLS', () => {
  const advertisePlain = (): void => {
    for (const { id, url } of cluster.nodes) cluster.advertised.set(id, url.replace('https:', 'http:'))
  }

  test('are called with https:// by a client that has https:// URLs', async () => {
    await start()
    advertisePlain()
    const calls = new Map<number, Set<string>>(cluster.nodes.map(({ id }) => [id, new Set()]))
    cluster.access = ({ node, method }) => void calls.get(node)!.add(method)
    const opened = open({ token: 'secret' }, cluster.node(1).url)
    await appendAndRead(opened)
    // The answer of the former leader names the new one.
    cluster.partition('orders', 0).leader = 2
    await opened.topic('orders', { value: text }).append({ partition: 0, value: 'b' })
    for (const methods of calls.values()) expect([...methods]).toContain('LogService.AppendStream')
    expect(cluster.connections).toEqual({ tls: expect.any(Number), plain: 0 })
  })

  test('are called with http:// where the program has given such a URL, too', async () => {
    await start()
    advertisePlain()
    await appendAndRead(open({}, [cluster.node(1).url, cluster.advertised.get(2)!]))
    expect(cluster.connections.plain).toBeGreaterThan(0)
  })

  test('and speak no TLS themselves are reached through the given address', async () => {
    await start({ nodes: 1 })
    await using behind = await FakeCluster.start({ orders: 1 }, { nodes: 1 })
    cluster.advertised.set(1, behind.node(1).url)
    await appendAndRead(open())
    expect(behind.partition('orders', 0).highWatermark).toBe(0)
  })
})

test('without the option, the CAs of Node.js count', { tags: ['slow'] }, async () => {
  await start({ nodes: 1 })
  const file = join(folder, 'extra.pem')
  writeFileSync(file, ca.cert)
  const sdk = fileURLToPath(new URL('../index.ts', import.meta.url))
  const program = `const { connect } = await import(${JSON.stringify(sdk)})
    const client = connect(${JSON.stringify(cluster.urls)})
    console.log((await client.topics.list()).length)
    await client.close()`
  const args = ['--conditions=millrace-source', '--input-type=module', '--eval', program]
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: file }
  expect((await promisify(execFile)(process.execPath, args, { env })).stdout).toBe('1\n')
})

describe('renewed files count for the next connection', () => {
  test('of the CA', async () => {
    await start({ nodes: 1 })
    const file = join(folder, 'ca.pem')
    writeFileSync(file, otherCa.cert)
    const opened = open({ tls: { ca: file } })
    await expect(opened.topics.list()).rejects.toThrow('not trusted')
    writeFileSync(file, ca.cert)
    await opened.topics.list()
    rmSync(file)
    await opened.topics.list()
    await cluster.kill(1)
    await cluster.restart(1)
    await expect.poll(() => opened.topics.list().catch(String)).toContain(`cannot read ${file}`)
  })
})

describe('a call fails at once, and says what is wrong', () => {
  const calls: Readonly<Record<string, (opened: Client) => Promise<unknown>>> = {
    'an administrative call': opened => opened.topics.create('new'),
    'an append': opened => opened.topic('orders', { value: text }).append({ value: 'a' }),
    'a read': opened => opened.topic('orders', { value: text }).read({ from: 'earliest' }).next(),
  }
  const failures = async (opened: Client): Promise<unknown[]> =>
    Promise.all(
      Object.values(calls).map(call =>
        call(opened).then(
          () => 'no failure',
          reason => reason,
        ),
      ),
    )
  const unreachable = (message: string) => ({
    code: 'UNREACHABLE',
    outcome: 'not_stored',
    retryable: false,
    message: expect.stringContaining(message),
  })

  test.each([
    { what: 'another CA', tls: certificate, options: { tls: { ca: otherCa.cert } }, message: 'not trusted' },
    { what: 'a CA that only `tls` names', tls: certificate, options: { tls: undefined }, message: 'not trusted' },
    { what: 'an expired certificate', tls: expired, options: {}, message: 'has expired' },
    { what: 'another host name', tls: otherHost, options: {}, message: 'n1.example, not for 127.0.0.1' },
  ])('$what', async ({ tls, options, message }) => {
    await start({ nodes: 1, tls })
    for (const failure of await failures(open(options))) expect(failure).toMatchObject(unreachable(message))
  })

  test('a server without TLS', async () => {
    cluster = await FakeCluster.start({ orders: 1 }, { nodes: 1 })
    const url = cluster.node(1).url.replace('http:', 'https:')
    for (const failure of await failures(open({}, url))) {
      expect(failure).toMatchObject(unreachable('does not speak TLS'))
    }
  })

  test('a server that wants a client certificate', async () => {
    await start({ nodes: 1 })
    const server = await listening(
      createTlsServer({ ...certificate, ca: ca.cert, requestCert: true, ALPNProtocols: ['h2'] }),
    )
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
    for (const failure of await failures(open({}, url))) {
      expect(failure).toMatchObject(unreachable('refuses the certificate of this side'))
    }
    server.close()
  })
})

async function listening(server: Server): Promise<Server> {
  server.on('tlsClientError', () => {})
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return server
}

test('http:// to a server that speaks TLS only', async () => {
  await start({ nodes: 1 })
  const server = await listening(createTlsServer(certificate))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await expect(open({ tls: undefined }, url).topics.list()).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining('if it speaks TLS only, use https://'),
  })
  server.close()
})

test('a client that has worked goes on when an expired certificate was renewed', async () => {
  const statuses: ClientStatus[] = []
  await start({ nodes: 1 })
  const opened = open()
  opened.status$.subscribe(status => statuses.push(status))
  const orders = opened.topic('orders', { value: text })
  const read = orders.observe({ from: 'earliest' })
  const seen: string[] = []
  const subscription = read.subscribe(delivery => {
    seen.push(delivery.record.value)
    delivery.ack()
  })
  await orders.append({ partition: 0, value: 'a' })
  await cluster.kill(1)
  await cluster.restart(1, { tls: expired })
  const append = orders.append({ partition: 0, value: 'b' })
  const reason = expect.stringContaining('has expired')
  await expect.poll(() => statuses).toContainEqual(expect.objectContaining({ state: 'reconnecting', reason }))
  await cluster.kill(1)
  await cluster.restart(1, { tls: certificate })
  await append
  await expect.poll(() => seen).toEqual(['a', 'b'])
  subscription.unsubscribe()
})
