import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2'
import { type AddressInfo, connect, type Server } from 'node:net'
import { expect, test, vi } from 'vitest'
import { closedSignal, type NodeRequest, type NodeResponse, whenLost } from './node-http.ts'

/** Larger than what the buffers of a connection take. */
const LARGE = Buffer.alloc(32 * 1_048_576)

type Handler = (request: NodeRequest, response: NodeResponse) => void

/** Sends a request, and reads the answer whole or only its head. */
type Client = (port: number, isWhole: boolean) => Promise<unknown>

const http1: Client = async (port, isWhole) => {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined)
  socket.write('GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n')
  if (isWhole) return once(socket.resume(), 'close')
  await once(socket, 'readable')
  return socket.destroy()
}

const http2: Client = async (port, isWhole) => {
  const session = connectHttp2(`http://127.0.0.1:${port}`).on('error', () => undefined)
  const stream = session.request().on('error', () => undefined)
  if (isWhole) await once(stream.resume(), 'close')
  else await once(stream, 'response')
  return session.destroy()
}

test.each<readonly [string, (handle: Handler) => Server, Client]>([
  ['HTTP/1.1', handle => createServer(handle), http1],
  ['HTTP/2', handle => createHttp2Server(handle), http2],
])('%s: an answer is lost if the client leaves before its end, or gets an error', async (_, create, ask) => {
  const lost = vi.fn()
  let answer: Handler = () => undefined
  const server = create((request, response) => answer(request, response)).listen(0)
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const run = async (isWhole: boolean, handle: (response: NodeResponse) => void): Promise<number> => {
    lost.mockClear()
    const closed = Promise.withResolvers<void>()
    answer = (_request, response) => {
      whenLost(response, lost)
      response.once('close', closed.resolve)
      handle(response)
    }
    await Promise.all([closed.promise, ask(port, isWhole)])
    return lost.mock.calls.length
  }
  expect(await run(true, response => void response.end(LARGE))).toBe(0)
  expect(await run(false, response => void response.end(LARGE))).toBe(1)
  expect(
    await run(true, response => {
      response.statusCode = 500
      response.end('{}')
    }),
  ).toBe(1)
  // A signal that is requested later has already fired.
  let gone: NodeResponse | undefined
  await run(false, response => {
    gone = response
    response.end(LARGE)
  })
  whenLost(gone!, lost)
  expect(lost).toHaveBeenCalledTimes(2)
  expect(closedSignal(gone!).aborted).toBe(true)
  server.close()
})
