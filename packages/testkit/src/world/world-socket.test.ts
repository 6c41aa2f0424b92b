/** Each case runs on the kernel's sockets and on the simulated ones, and must see the same on both. */
import './node/install.ts'
import { once } from 'node:events'
import net, { type AddressInfo, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, test } from 'vitest'
import { SimulatedWorld } from './simulated-world.ts'

async function listening(options: net.ServerOpts = {}): Promise<{ server: net.Server; port: number }> {
  const server = net.createServer(options).listen({ port: 0, host: '127.0.0.1' })
  await once(server, 'listening')
  return { server, port: (server.address() as AddressInfo).port }
}

async function pair(allowHalfOpen = false): Promise<[client: Socket, accepted: Socket]> {
  const { server, port } = await listening({ allowHalfOpen })
  const client = net.connect({ port, host: '127.0.0.1' })
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  server.close()
  return [client, accepted]
}

const codeOf = async (emitter: Socket | net.Server): Promise<string> => (await once(emitter, 'error'))[0].code

const CASES: Record<string, readonly [expected: unknown, run: () => Promise<unknown>]> = {
  'bytes arrive in order, and a half-closed connection still answers': [
    'abc!',
    async () => {
      const [client, accepted] = await pair(true)
      let received = ''
      accepted.on('data', bytes => (received += bytes)).on('end', () => accepted.end(`${received}!`))
      for (const letter of 'abc') client.write(letter)
      return await text(client.end())
    },
  ],
  'a socket that nobody reads closes after its peer': [
    [false],
    async () => {
      const [client, accepted] = await pair()
      client.end()
      return await once(accepted, 'close').then(([hadError]) => [Boolean(hadError)])
    },
  ],
  'a port without a listener refuses': [
    'ECONNREFUSED',
    async () => {
      const { server, port } = await listening()
      await once(server.close(), 'close')
      return await codeOf(net.connect({ port, host: '127.0.0.1' }))
    },
  ],
  'a server that closes as soon as it listens has accepted nothing': [
    0,
    async () => {
      const { server: first, port } = await listening()
      await once(first.close(), 'close')
      let accepted = 0
      for (let round = 0; round < 5; round++) {
        const client = net.connect({ port, host: '127.0.0.1' }).on('error', () => undefined)
        for (const endMs = performance.now() + 1; performance.now() < endMs; );
        const server = net.createServer(socket => socket.destroy() && accepted++)
        await once(server.listen({ port, host: '127.0.0.1' }), 'listening')
        await once(server.close(), 'close')
        client.destroy()
      }
      return accepted
    },
  ],
  'a port has one listener': [
    'EADDRINUSE',
    async () => {
      const { server, port } = await listening()
      return await codeOf(net.createServer().listen({ port, host: '127.0.0.1' })).finally(() => server.close())
    },
  ],
  'a writer waits for a reader that does not read, and is reset when that one closes': [
    [false, true],
    async () => {
      const [client, accepted] = await pair()
      const outcome = new Promise(resolve => client.on('error', () => undefined).write(Buffer.alloc(2 ** 25), resolve))
      const writeMore = (): unknown => client.write(Buffer.alloc(2 ** 25))
      writeMore()
      await once(accepted, 'readable')
      const hasDrained = client.writableLength === 0
      accepted.destroy()
      const [code] = await Promise.all([codeOf(client), outcome])
      return [hasDrained, ['ECONNRESET', 'EPIPE'].includes(code)]
    },
  ],
  'a writer goes on when its reader does': [
    2 ** 25,
    async () => {
      const [client, accepted] = await pair()
      for (let part = 0; part < 8; part++) client.write(Buffer.alloc(2 ** 22))
      client.end()
      return (await text(accepted)).length
    },
  ],
  'a server closes after its last connection': [
    ['connection', 'server'],
    async () => {
      const { server, port } = await listening()
      const client = net.connect({ port, host: '127.0.0.1' })
      await once(server, 'connection')
      const order: string[] = []
      const closed = once(server.close(), 'close').then(() => order.push('server'))
      await once(client.setTimeout(5), 'timeout')
      order.push('connection')
      client.destroy()
      await closed
      return order
    },
  ],
}

describe.each(Object.entries(CASES))('%s', (_, [expected, run]) => {
  test('real', async () => expect(await run()).toEqual(expected))

  test.for([1, 2, 3])('simulated, seed %i', async seed => {
    const world = new SimulatedWorld(seed)
    expect([await world.run(run), world.faults]).toEqual([expected, []])
  })
})

test.for([
  ['cut', 'late'],
  ['lose', 'ECONNRESET'],
] as const)('after links.%s() for a second, the reader gets %s', async ([fault, expected]) => {
  const world = new SimulatedWorld(1)
  const got = await world.run(async () => {
    const [client, accepted] = await pair()
    world.links[fault](world.host('test'), world.host('test'), 1_000)
    client.on('error', () => undefined).end('late')
    return await text(accepted).catch(({ code }) => code)
  })
  expect([got, Math.floor(world.nowUs / 1e6)]).toEqual([expected, 1])
})
