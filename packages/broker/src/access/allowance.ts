/** A caller's share of the node's memory, as handlers see it. All sizes are whole numbers of bytes. */
import type { MillraceError } from '@millrace/record'

/** Requests and answers up to this size get room for longest. */
export const SMALL_BYTES_MAX = 16_384

/**
 * What is held: as it was received, decoded, unpacked, or prepared and not yet sent. A call asks for them in this order.
 * No batch needs room for `decoded`, so a call may hold that while it waits for long.
 * What is `kept` outlasts its call, as a member of a Kafka group does. Nobody should wait for room for it.
 */
export type Stage = 'request' | 'decoded' | 'unpacked' | 'answer' | 'kept'

/** Bytes that count until they are released. The owner of a hold must release it on every path. */
export interface Hold {
  /** Sets the size, once it is known. Does not ask for room, and does nothing after `release`. */
  resize(bytes: number): void
  /** May be called more than once. */
  release(): void
}

export interface Allowance {
  /** The share of one caller. */
  readonly bytesMax: number
  /** Whether `hold` would succeed now. */
  hasRoom(stage: Stage, bytes: number): boolean
  /**
   * For what cannot wait, such as a body that is arriving. It may go somewhat beyond the share, and small things further, so
   * that a caller whose readers have stalled can still append and settle.
   *
   * @param counted the part of `bytes` that is held already
   */
  hasSpareRoom(stage: Stage, bytes: number, counted?: number): boolean
  /** The error for a call that gets no room. */
  refusal(): MillraceError
  /** Counts what is in memory already, or must not be held back. Later calls wait for it. */
  count(stage: Stage, bytes: number): Hold
  /** @throws MillraceError THROTTLED */
  hold(stage: Stage, bytes: number): Hold
  /**
   * Waits for room. A call must not wait for a stage of which it holds something, or for an earlier one: it may wait for itself.
   *
   * @throws MillraceError THROTTLED after `ms`; CANCELLED when the signal fires
   */
  waitToHold(stage: Stage, bytes: number, limits: { readonly ms?: number; readonly signal: AbortSignal }): Promise<Hold>
}
