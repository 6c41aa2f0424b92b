/** Opens and closes the grpc-js clients with which this node calls a peer. Each client has a connection of its own. */
import { type ChannelCredentials, Client } from '@grpc/grpc-js'
import { setImmediate } from '@millrace/record/real-timers'
import { CLIENT_OPTIONS, keepalive } from '../server/peer-service.ts'

export function openClient(address: string, credentials: ChannelCredentials, keepaliveMs?: number): Client {
  return new Client(address, credentials, { ...CLIENT_OPTIONS, ...keepalive(keepaliveMs) })
}

/**
 * Closes the client in the next turn of the event loop. grpc-js 1.14 resolves an IP address in a `setImmediate` that `close`
 * does not cancel, and the result revives a closed client, which then reconnects indefinitely. A refused connection is reported
 * early enough for that to happen at every attempt.
 */
export function closeClient(client: Client | undefined): void {
  if (client !== undefined) setImmediate(() => client.close())
}
