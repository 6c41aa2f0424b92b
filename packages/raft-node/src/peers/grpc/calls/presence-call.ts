/** The `DescribePresence` RPC. It is rare, so it uses the generated protobuf codec. */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { Client } from '@grpc/grpc-js'
import {
  DescribePresenceRequestSchema,
  DescribePresenceResponseSchema,
  GroupPresence as WirePresence,
} from '@millrace/proto'
import type { GroupPresence } from '../../transport.ts'
import { PEER_METHODS } from '../server/peer-service.ts'
import { callPeer } from './peer-call.ts'

const REQUEST_TIMEOUT_MS = 1_000

const STATES: Readonly<Record<GroupPresence['state'], WirePresence>> = {
  absent: WirePresence.ABSENT,
  founding: WirePresence.FOUNDING,
  born: WirePresence.BORN,
  live: WirePresence.LIVE,
}

/** @throws Error if the request is malformed */
export function decodeRequest(bytes: Uint8Array): number {
  return Number(fromBinary(DescribePresenceRequestSchema, bytes).group)
}

export function encodePresence({ state, birth }: GroupPresence): Buffer {
  const message = create(DescribePresenceResponseSchema, { presence: STATES[state], birth })
  return Buffer.from(toBinary(DescribePresenceResponseSchema, message))
}

/** Treats an unknown bootstrap state as `live`, which prevents the Raft group from being bootstrapped again. */
function decodePresence(bytes: Uint8Array): GroupPresence {
  const { presence, birth } = fromBinary(DescribePresenceResponseSchema, bytes)
  const known = Object.entries(STATES).find(([, value]) => value === presence)
  return { state: known === undefined ? 'live' : (known[0] as GroupPresence['state']), birth }
}

/** @param hello this node's handshake message for the peer */
export function requestPresence(client: Client, hello: Buffer, group: number): Promise<GroupPresence> {
  const message = create(DescribePresenceRequestSchema, { group: BigInt(group) })
  const asked = { hello, request: toBinary(DescribePresenceRequestSchema, message) }
  return callPeer(client, PEER_METHODS.describePresence, asked, REQUEST_TIMEOUT_MS, decodePresence)
}
