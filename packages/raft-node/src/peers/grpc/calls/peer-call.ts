/** A unary call to a peer, with this node's handshake message prefixed to the request. */
import { type Client, Metadata, type MethodDefinition } from '@grpc/grpc-js'

/**
 * @param hello this node's handshake message for the peer
 * @param decode parses the response; a throw fails the call
 * @throws Error (as a rejection) if the call fails or exceeds `deadlineMs`
 */
export function callPeer<T>(
  client: Client,
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Buffer, Buffer>,
  { hello, request }: { readonly hello: Buffer; readonly request: Uint8Array },
  deadlineMs: number,
  decode: (answer: Buffer) => T,
): Promise<T> {
  const bytes = Buffer.concat([hello, request])
  const options = { deadline: Date.now() + deadlineMs }
  return new Promise<Buffer>((resolve, reject) => {
    const done = (error: Error | null, answer?: Buffer): void => {
      if (error !== null || answer === undefined) reject(error ?? new Error('no answer'))
      else resolve(answer)
    }
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, bytes, new Metadata(), options, done)
  }).then(decode)
}
