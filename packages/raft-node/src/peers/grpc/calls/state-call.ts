/** The `FetchState` RPC. It is rare, so it uses the generated protobuf codec. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { Client } from '@grpc/grpc-js'
import { FetchStateRequestSchema, FetchStateResponseSchema, FetchStateStatus as WireStatus } from '@millrace/proto'
import type { StateAnswer, StateRequest } from '../../state-calls.ts'
import { safeNumber } from '../../wire/wire.ts'
import { PEER_METHODS } from '../server/peer-service.ts'
import { callPeer } from './peer-call.ts'

const REQUEST_TIMEOUT_MS = 1_000

const STATUSES: Readonly<Record<StateAnswer, WireStatus>> = {
  coming: WireStatus.COMING,
  behind: WireStatus.BEHIND,
  absent: WireStatus.ABSENT,
}

/** @throws Error if the request is malformed */
export function decodeStateRequest(bytes: Uint8Array): StateRequest {
  const { group, from, to, least } = fromBinary(FetchStateRequestSchema, bytes)
  return { group: safeNumber(group), from, to, least: safeNumber(least) }
}

export function encodeStateAnswer(answer: StateAnswer): Buffer {
  return Buffer.from(toBinary(FetchStateResponseSchema, create(FetchStateResponseSchema, { status: STATUSES[answer] })))
}

/** Treats an unknown response status as `absent`. */
function decodeStateAnswer(bytes: Uint8Array): StateAnswer {
  const { status } = fromBinary(FetchStateResponseSchema, bytes)
  if (status === WireStatus.COMING) return 'coming'
  return status === WireStatus.BEHIND ? 'behind' : 'absent'
}

/** @param hello this node's handshake message for the peer */
export function requestState(
  client: Client,
  hello: Buffer,
  { group, from, to, least }: StateRequest,
): Promise<StateAnswer> {
  const request = create(FetchStateRequestSchema, { group: BigInt(group), from, to, least: BigInt(least) })
  const asked = { hello, request: toBinary(FetchStateRequestSchema, request) }
  return callPeer(client, PEER_METHODS.fetchState, asked, REQUEST_TIMEOUT_MS, decodeStateAnswer)
}
