/** The trailer of the mark file, with the numbers of the witnesses. Layout: docs/internals/log-format.md, "Mark". */
import { COUNTER_MAX, getU64, Magic, openStructure, sealStructure, setU64, startStructure, viewOf } from './format.ts'

const HEADER_BYTES = 32
const PEER_BYTES = 24
const SEAL_BYTES = 8

export interface StoredPeer {
  readonly told: number
  readonly heard: number
  /** Whether the next number that the peer has heard is taken over. */
  readonly adopts: boolean
}

export interface MarkTrailer {
  /** The number for peers that are not listed. */
  readonly floor: number
  /** Whether an operator has accepted the folder as an older copy, and the node has not caught up since. */
  readonly isAccepted: boolean
  readonly peers: ReadonlyMap<number, StoredPeer>
}

/** @param sequence that of the mark, since the file may hold the trailer of an earlier, longer one */
export function encodeTrailer({ floor, isAccepted, peers }: MarkTrailer, sequence: number): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + peers.size * PEER_BYTES + SEAL_BYTES)
  const view = startStructure(bytes, Magic.witnesses)
  view.setUint8(6, isAccepted ? 1 : 0)
  view.setUint32(8, peers.size, true)
  setU64(view, 16, sequence)
  setU64(view, 24, floor)
  let at = HEADER_BYTES
  for (const [node, { told, heard, adopts }] of peers) {
    view.setUint32(at, node, true)
    view.setUint8(at + 4, adopts ? 1 : 0)
    setU64(view, at + 8, told)
    setU64(view, at + 16, heard)
    at += PEER_BYTES
  }
  sealStructure(bytes)
  return bytes
}

/** @returns undefined unless `bytes` begin with a valid trailer of the mark with this sequence */
export function decodeTrailer(bytes: Uint8Array, sequence: number): MarkTrailer | undefined {
  if (bytes.length < HEADER_BYTES) return undefined
  const end = HEADER_BYTES + viewOf(bytes).getUint32(8, true) * PEER_BYTES
  const view = openStructure(bytes, end + SEAL_BYTES, Magic.witnesses)
  if (typeof view === 'string' || getU64(view, 16) !== sequence) return undefined
  const floor = getU64(view, 24)
  const peers = new Map<number, StoredPeer>()
  for (let at = HEADER_BYTES; at < end; at += PEER_BYTES) {
    const [told, heard] = [getU64(view, at + 8), getU64(view, at + 16)]
    if (!(told < COUNTER_MAX && heard < COUNTER_MAX)) return undefined
    peers.set(view.getUint32(at, true), { told, heard, adopts: view.getUint8(at + 4) === 1 })
  }
  return floor < COUNTER_MAX ? { floor, isAccepted: view.getUint8(6) === 1, peers } : undefined
}
