import { once } from 'node:events'
import { connect, constants, createServer, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { allowLateIteration } from './late-iteration.ts'

/** Both ends of a call whose response headers have arrived. */
async function openCall() {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  onTestFinished(() => session.destroy())
  const client = allowLateIteration(session.request()).on('error', () => {})
  const [peer] = (await once(server, 'stream')) as [ServerHttp2Stream]
  peer.on('error', () => {}).respond()
  await once(client, 'response')
  return { client, peer }
}

test.each(['', 'whole'])('the response "%s" can be read after its stream has closed', async body => {
  const { client, peer } = await openCall()
  peer.end(body)
  await vi.waitUntil(() => client.closed)
  expect(await text(client)).toBe(body)
})

test('a response can be read while it arrives', async () => {
  const { client, peer } = await openCall()
  const body = text(client)
  peer.write('who', () => peer.end('le'))
  expect(await body).toBe('whole')
})

test('a response that the server has reset still fails', async () => {
  const { client, peer } = await openCall()
  peer.write('half')
  await once(client, 'readable')
  peer.destroy(new Error('failed'))
  await vi.waitUntil(() => client.closed)
  await expect(text(client)).rejects.toThrow('NGHTTP2_INTERNAL_ERROR')
})

test('a response that the client has cancelled still fails', async () => {
  const { client, peer } = await openCall()
  peer.write('half')
  await once(client, 'readable')
  client.close(constants.NGHTTP2_CANCEL)
  await expect(text(client)).rejects.toThrow('Premature close')
})
