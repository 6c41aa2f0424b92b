/** Decodes a request within its caller's share of memory: an item of a list takes far more of it than it has bytes. */
import {
  APIS,
  type Api,
  inSteps,
  REQUEST_LIMITS,
  type Reader,
  type RequestHead,
  readBodyInSteps,
  readHead,
} from '@millrace/kafka'
import { SMALL_BYTES_MAX } from '../../../access/allowance.ts'
import { giveWay } from '../../../base/support/give-way.ts'
import type { RequestRoom } from '../request-room.ts'

/** An item, what its handler keeps about it, and its part of the answer. */
const ITEM_BYTES = 200
/** So many items need no room, so that small requests are answered whatever else the caller holds. */
const FREE_ITEMS = 128
/** About as many as the limits allow in one request. */
const ITEMS_MAX = 140_000
/** Above a fetch of all partitions that a cluster can have. */
const MOVED_BYTES_MAX = 4 * 1_048_576

export interface Received {
  readonly message: Uint8Array
  readonly head: RequestHead
  /** Of what follows the head. */
  readonly reader: Reader
  readonly room: RequestRoom
}

/**
 * @returns undefined for a request that needs {@link decodeLong}
 * @throws ProtocolError
 */
export function decodeShort(api: Api, { message, head, reader, room }: Received): object | undefined {
  const step = readBodyInSteps(api, head, reader).next()
  if (step.done !== true) return undefined
  const bytes = decodedBytes(reader.items, reader.textBytes)
  if (api === APIS.produce) {
    // A batch must not wait for the lists of other requests.
    if (reader.items > FREE_ITEMS) room.countRequest(message.length + bytes)
    return step.value
  }
  if (reader.items <= FREE_ITEMS && message.length <= SMALL_BYTES_MAX) return step.value
  const moved = movedBytes(api, message)
  if (!room.tryLists(moved + bytes)) return undefined
  if (moved > 0) room.releaseReceived()
  return step.value
}

/**
 * Waits for room, and decodes in pieces. Earlier requests of the connection must be answered: they may wait for that room.
 *
 * @throws ProtocolError; MillraceError CANCELLED
 */
export async function decodeLong(api: Api, { message, room }: Received, signal: AbortSignal): Promise<object> {
  const { length } = message
  const bytesMax = decodedBytes(Math.min(length, ITEMS_MAX), Math.min(length, REQUEST_LIMITS.textsBytesMax))
  const moved = movedBytes(api, message)
  const hold = await room.forLists(moved + bytesMax, signal)
  if (moved > 0) room.releaseReceived()
  await giveWay()
  const { head, reader } = readHead(message)
  const request = await inSteps(readBodyInSteps(api, head, reader), giveWay)
  hold.resize(moved + decodedBytes(reader.items, reader.textBytes))
  return request
}

/** What counts with the lists instead of as received: a fetch or a join may wait for long, and batches would wait with it. */
function movedBytes(api: Api, { length }: Uint8Array): number {
  return api === APIS.produce || length > MOVED_BYTES_MAX ? 0 : length
}

/** A byte of text may become a character of two bytes. */
function decodedBytes(items: number, textBytes: number): number {
  return items * ITEM_BYTES + 2 * textBytes
}
