/** Reads Kafka requests from a socket on demand, so that backpressure leaves the rest with the client. */
import type { Socket } from 'node:net'
import { MessageSplitter } from '@millrace/kafka'
import { performance } from '@millrace/record/real-timers'

/** Bytes of a Kafka request that must arrive to reset its stall timer. */
const PROGRESS_BYTES = 262_144

export class RequestIntake {
  /** Time since which the partially received request has made no progress. Undefined if there is none. */
  stalledSinceMs: number | undefined
  readonly #socket: Socket
  #splitter = new MessageSplitter()
  /** Completes the pending read if enough bytes have arrived. Undefined if no read is pending. */
  #check: (() => void) | undefined
  #newBytes = 0
  #hasEnded = false

  constructor(socket: Socket) {
    this.#socket = socket
    // A producer that expects no responses (acks=0) may close its side while its last requests are still buffered here.
    socket.allowHalfOpen = true
    socket.on('data', bytes => this.#add(bytes))
    socket.once('end', () => this.#end())
    socket.once('close', () => this.#end())
  }

  /**
   * Length of the next request, or undefined if the connection has ended.
   * @throws ProtocolError
   */
  length(): number | Promise<number | undefined> {
    return this.#splitter.nextLength() ?? this.#until(() => this.#splitter.nextLength())
  }

  /** Reads the request whose length is known. Resolves to undefined if the connection ends before it is complete. */
  message(): Uint8Array | Promise<Uint8Array | undefined> {
    const message = this.#splitter.take()
    if (message !== undefined) return message
    this.#noteProgress()
    return this.#until(() => this.#splitter.take())
  }

  /** Reads and discards all further input. */
  discard(): void {
    this.#splitter = new MessageSplitter()
    this.#end()
    this.#socket.resume()
  }

  #until<T>(find: () => T | undefined): Promise<T | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<T | undefined>()
    this.#check = () => {
      try {
        const found = find()
        if (found === undefined && !this.#hasEnded) return
        resolve(found)
      } catch (error) {
        reject(error)
      }
      this.#check = undefined
      this.stalledSinceMs = undefined
    }
    if (this.#hasEnded) this.#check()
    else this.#socket.resume()
    return promise
  }

  #add(bytes: Uint8Array): void {
    if (this.#hasEnded) return
    this.#splitter.add(bytes)
    this.#newBytes += bytes.length
    if (this.stalledSinceMs !== undefined && this.#newBytes >= PROGRESS_BYTES) this.#noteProgress()
    if (this.#check === undefined) this.#socket.pause()
    else this.#check()
  }

  #noteProgress(): void {
    this.stalledSinceMs = performance.now()
    this.#newBytes = 0
  }

  #end(): void {
    this.#hasEnded = true
    this.#check?.()
  }
}
