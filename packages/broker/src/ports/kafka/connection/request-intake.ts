/** Takes requests from a connection. It reads only as far as it is asked to, so the client has to keep the rest. */
import type { Socket } from 'node:net'
import { MessageSplitter } from '@millrace/kafka'
import { performance } from '@millrace/record/real-timers'

/** A request goes on when so many more of its bytes have come. */
const PROGRESS_BYTES = 262_144

export class RequestIntake {
  /** Since when the request that is coming has not gone on. Undefined: none is coming. */
  stalledSinceMs: number | undefined
  readonly #socket: Socket
  #splitter = new MessageSplitter()
  /** Ends the wait for bytes if there are enough. Undefined: nobody waits. */
  #look: (() => void) | undefined
  #newBytes = 0
  #hasEnded = false

  constructor(socket: Socket) {
    this.#socket = socket
    // A sender that expects no answers may end while its last requests still wait here.
    socket.allowHalfOpen = true
    socket.on('data', bytes => this.#add(bytes))
    socket.once('end', () => this.#end())
    socket.once('close', () => this.#end())
  }

  /** Of the next request. Undefined: there is none any more. @throws ProtocolError */
  length(): number | Promise<number | undefined> {
    return this.#splitter.nextLength() ?? this.#until(() => this.#splitter.nextLength())
  }

  /** The request whose length is known. Undefined: the connection ended before it was whole. */
  message(): Uint8Array | Promise<Uint8Array | undefined> {
    const message = this.#splitter.take()
    if (message !== undefined) return message
    this.#noteProgress()
    return this.#until(() => this.#splitter.take())
  }

  /** Reads whatever still comes, and keeps none of it. */
  discard(): void {
    this.#splitter = new MessageSplitter()
    this.#end()
    this.#socket.resume()
  }

  #until<T>(find: () => T | undefined): Promise<T | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>()
    this.#look = () => {
      try {
        const found = find()
        if (found === undefined && !this.#hasEnded) return
        resolve(found)
      } catch (error) {
        reject(error)
      }
      this.#look = undefined
      this.stalledSinceMs = undefined
    }
    if (this.#hasEnded) this.#look()
    else this.#socket.resume()
    return promise
  }

  #add(bytes: Uint8Array): void {
    if (this.#hasEnded) return
    this.#splitter.add(bytes)
    this.#newBytes += bytes.length
    if (this.stalledSinceMs !== undefined && this.#newBytes >= PROGRESS_BYTES) this.#noteProgress()
    if (this.#look === undefined) this.#socket.pause()
    else this.#look()
  }

  #noteProgress(): void {
    this.stalledSinceMs = performance.now()
    this.#newBytes = 0
  }

  #end(): void {
    this.#hasEnded = true
    this.#look?.()
  }
}
