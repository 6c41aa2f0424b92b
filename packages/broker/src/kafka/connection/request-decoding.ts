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
import { giveWay } from '../../support/give-way.ts'
import type { RequestRoom } from '../request-room.ts'

/** An item, what its handler keeps about it, and its part of the answer. */
const ITEM_BYTES = 200
/** So many items need no room, so that small requests are answered whatever else the caller holds. */
const FREE_ITEMS = 128
/** About as many as the limits allow in one request. */
const ITEMS_MAX = 140_000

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
  if (reader.items <= FREE_ITEMS) return step.value
  const bytes = decodedBytes(reader.items, reader.textBytes)
  if (api !== APIS.produce) return room.tryLists(bytes) ? step.value : undefined
  // Its batches could not wait for room if it held some for its lists.
  room.countRequest(message.length + bytes)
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
  const hold = await room.forLists(bytesMax, signal)
  await giveWay()
  const { head, reader } = readHead(message)
  const request = await inSteps(readBodyInSteps(api, head, reader), giveWay)
  hold.resize(decodedBytes(reader.items, reader.textBytes))
  return request
}

/** A byte of text may become a character of two bytes. */
function decodedBytes(items: number, textBytes: number): number {
  return items * ITEM_BYTES + 2 * textBytes
}
