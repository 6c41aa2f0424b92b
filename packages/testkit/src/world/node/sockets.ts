/** `node:net` and `node:tls` over the sockets of the world. The names with an underscore are Node's private ones. */
import dgram from 'node:dgram'
import { subscribe } from 'node:diagnostics_channel'
import { EventEmitter } from 'node:events'
import { statSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import { constants } from 'node:os'
import { PassThrough } from 'node:stream'
import tls from 'node:tls'
import type { Listener } from '../ports.ts'
import { worldOf } from '../simulated-world.ts'
import { currentProcess, type WorldProcess } from '../world-process.ts'
import { LOOPBACK, systemError, type WorldSocket } from '../world-socket.ts'
import { WorldTimer } from '../world-timer.ts'
import { replace } from './replace.ts'

interface Address {
  readonly port?: number | string | undefined
  readonly path?: string | undefined
  readonly allowHalfOpen?: boolean | undefined
}

/** A Unix socket is known by its inode, since its file may be renamed. */
function unixAddress(path: string): string {
  return path.startsWith('\0') ? path : `inode ${statSync(path, { throwIfNoEntry: false })?.ino}`
}

function addressOf(first: Address | string | number): Address {
  if (typeof first === 'object') return first
  return typeof first === 'string' ? { path: first } : { port: first }
}

function connect(process: WorldProcess, first: Address | string | number, ...rest: unknown[]): WorldSocket {
  const { port, path, allowHalfOpen } = addressOf(first)
  const address = path ? unixAddress(path) : String(port)
  const socket = worldOf(process).ports.dial(process, address, path ?? `${LOOPBACK}:${port}`, allowHalfOpen)
  const listener = rest.at(-1)
  if (typeof listener === 'function') socket.once('connect', () => listener())
  return socket
}

replace(net, 'connect', connect)
replace(net, 'createConnection', connect)
replace(http.Agent.prototype, 'createConnection', (process, { port }: Address) => connect(process, { port }))

const { connect: connectTls } = tls
replace(tls, 'connect', (process, first: tls.ConnectionOptions | number, ...rest: unknown[]) => {
  const options = typeof first === 'object' ? first : { ...(rest[1] as object), port: first, host: String(rest[0]) }
  const { socket = connect(process, { port: options.port }) }: tls.ConnectionOptions = options
  return connectTls({ ...options, socket }, rest.find(arg => typeof arg === 'function') as () => void)
})

// The idle timer of a TLS socket would run on Node's internal clock.
const idleTimers = new WeakMap<net.Socket, WorldTimer | undefined>()
replace(net.Socket.prototype, 'setTimeout', function (this: net.Socket, process, ms: number, listener?: () => void) {
  if (!idleTimers.has(this)) this.once('close', () => idleTimers.get(this)?.close())
  idleTimers.get(this)?.close()
  idleTimers.set(this, ms > 0 ? new WorldTimer(process, ms * 1_000, () => this.emit('timeout')) : undefined)
  if (listener !== undefined) this[ms > 0 ? 'once' : 'off']('timeout', listener)
  return this
})
replace(net.Socket.prototype, '_unrefTimer', function (this: net.Socket) {
  idleTimers.get(this)?.refresh()
})

// After a real read, Node runs ticks and promises between two HTTP/2 frames. A response must be seen before its stream closes.
subscribe('http2.client.stream.finish', () => currentProcess() && Reflect.get(process, '_tickCallback')())

function socketBelow(secure: { _handle?: { _parentWrap?: { stream: WorldSocket } } }): WorldSocket | undefined {
  return secure._handle?._parentWrap?.stream
}

// HTTP/2 may write after it has ended its socket. A real one answers with EPIPE; Node's wrapper of a stream asserts.
const sample = new tls.TLSSocket(new PassThrough() as never)
const wrapper = Object.getPrototypeOf(Reflect.get(sample, '_handle')._parentWrap)
sample.destroy()
const { doShutdown, doWrite } = wrapper
const ended = new WeakSet<object>()
replace(wrapper, 'doShutdown', function (this: object, _, request: object) {
  ended.add(this)
  return doShutdown.call(this, request)
})
replace(wrapper, 'doWrite', function (this: object, _, ...args: unknown[]) {
  return ended.has(this) ? -constants.errno.EPIPE : doWrite.apply(this, args)
})

// Handshakes take a fifth of a run. A refused connection needs none, and the others no post-quantum key.
tls.DEFAULT_ECDH_CURVE = 'X25519'
const startHandshake: (this: object) => void = Reflect.get(tls.TLSSocket.prototype, '_start')
replace(tls.TLSSocket.prototype, '_start', function (this: tls.TLSSocket) {
  const below = socketBelow(this as object)
  if (below?.connecting) {
    Object.assign(this, { connecting: true })
    below.once('connect', () => Object.assign(this, { connecting: false }).emit('connect'))
  }
  startHandshake.call(this)
})

// TLS takes over the handle of a real socket. The socket below must not close by itself while TLS has unread input.
const initTls: (this: object, ...args: unknown[]) => void = Reflect.get(tls.TLSSocket.prototype, '_init')
replace(tls.TLSSocket.prototype, '_init', function (this: object, _, ...args: unknown[]) {
  Object.assign(socketBelow(this) ?? {}, { allowHalfOpen: true })
  initTls.apply(this, args)
})

// A TLS socket has the addresses of the socket below it.
for (const [name, port] of [
  ['_getpeername', 'remotePort'],
  ['_getsockname', 'localPort'],
] as const)
  replace(net.Socket.prototype, name, function (this: object) {
    return { address: LOOPBACK, family: 'IPv4', port: socketBelow(this)?.[port] }
  })

const listeners = new WeakMap<net.Server, Listener>()
replace(net.Server.prototype, 'listen', function (this: net.Server, at, first: Address | number, ...rest: unknown[]) {
  const { port, path } = addressOf(first)
  if (path?.startsWith('/')) writeFileSync(path, '')
  const listener = worldOf(at).ports.listen(at, this, Number(port ?? 0), path && unixAddress(path))
  const listening = rest.at(-1)
  if (listener !== undefined) listeners.set(this, listener)
  if (typeof listening === 'function') this.once('listening', () => listening())
  // As in Node, no connection is accepted before the event.
  process.nextTick(() =>
    listener === undefined ? this.emit('error', systemError('listen', 'EADDRINUSE')) : this.emit('listening'),
  )
  return this
})
replace(net.Server.prototype, 'address', function (this: net.Server) {
  return this.listening ? { address: LOOPBACK, family: 'IPv4', port: listeners.get(this)!.port } : null
})
replace(net.Server.prototype, 'close', function (this: net.Server, process, closed?: () => void) {
  if (closed !== undefined) this.once('close', closed)
  if (listeners.has(this)) listeners.get(this)!.close()
  else process.after(0, 'closed', () => this.emit('close'))
  return this
})
Object.defineProperty(net.Server.prototype, 'listening', {
  get(this: net.Server) {
    return listeners.get(this)?.isClosed === false || Boolean(Reflect.get(this, '_handle'))
  },
})

// The testkit reserves ports by UDP.
replace(dgram, 'createSocket', process => {
  const { udp } = worldOf(process).ports
  const socket = new EventEmitter()
  const bind = ({ port }: { port: number }, bound: () => void): void => {
    if (udp.has(port)) return void socket.emit('error', systemError('bind', 'EADDRINUSE'))
    udp.add(port)
    bound()
  }
  return Object.assign(socket, { bind, unref() {}, close() {} })
})
