/** Decodes a Kafka request within its caller's memory budget. A decoded list item is far larger than its encoding. */
import {
  APIS,
  type Api,
  inSteps,
  REQUEST_LIMITS,
  type Reader,
  type RequestHeader,
  readBodyInSteps,
  readHead,
} from '@millrace/kafka'
import { SMALL_BYTES_MAX } from '../../../access/allowance.ts'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import type { RequestBudget } from '../request-budget.ts'

/** Estimated memory per list item, including handler state and its part of the response. */
const ITEM_BYTES = 200
/**
 * Kafka requests with at most this many array elements reserve no memory, so that they are served even if the caller's
 * memory budget is exhausted.
 */
const FREE_ITEMS = 128
/** Roughly the most list items that the request limits allow. */
const ITEMS_MAX = 140_000
/**
 * A Kafka request up to this size, other than Produce, stops counting against the receive buffer budget once decoded,
 * so that a long poll cannot block Produce requests. Exceeds a Fetch of all possible partitions.
 */
const MOVED_BYTES_MAX = 4 * 1_048_576

export interface Received {
  readonly message: Uint8Array
  readonly head: RequestHeader
  /** A reader of the request's bytes, positioned after the header. */
  readonly reader: Reader
  readonly budget: RequestBudget
}

/**
 * Decodes a request synchronously.
 * @returns undefined if it is too long for that or must wait for memory; then use {@link decodeLong}
 * @throws ProtocolError
 */
export function decodeShort(api: Api, { message, head, reader, budget }: Received): object | undefined {
  const step = readBodyInSteps(api, head, reader).next()
  if (step.done !== true) return undefined
  const bytes = decodedBytes(reader.items, reader.textBytes)
  if (api === APIS.produce) {
    // Charge a Kafka Produce without waiting, so that the memory of other decoded requests never blocks appends.
    if (reader.items > FREE_ITEMS) budget.countRequest(message.length + bytes)
    return step.value
  }
  if (reader.items <= FREE_ITEMS && message.length <= SMALL_BYTES_MAX) return step.value
  const moved = movedBytes(api, message)
  if (!budget.tryLists(moved + bytes)) return undefined
  if (moved > 0) budget.releaseReceived()
  return step.value
}

/**
 * Waits for memory and decodes incrementally. The connection's earlier requests must be answered first, since they may
 * need the same memory.
 *
 * @throws ProtocolError; MillraceError CANCELLED
 */
export async function decodeLong(api: Api, { message, budget }: Received, signal: AbortSignal): Promise<object> {
  const { length } = message
  const bytesMax = decodedBytes(Math.min(length, ITEMS_MAX), Math.min(length, REQUEST_LIMITS.textsBytesMax))
  const moved = movedBytes(api, message)
  const hold = await budget.forLists(moved + bytesMax, signal)
  if (moved > 0) budget.releaseReceived()
  await yieldIfDue()
  const { head, reader } = readHead(message)
  const request = await inSteps(readBodyInSteps(api, head, reader), yieldIfDue)
  hold.resize(moved + decodedBytes(reader.items, reader.textBytes))
  return request
}

/**
 * The raw bytes of a Kafka request to move from the memory budget for incoming requests to that for decoded ones.
 * Otherwise a long-waiting Fetch or JoinGroup would keep Produce requests from being read.
 */
function movedBytes(api: Api, { length }: Uint8Array): number {
  return api === APIS.produce || length > MOVED_BYTES_MAX ? 0 : length
}

/** Estimates a decoded request's memory. Each byte of text may become a two-byte character. */
function decodedBytes(items: number, textBytes: number): number {
  return items * ITEM_BYTES + 2 * textBytes
}
