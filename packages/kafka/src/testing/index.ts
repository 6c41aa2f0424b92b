/** A client that knows the protocol and nothing else, for tests of the other end. */
import type { Duplex } from 'node:stream'
import { encodeBatch, type KafkaRecord, withPackedRecords } from '../batch/record-batch.ts'
import type { Compression } from '../batch/unpack.ts'
import { readAnswer, writeRequest } from '../codec/message-codec.ts'
import { MessageSplitter } from '../codec/message-splitter.ts'
import { Reader } from '../codec/reader.ts'
import { Writer } from '../codec/writer.ts'
import type { Api, DraftOf, Fields, MessageOf } from '../messages/fields.ts'
import { APIS } from '../messages/index.ts'

export class ProtocolClient {
  readonly #connection: Duplex
  readonly #splitter = new MessageSplitter()
  /** The oldest first: answers come in the order of the requests. */
  readonly #waiting: PromiseWithResolvers<Uint8Array>[] = []
  #isClosed = false

  constructor(connection: Duplex) {
    this.#connection = connection
    connection.on('data', bytes => {
      this.#splitter.add(bytes)
      for (let message = this.#splitter.take(); message !== undefined; message = this.#splitter.take())
        this.#waiting.shift()!.resolve(message)
    })
    connection.on('error', () => undefined)
    connection.once('close', () => {
      this.#isClosed = true
      for (const { reject } of this.#waiting) reject(new Error('the connection was closed'))
    })
  }

  /** Sends a request. What it does not say has its initial value. */
  async ask<Q extends Fields, A extends Fields>(
    api: Api<Q, A>,
    request: DraftOf<Q>,
    version: number = api.versions[1],
  ): Promise<MessageOf<A>> {
    if (this.#isClosed) throw new Error('the connection was closed')
    const answered = Promise.withResolvers<Uint8Array>()
    this.#waiting.push(answered)
    this.tell(api, request, version)
    const reader = new Reader(await answered.promise)
    reader.int32()
    if (version >= api.flexibleSince && api.key !== APIS.apiVersions.key) reader.uvarint()
    return readAnswer(api, version, reader)
  }

  /** Sends a request that has no answer. */
  tell<Q extends Fields>(api: Api<Q>, request: DraftOf<Q>, version: number = api.versions[1]): void {
    const writer = new Writer()
    writer.int16(api.key)
    writer.int16(version)
    writer.int32(0)
    // No name of the client.
    writer.int16(-1)
    if (version >= api.flexibleSince) writer.uvarint(0)
    writeRequest(api, version, request, writer)
    const length = Buffer.alloc(4)
    length.writeInt32BE(writer.length)
    this.#connection.write(Buffer.concat([length, ...writer.finish()]))
  }
}

/** A batch whose records are compressed by `pack`. record-batch.ts shows the places of the numbers. */
export function packedBatch(
  records: readonly KafkaRecord[],
  compression: Compression,
  pack: (bytes: Uint8Array) => Uint8Array,
): Uint8Array {
  const plain = encodeBatch(0, records)
  return withPackedRecords(plain, compression, pack(plain.subarray(61)))
}
