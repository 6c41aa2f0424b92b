/** The client side of one snapshot transfer: a stream on a dedicated connection that closes with it. */
import type { ChannelCredentials, Client, ClientDuplexStream, ServiceError } from '@grpc/grpc-js'
import type { SnapshotCall, SnapshotCallEvents, SnapshotChunk, SnapshotOffer } from '../../snapshot-calls.ts'
import { decodeWelcome } from '../../wire/handshake.ts'
import { decodeAnswer, encodeChunk, encodeOffer } from '../../wire/snapshot-codec.ts'
import { PEER_METHODS } from '../server/peer-service.ts'
import { reasonOf } from './call-failure.ts'
import { closeClient, openClient } from './peer-client.ts'

export interface CalledPeer {
  readonly address: string
  readonly credentials: ChannelCredentials
  /** This node's handshake message for the peer. */
  readonly hello: () => Buffer
}

export class SnapshotClient implements SnapshotCall {
  readonly #client: Client
  readonly #call: ClientDuplexStream<Buffer, Buffer>
  readonly #events: SnapshotCallEvents
  readonly #closed: (call: SnapshotClient) => void
  #welcomed = false
  #hasEnded = false

  /** @param closed called once, when the connection is closed */
  constructor(
    { address, credentials, hello }: CalledPeer,
    offer: SnapshotOffer,
    events: SnapshotCallEvents,
    closed: (call: SnapshotClient) => void,
  ) {
    this.#events = events
    this.#closed = closed
    this.#client = openClient(address, credentials)
    const { path, requestSerialize, responseDeserialize } = PEER_METHODS.installSnapshot
    const call = this.#client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize)
    this.#call = call
    call.on('data', (bytes: Buffer) => this.#data(bytes))
    call.on('error', (error: ServiceError) => this.end(reasonOf(error)))
    call.on('end', () => this.end('the peer ended the call'))
    call.write(Buffer.concat([hello(), encodeOffer(offer)]))
  }

  send(chunk: SnapshotChunk): void {
    if (!this.#hasEnded) this.#call.write(encodeChunk(chunk))
  }

  close(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    this.#call.cancel()
    closeClient(this.#client)
    this.#closed(this)
  }

  /** Closes the snapshot call and reports `reason` to the sender. */
  end(reason: string): void {
    if (this.#hasEnded) return
    this.close()
    this.#events.ended(reason)
  }

  #data(bytes: Buffer): void {
    if (this.#hasEnded) return
    try {
      if (this.#welcomed) this.#events.answered(decodeAnswer(bytes))
      else if (decodeWelcome(bytes) === undefined) throw new Error('the peer did not answer with a welcome')
      this.#welcomed = true
    } catch (error) {
      this.end(error instanceof Error ? error.message : String(error))
    }
  }
}
