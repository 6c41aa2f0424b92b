import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { type ClientHttp2Session, createSecureServer, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { createAuthority, createNodeCertificate, openAuthority } from '@millrace/certificates'
import { Credentials } from '@millrace/credentials'
import { expect, test, vi } from 'vitest'
import { Http2Session } from './http2-session.ts'

const clock = vi.hoisted(() => ({ aheadMs: 0 }))
vi.mock('../base/running-clock.ts', async original => {
  const real = await original<typeof import('../base/running-clock.ts')>()
  return { ...real, runningMs: () => real.runningMs() + clock.aheadMs }
})

const opened = vi.hoisted(() => ({ sessions: [] as ClientHttp2Session[] }))
vi.mock('node:http2', async original => {
  const real = await original<typeof import('node:http2')>()
  const connect = (authority: string, options: object) => {
    // This name is never resolved, which looks like an address that drops all packets.
    const session = real.connect(authority, {
      ...options,
      ...(authority.includes('silent.invalid') && { lookup: () => {} }),
    })
    opened.sessions.push(session)
    return session
  }
  return { ...real, connect }
})

test('a session that is ended in the moment in which it connects is refused, and the process goes on', async () => {
  const server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const session = new Http2Session(`http://127.0.0.1:${port}`, new Credentials())
  opened.sessions.at(-1)!.prependListener('connect', () => session.end(new Error('the client is closed')))
  await expect(session.opened).rejects.toThrow('no connection to')
  server.close()
})

test.each(['http', 'https'])('a session that is ended while it dials by %s closes its socket', async scheme => {
  const session = new Http2Session(`${scheme}://silent.invalid:7070`, new Credentials())
  session.end(new Error('the client is closed'))
  await expect(session.opened).rejects.toThrow('the client is closed')
  await session.closed
})

test('many calls at once after a pause do not end the session', async () => {
  const server = createServer()
  let pings = 0
  server.on('session', session => session.on('ping', () => pings++))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const session = new Http2Session(`http://127.0.0.1:${port}`, new Credentials())
  // The first question finds what came when the session was opened; only silence after that asks the node.
  await session.answers()
  for (const calls of [1, 20]) {
    clock.aheadMs += 60_000
    const answers = await Promise.all(Array.from({ length: calls }, () => session.answers()))
    expect(answers).toEqual(answers.map(() => true))
  }
  expect(pings).toBeGreaterThan(0)
  session.end(new Error('the test is over'))
  server.close()
})

test('a process that only waits for TLS to begin does not end', async () => {
  const ca = await createAuthority('orders', 1)
  const subject = { node: 1, hosts: ['127.0.0.1'] }
  const server = createSecureServer(await createNodeCertificate(await openAuthority(ca), subject, 1))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const script = `
    import { Credentials } from '@millrace/credentials'
    import { Http2Session } from ${JSON.stringify(new URL('http2-session.ts', import.meta.url).href)}
    const material = () => ({ ca: ${JSON.stringify(ca.cert)} })
    await new Http2Session('https://127.0.0.1:${port}', new Credentials({ material })).opened
    console.log('opened')`
  const args = ['--conditions=millrace-source', '--input-type=module', '--eval', script]
  const child = spawn(process.execPath, args, { cwd: import.meta.dirname, stdio: ['ignore', 'pipe', 'inherit'] })
  const [said, [exitCode]] = await Promise.all([text(child.stdout), once(child, 'exit')])
  expect({ said, exitCode }).toEqual({ said: 'opened\n', exitCode: 0 })
  server.close()
})

test.each([
  { what: 'unsent requests', requestBytes: 1_000_000, responseBytes: 1 },
  { what: 'unread responses', requestBytes: 1, responseBytes: 1_000_000 },
])('$what do not block other calls of their session', async ({ requestBytes, responseBytes }) => {
  const server = createServer({ maxSessionMemory: 1_000 }, (_, response) => response.write(Buffer.alloc(responseBytes)))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const session = new Http2Session(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, new Credentials())
  await session.opened
  for (let i = 0; i < 30; i++) {
    const stream = session.open({ ':method': 'POST' }, true)!
    stream.write(Buffer.alloc(requestBytes))
    await once(stream, 'readable')
    expect(stream.readableLength).toBeGreaterThan(0)
  }
  session.end(new Error('the test is over'))
  server.close()
})
