/** The listening sockets of a world. All hosts share one address, as the nodes of a local cluster do. */
import type { Server } from 'node:net'
import type { Links } from './links.ts'
import type { WorldProcess } from './world-process.ts'
import { systemError, WorldSocket } from './world-socket.ts'

export class Listener {
  readonly process: WorldProcess
  readonly server: Server
  readonly port: number
  isClosed = false
  readonly #sockets = new Set<WorldSocket>()

  constructor(process: WorldProcess, server: Server, port: number) {
    this.process = process
    this.server = server
    this.port = port
  }

  accept(socket: WorldSocket): void {
    const { server } = this
    if (this.isClosed || this.#sockets.size >= server.maxConnections) return void socket.destroy()
    this.#sockets.add(socket)
    socket.once('close', () => {
      this.#sockets.delete(socket)
      if (this.isClosed) this.close()
    })
    server.emit('connection', Object.assign(socket, { server }))
  }

  /** The server emits `close` when its last connection has ended. */
  close(): void {
    this.isClosed = true
    if (this.#sockets.size === 0) this.process.after(0, 'closed', () => this.server.emit('close'))
  }
}

export class Ports {
  /** The UDP ports that are bound. No datagram is simulated. */
  readonly udp: Set<number> = new Set()
  readonly #links: Links
  readonly #dials = new Map<string, number>()
  readonly #listeners = new Map<string, Listener>()
  readonly #sockets = new Set<WorldSocket>()
  #nextPort = 40_000

  constructor(links: Links) {
    this.#links = links
  }

  /**
   * @param path identifies a Unix socket
   * @param port 0 for any
   * @returns undefined if the address is in use
   */
  listen(process: WorldProcess, server: Server, port: number, path?: string): Listener | undefined {
    const listener = new Listener(process, server, port || this.#nextPort++)
    const address = path ?? String(listener.port)
    if (this.#open(address) !== undefined) return undefined
    this.#listeners.set(address, listener)
    return listener
  }

  /** @param address a port, or what identifies a Unix socket */
  dial(process: WorldProcess, address: string, shown: string, allowHalfOpen?: boolean): WorldSocket {
    this.#dials.set(address, (this.#dials.get(address) ?? 0) + 1)
    const socket = this.#newSocket(process, this.#nextPort++, allowHalfOpen)
    const target = this.#listeners.get(address)?.process ?? process
    process.scheduler.at(this.#links.passage(process.host, target.host, process.nowUs).arrivalUs, () => {
      if (socket.isClosed) return
      const listener = this.#open(address)
      if (listener === undefined)
        return process.deliver('refused', () => socket.destroy(systemError('connect', 'ECONNREFUSED', shown)))
      // The kernel accepts a connection even for a process that is suspended.
      const isHalfOpen = Boolean(Reflect.get(listener.server, 'allowHalfOpen'))
      const accepted = this.#newSocket(listener.process, listener.port, isHalfOpen)
      accepted.pairWith(socket)
      listener.process.deliver('accept', () => listener.accept(accepted))
    })
    return socket
  }

  /** The number of attempts to connect so far. @param port default: all ports */
  dialled(port?: number): number {
    if (port !== undefined) return this.#dials.get(String(port)) ?? 0
    return [...this.#dials.values()].reduce((sum, count) => sum + count, 0)
  }

  /** All processes must have ended. */
  destroySockets(): void {
    for (const socket of this.#sockets) socket.process.enter(() => socket.destroy())
  }

  #newSocket(process: WorldProcess, port: number, allowHalfOpen?: boolean): WorldSocket {
    const socket = new WorldSocket(process, this.#links, port, allowHalfOpen)
    this.#sockets.add(socket)
    return socket.once('close', () => this.#sockets.delete(socket))
  }

  #open(address: string): Listener | undefined {
    const listener = this.#listeners.get(address)
    return listener?.isClosed === false && !listener.process.hasEnded ? listener : undefined
  }
}
