/** The records that all parts of the benchmark of keys append, and the loop that appends them. */
import { randomBytes } from 'node:crypto'
import type { Topic } from '@millrace/client'

export const VALUE: Uint8Array = randomBytes(100)
const CALL_RECORDS = 500
const CALLS_IN_FLIGHT = 8

/** A key of 15 bytes. */
export function keyOf(number: number): string {
  return `key-${String(number).padStart(11, '0')}`
}

/** Runs `call` for 0, 1, … `count` − 1, with `atOnce` of them under way. */
export async function inFlight(
  { count, atOnce, signal }: { readonly count: number; readonly atOnce: number; readonly signal: AbortSignal },
  call: (number: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const callInTurn = async (): Promise<void> => {
    while (next < count && !signal.aborted) await call(next++)
  }
  await Promise.all(Array.from({ length: atOnce }, callInTurn))
  signal.throwIfAborted()
}

/** Appends a record for each number of a key, in their order, with 500 in a call of `appendMany`. */
export function appendInCalls(
  topic: Topic<Uint8Array>,
  keys: Uint32Array,
  value: Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  return inFlight({ count: Math.ceil(keys.length / CALL_RECORDS), atOnce: CALLS_IN_FLIGHT, signal }, call => {
    const ofCall = keys.subarray(call * CALL_RECORDS, (call + 1) * CALL_RECORDS)
    return topic.appendMany(Array.from(ofCall, key => ({ key: keyOf(key), value })))
  })
}
