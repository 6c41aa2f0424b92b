/** One long-lived stream to a peer, over either grpc-js or node:http2. */

export interface StreamCall<M> {
  /** @param flushed called when the message has been written to the socket */
  write(message: M, flushed: () => void): void
  close(): void
}

export interface StreamCallEvents {
  readonly received: (message: Uint8Array) => void
  /** Called when the stream has ended; possibly more than once, even after `close`. */
  readonly failed: (error: Error) => void
}

/**
 * Opens a stream.
 * @param first the handshake message, sent on connection. Nothing else is written until the peer responds
 */
export type OpenCall<M> = (first: Buffer, events: StreamCallEvents) => StreamCall<M>
