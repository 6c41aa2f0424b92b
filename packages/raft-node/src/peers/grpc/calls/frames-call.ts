/** The `FetchFrames` RPC. It is rare, so it uses the generated protobuf codec. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { Client } from '@grpc/grpc-js'
import {
  decodeLogPosition,
  encodeLogPosition,
  FetchFramesRequestSchema,
  FetchFramesResponseSchema,
  PeerLogPositionSchema,
  FetchFramesStatus as WireStatus,
} from '@millrace/proto'
import type { FrameAnswer, FrameRequest } from '../../frame-calls.ts'
import { readFrames } from '../../wire/append-codec.ts'
import { safeNumber } from '../../wire/wire.ts'
import { PEER_METHODS } from '../server/peer-service.ts'
import { callPeer } from './peer-call.ts'

/** Deadline of a `FetchFrames` call, including the peer's disk reads. */
const FETCH_MS = 5_000

const STATUSES: Readonly<Record<FrameAnswer['status'], WireStatus>> = {
  frames: WireStatus.FRAMES,
  busy: WireStatus.BUSY,
  absent: WireStatus.ABSENT,
  damaged: WireStatus.DAMAGED,
  differs: WireStatus.DIFFERS,
}

/** @throws Error if the request is malformed */
export function decodeFrameRequest(bytes: Uint8Array): FrameRequest {
  const { group, from, to, first, last, lastTerm, lastChain, bytesMax } = fromBinary(FetchFramesRequestSchema, bytes)
  const end = { index: safeNumber(last), term: safeNumber(lastTerm), chain: lastChain }
  return { group: safeNumber(group), from, to, first: safeNumber(first), last: end, bytesMax }
}

export function encodeFrameAnswer(answer: FrameAnswer): Buffer {
  const response = create(FetchFramesResponseSchema, { status: STATUSES[answer.status] })
  if (answer.status === 'frames') {
    response.frames = Buffer.concat(answer.frames.map(({ bytes }) => bytes))
    if (answer.before !== undefined) response.before = create(PeerLogPositionSchema, encodeLogPosition(answer.before))
  }
  return Buffer.from(toBinary(FetchFramesResponseSchema, response))
}

/**
 * Treats an unknown response status as `absent`.
 * @throws Error if the response is malformed
 */
function decodeFrameAnswer(bytes: Uint8Array): FrameAnswer {
  const { status, frames, before } = fromBinary(FetchFramesResponseSchema, bytes)
  if (status === WireStatus.FRAMES)
    return { status: 'frames', frames: readFrames(frames), ...(before && { before: decodeLogPosition(before) }) }
  if (status === WireStatus.BUSY) return { status: 'busy' }
  if (status === WireStatus.DAMAGED) return { status: 'damaged' }
  return { status: status === WireStatus.DIFFERS ? 'differs' : 'absent' }
}

/** @param hello this node's handshake message for the peer */
export function requestFrames(client: Client, hello: Buffer, request: FrameRequest): Promise<FrameAnswer> {
  const { group, from, to, first, last, bytesMax } = request
  const message = create(FetchFramesRequestSchema, {
    group: BigInt(group),
    from,
    to,
    first: BigInt(first),
    bytesMax,
    last: BigInt(last.index),
    lastTerm: BigInt(last.term),
    lastChain: last.chain,
  })
  const asked = { hello, request: toBinary(FetchFramesRequestSchema, message) }
  return callPeer(client, PEER_METHODS.fetchFrames, asked, FETCH_MS, decodeFrameAnswer)
}
