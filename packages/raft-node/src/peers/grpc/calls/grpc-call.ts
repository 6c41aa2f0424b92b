/** A stream to a peer through grpc-js, for small messages. */
import type { Client, MethodDefinition, ServiceError } from '@grpc/grpc-js'
import type { OpenCall } from './stream-call.ts'

export function grpcCall(
  client: Client,
  { path, requestSerialize, responseDeserialize }: MethodDefinition<Buffer, Buffer>,
): OpenCall<Buffer> {
  return (first, { received, failed }) => {
    const call = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize)
    call.on('data', received)
    call.on('error', (error: ServiceError) => failed(error))
    call.on('end', () => failed(new Error('the peer ended the stream')))
    call.write(first)
    return {
      write: (message, flushed) => void call.write(message, () => flushed()),
      close: () => call.cancel(),
    }
  }
}
