/**
 * Ports for tests that have to know them before they listen, and that listen on them again after a restart. Test files run
 * in several processes at once: the owner of a port holds the UDP port of the same number, so that no other process takes it
 * while the test does not listen.
 */
import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'

/**
 * Below the range that systems use for outgoing connections: any client could take such a port while the test does not listen.
 * Different from the ports of the processes that other tests start. Above 10080, which `fetch` refuses.
 */
const PORT_FIRST = 10_100
const PORT_END = 20_000
const TRIES_MAX = 1_000

/** Returns `count` different ports of loopback that are free now, and were never returned before. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = []
  for (let tries = 0; ports.length < count; tries++) {
    if (tries === TRIES_MAX) throw new Error(`no ${count} free ports between ${PORT_FIRST} and ${PORT_END}`)
    const port = randomInt(PORT_FIRST, PORT_END)
    if (await take(port)) ports.push(port)
  }
  return ports
}

/** Returns the first of `count` such ports in a row, for programs that count up from one. */
export async function freePortRow(count: number): Promise<number> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const first = randomInt(PORT_FIRST, PORT_END - count)
    let taken = 0
    while (taken < count && (await take(first + taken))) taken++
    if (taken === count) return first
  }
  throw new Error(`no ${count} free ports in a row between ${PORT_FIRST} and ${PORT_END}`)
}

/** Reserves a port and looks whether somebody listens on it. @returns whether it is free */
async function take(port: number): Promise<boolean> {
  return (await reserve(port)) && (await canListen(port))
}

function canListen(port: number): Promise<boolean> {
  const server = createServer()
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE' || error.code === 'EACCES') resolve(false)
      else reject(error)
    })
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)))
  })
}

/** Reserves a port for the lifetime of this process. @returns false where it is taken */
function reserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4')
  return new Promise((resolve, reject) => {
    socket.once('error', (error: NodeJS.ErrnoException) => {
      socket.close()
      if (error.code === 'EADDRINUSE' || error.code === 'EACCES') resolve(false)
      else reject(error)
    })
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => {
      socket.unref()
      resolve(true)
    })
  })
}
