/** Calls of the client port that began before their token was revoked. */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { hashToken } from '@millrace/credentials'
import { AccessService, LogService, Permission } from '@millrace/proto'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

const RECORDS = '/v1/topics/demo/records'

let node: MemoryNode
let session: ClientHttp2Session

beforeEach(async () => {
  node = (await startMemoryNodes(1, { 'auth.enabled': true }))[0]!
  await node.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  for (const name of ['admin', 'leaver']) {
    const identity = { name, grants: [{ permission: Permission.ADMINISTER }] }
    await node.context.call(AccessService.method.createIdentity, { identity, tokenHash: hashToken(name) })
  }
  session = connect(node.url)
})
afterEach(async () => {
  session.destroy()
  await node.close()
})

const revoke = () => node.context.call(AccessService.method.revokeIdentity, { name: 'leaver' })
const begin = (token: string, method: string, path: string, type = 'application/json'): ClientHttp2Stream =>
  session.request({ ':method': method, ':path': path, authorization: `Bearer ${token}`, 'content-type': type })
const textOf = async (stream: ClientHttp2Stream): Promise<string> => (await stream.toArray()).join('')

test('an append whose body ends after the revocation is refused', async () => {
  const stream = begin('leaver', 'POST', RECORDS, 'text/plain')
  stream.write('late')
  await expect.poll(() => node.access.held.bytes).toBeGreaterThan(0)
  await revoke()
  expect(await textOf(stream.end())).toContain('UNAUTHENTICATED')
  expect(node.context.counters.recordsAppended).toBe(0)
})

test('a stalled read does not get the rest of its batch', async () => {
  const lines = `{"value":"${'x'.repeat(100_000)}"}\n`.repeat(9)
  expect(await textOf(begin('admin', 'POST', RECORDS, 'application/x-ndjson').end(lines))).toContain('"offset":8')
  const stream = begin('leaver', 'GET', `${RECORDS}?from=earliest`)
  await once(stream, 'readable')
  await revoke()
  const text = await textOf(stream)
  expect(text).toContain('UNAUTHENTICATED')
  expect(text).not.toContain('"offset":8')
})

test('a unary call that only reads gets no answer after the revocation', async () => {
  const partition = node.topics.partition('demo', 0)!
  vi.spyOn(partition.core, 'offsetAtTime').mockImplementation(() => revoke().then(() => 0))
  const path = `/${LogService.typeName}/ListOffsets`
  expect(await textOf(begin('leaver', 'POST', path).end('{"topic":"demo","time":"5"}'))).toContain('unauthenticated')
})

test('later calls of a revoked token take nothing of the budget', async () => {
  await revoke()
  const stream = begin('leaver', 'POST', RECORDS, 'text/plain')
  stream.write('late')
  await once(stream, 'response')
  expect(node.access.held.bytes).toBe(0)
})
