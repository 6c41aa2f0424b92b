/** A caller's share of the node's memory, as handlers see it. All sizes are whole numbers of bytes. */
import type { MillraceError } from '@millrace/record'

/** Requests and responses up to this size are the last to be rejected when memory runs short. */
export const SMALL_BYTES_MAX = 16_384

/**
 * The stages in which a call holds memory, in the order it must acquire them: received request, decoded request,
 * decompressed records, unsent response. A call may hold `decoded` memory during long waits without blocking appends,
 * whose batches skip that stage. `kept` memory outlives its call (for example the state of a Kafka consumer group
 * member), and should never be waited for.
 */
export type Stage = 'request' | 'decoded' | 'unpacked' | 'answer' | 'kept'

/** Bytes charged to a memory budget until released. The owner must release them on every code path. */
export interface Hold {
  /** Changes the charged size without checking capacity. Does nothing after `release`. */
  resize(bytes: number): void
  /** Returns the bytes to the budget. Idempotent. */
  release(): void
}

export interface Allowance {
  /** Size of one caller's memory budget. */
  readonly bytesMax: number
  /** Whether the bytes can be reserved now without waiting. */
  hasRoom(stage: Stage, bytes: number): boolean
  /**
   * Capacity check for data that cannot wait, such as an arriving body. It allows some overdraft, more for small sizes,
   * so that a caller with stalled readers can still append and settle.
   *
   * @param counted the part of `bytes` that is already charged
   */
  hasSpareRoom(stage: Stage, bytes: number, counted?: number): boolean
  /** Creates the error for a call that exceeds the memory budget. */
  refusal(): MillraceError
  /**
   * Charges bytes unconditionally, for data that is already in memory or must not be delayed. Later calls wait instead.
   */
  count(stage: Stage, bytes: number): Hold
  /**
   * Reserves bytes without waiting.
   * @throws MillraceError THROTTLED if the budget is exhausted
   */
  hold(stage: Stage, bytes: number): Hold
  /**
   * Waits until the bytes can be reserved in the memory budget. To avoid deadlock, a call must not wait for memory of a
   * processing stage in which it already holds some, or of an earlier stage.
   *
   * @throws MillraceError THROTTLED after `ms`; CANCELLED when the signal fires
   */
  waitToHold(stage: Stage, bytes: number, limits: { readonly ms?: number; readonly signal: AbortSignal }): Promise<Hold>
}
