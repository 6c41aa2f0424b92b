/**
 * One end of a TCP or Unix connection in memory: ordered bytes with latency, a window, and resets. Node's own HTTP/1.1, HTTP/2
 * and TLS run on top of it.
 */
import { Duplex } from 'node:stream'
import type { Links } from './links.ts'
import type { WorldProcess } from './world-process.ts'
import { WorldTimer } from './world-timer.ts'

export const LOOPBACK = '127.0.0.1'
/** The number of unread bytes at which a writer has to wait. */
const WINDOW_BYTES = 1_048_576

export function systemError(syscall: string, code: string, address = ''): Error {
  return Object.assign(new Error(`${syscall} ${code} ${address}`.trim()), { code, syscall })
}

export class WorldSocket extends Duplex {
  readonly process: WorldProcess
  readonly remoteAddress: string = LOOPBACK
  readonly remoteFamily = 'IPv4'
  readonly localAddress: string = LOOPBACK
  readonly localPort: number
  remotePort = 0
  connecting = true
  readonly #links: Links
  #peer: WorldSocket | undefined
  #lastArrivalUs = 0
  /** The bytes that this end has written and the peer has not read. */
  #unreadBytes = 0
  #blockedWrite: (() => void) | undefined
  /** The receive buffer: bytes that have arrived and were not read yet. */
  #inbox: Buffer[] = []
  #hasReceivedEnd = false
  #isReadScheduled = false
  #wantsInput = false
  /** Whether this end sends no more bytes: it has sent its end, or has lost a packet. */
  #isMute = false
  #isClosed = false
  #idle: WorldTimer | undefined

  constructor(process: WorldProcess, links: Links, localPort: number, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.process = process
    this.localPort = localPort
    this.#links = links
    process.resources.add(this.#close)
    this.on('resume', () => this.#readSoon())
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Makes this the server's end of a connection, and tells the client. */
  pairWith(client: WorldSocket): void {
    this.#peer = client
    client.#peer = this
    this.remotePort = client.localPort
    client.remotePort = this.localPort
    this.connecting = false
    this.#send(() =>
      client.#handle('connected', () => {
        client.connecting = false
        client.emit('connect')
        client.emit('ready')
      }),
    )
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    if (this.connecting) return void this.once('connect', () => this._writev(chunks, done))
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    const peer = this.#peer!
    this.#idle?.refresh()
    this.#unreadBytes += bytes.length
    if (!this.#isMute && bytes.length > 0) this.#send(() => peer.#receive(bytes))
    if (this.#unreadBytes < WINDOW_BYTES) done()
    else this.#blockedWrite = done
  }

  override _final(done: () => void): void {
    if (this.connecting) return void this.once('connect', () => this._final(done))
    this.#sendEnd()
    done()
  }

  override _read(): void {
    this.#wantsInput = true
    this.#readSoon()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#close()
    done(error)
  }

  setTimeout(ms: number, listener?: () => void): this {
    this.#idle?.close()
    this.#idle = ms > 0 ? new WorldTimer(this.process, ms * 1_000, () => this.emit('timeout')) : undefined
    if (listener !== undefined) this[ms > 0 ? 'once' : 'off']('timeout', listener)
    return this
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  readonly address = (): object => ({ address: LOOPBACK, family: 'IPv4', port: this.localPort })
  readonly setNoDelay = (): this => this
  readonly setKeepAlive = (): this => this
  readonly ref = (): this => this
  readonly unref = (): this => this

  /** As in the kernel, a close with unread input resets the connection. */
  readonly #close = (): void => {
    this.#isClosed = true
    this.#idle?.close()
    this.process.resources.delete(this.#close)
    if (this.#inbox.length > 0) this.#sendReset()
    else if (this.#peer !== undefined) this.#sendEnd()
  }

  #sendEnd(): void {
    const peer = this.#peer!
    if (!this.#isMute) this.#send(() => peer.#receive(undefined))
    this.#isMute = true
  }

  #sendReset(): void {
    const peer = this.#peer!
    this.#send(() => peer.#reset())
  }

  #reset(): void {
    this.#handle('reset', () => this.destroy(systemError('read', 'ECONNRESET')))
  }

  /** The packets of one direction arrive in order. */
  #send(arrive: () => void): void {
    const { scheduler, host, nowUs } = this.process
    const peer = this.#peer!
    const { arrivalUs, breaks } = this.#links.passage(host, peer.process.host, nowUs)
    this.#lastArrivalUs = Math.max(this.#lastArrivalUs, arrivalUs)
    this.#isMute ||= breaks
    if (breaks) for (const end of [this, peer]) scheduler.at(this.#lastArrivalUs, () => end.#reset())
    else scheduler.at(this.#lastArrivalUs, arrive)
  }

  #handle(kind: string, run: () => void): void {
    if (!this.#isClosed) this.process.deliver(kind, () => this.destroyed || run())
  }

  /** @param bytes undefined for the end */
  #receive(bytes: Buffer | undefined): void {
    if (bytes === undefined) this.#hasReceivedEnd = true
    else if (this.#isClosed) this.#sendReset()
    else this.#inbox.push(bytes)
    this.#scheduleRead()
  }

  #readSoon(): void {
    if (this.#inbox.length > 0 || this.#hasReceivedEnd)
      this.process.scheduler.at(this.process.nowUs, () => this.#scheduleRead())
  }

  /** One read takes all that has arrived while the process was busy. */
  #scheduleRead(): void {
    if (this.#isReadScheduled) return
    this.#isReadScheduled = true
    this.#handle('read', () => {
      // Node reads a socket even before the program does, and so notices its end.
      this.read(0)
      this.#isReadScheduled = false
      if (this.#wantsInput) this.#takeInput()
    })
  }

  #takeInput(): void {
    const peer = this.#peer!
    const inbox = this.#inbox
    if (inbox.length > 0) {
      // Input that a paused stream had buffered would flow from a tick, which may run inside a callback of HTTP/2.
      if (this.isPaused() && this.listenerCount('readable') === 0) return
      const bytes = inbox.length === 1 ? inbox[0]! : Buffer.concat(inbox)
      this.#inbox = []
      peer.#unreadBytes -= bytes.length
      const write = peer.#unreadBytes < WINDOW_BYTES ? peer.#blockedWrite : undefined
      if (write !== undefined) {
        peer.#blockedWrite = undefined
        this.#send(() => peer.#handle('window', write))
      }
      this.#idle?.refresh()
      this.#wantsInput = false
      this.push(bytes)
    } else if (this.#hasReceivedEnd) {
      this.#wantsInput = false
      this.push(null)
      this.read(0)
    }
  }
}
