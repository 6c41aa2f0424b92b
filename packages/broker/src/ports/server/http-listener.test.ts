import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

let node: MemoryNode
beforeEach(async () => {
  node = (await startMemoryNodes(1, { 'limits.connectionsMax': 4 }))[0]!
})
afterEach(() => node.close())

async function open(): Promise<Socket> {
  const socket = connect(Number(new URL(node.url).port), '127.0.0.1')
  socket.on('error', () => undefined)
  await once(socket, 'connect')
  return socket
}

async function answer(socket: Socket): Promise<string> {
  const chunks: Buffer[] = []
  for await (const chunk of socket) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks).toString()
}

describe('the client port', () => {
  test('accepts a request that arrives byte by byte', async () => {
    const socket = await open()
    socket.setNoDelay()
    for (const byte of 'POST /livez HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n') {
      socket.write(byte)
      await new Promise(resolve => setImmediate(resolve))
    }
    expect(await answer(socket)).toContain('405 Method Not Allowed')
  })

  test('survives connections that send no valid protocol', async () => {
    const socket = await open()
    socket.end('PRI * HTTP/2.0\r\n\r\nSX\r\n\r\n\r\n')
    expect(await answer(socket)).toContain('400 Bad Request')
    const other = (await open()).resume()
    other.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\ngarbage that is no frame')
    await once(other, 'close')
    const silent = (await open()).resume()
    silent.end()
    await once(silent, 'close')
    expect((await fetch(`${node.url}/livez`)).status).toBe(200)
  })

  test('survives clients that reset their connections', async () => {
    for (const text of ['P', 'GET / HTTP/1.1\r\n', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n']) {
      const socket = await open()
      socket.write(text)
      // The node reads what came before this call first.
      expect((await fetch(`${node.url}/livez`)).status).toBe(200)
      socket.resetAndDestroy()
    }
    expect((await fetch(`${node.url}/livez`)).status).toBe(200)
  })

  test.runIf(process.platform === 'linux')('lets the system probe a silent client within a minute', async () => {
    const socket = await open()
    const ends = [socket.remotePort!, socket.localPort!].map(port => port.toString(16).padStart(4, '0'))
    // The node's end of the connection. Timer 2 is that of keep-alive, in hundredths of a second.
    const row = new RegExp(`:${ends[0]} \\w+:${ends[1]} 01 \\S+ 02:(\\w+)`, 'i')
    const secondsLeft = () => Number.parseInt(row.exec(readFileSync('/proc/net/tcp', 'utf8'))?.[1] ?? '', 16) / 100
    await expect.poll(secondsLeft).toBeLessThanOrEqual(60)
    socket.destroy()
  })

  test('refuses connections above connectionsMax, until others are closed', async () => {
    const sockets = await Promise.all(Array.from({ length: 4 }, open))
    const extra = (await open()).resume()
    await once(extra, 'close')
    for (const socket of sockets) socket.destroy()
    await expect.poll(async () => (await fetch(`${node.url}/livez`).catch(() => undefined))?.status).toBe(200)
  })

  test('answers pipelined requests', async () => {
    const socket = await open()
    socket.write(
      'GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\nGET /livez HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n',
    )
    expect((await answer(socket)).match(/200 OK/g)).toHaveLength(2)
  })
})
