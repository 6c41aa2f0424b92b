/** Finds the node that has answered a call, by the connection that its process has read last. The SDK does not tell. */
import type { WorldProcess } from '../../../../packages/testkit/src/world/world-process.ts'
import { WorldSocket } from '../../../../packages/testkit/src/world/world-socket.ts'
import type { TestCluster } from '../../../end-to-end/base/testkit.ts'

/** An answer passes TLS and HTTP/2 within this time. After a longer silence, a time limit has ended the call. */
const DECODING_US = 2_000

const lastReads = new WeakMap<WorldProcess, { readonly port: number; readonly timeUs: number }>()

const { push } = WorldSocket.prototype
WorldSocket.prototype.push = function (this: WorldSocket, bytes: Buffer | null): boolean {
  if (bytes !== null) lastReads.set(this.process, { port: this.remotePort, timeUs: this.process.nowUs })
  return push.call(this, bytes)
}

export function answeringNode(process: WorldProcess, { nodes }: TestCluster): number | undefined {
  const read = lastReads.get(process)
  if (read === undefined || process.nowUs - read.timeUs > DECODING_US) return undefined
  return nodes.find(({ layout }) => Object.values(layout.ports).includes(read.port))?.node
}
