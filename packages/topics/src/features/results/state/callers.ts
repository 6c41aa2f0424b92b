/**
 * Remembers the `appendAll` calls that a partition has committed and the positions of their records, so that a retry
 * takes effect once and gets the same response. Clients report which calls they will no longer retry. Changed by
 * committed entries only.
 */
import { create } from '@bufbuild/protobuf'
import { CallerRowSchema, type Decision } from '@millrace/proto'
import type { FrameHeader } from '@millrace/record'
import { messageCodec, type Row, type RowCodec, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import type { CallPart } from './outbox.ts'
import { RESULT_LIMITS } from './result-limits.ts'

/** Sentinel offsets for records that are in transit or were dropped. */
export const IN_TRANSIT = -1
export const DROPPED = -2

/** The position of the first record of an `appendAll` call in one partition. */
export interface PartPosition {
  readonly offset: number
  readonly timestamp: number
}

interface Caller {
  /** Log index of the client's last `appendAll` call. */
  readonly index: number
  readonly timeMs: number
  readonly openFrom: number
  /**
   * Where each of a client's `appendAll` calls stored its records, by call number. This partition's position comes
   * first.
   */
  readonly calls: Map<number, PartPosition[]>
}

export function callerKey(caller: Uint8Array): string {
  return Buffer.from(caller.buffer, caller.byteOffset, caller.length).toString('hex')
}

export class Callers {
  readonly table: RowTable<Caller>
  /** `appendAll` calls up to this time may have been forgotten. */
  forgottenMs: number
  /** The encoded ids of `appendAll` clients, least recently active first. */
  readonly #byAge: Set<string>
  /** Total number of `appendAll` calls remembered to deduplicate retries. */
  #calls = 0

  constructor(rows: readonly Row[], forgottenMs: number) {
    this.table = new RowTable('c', CALLER_CODEC, rows)
    this.forgottenMs = forgottenMs
    this.#byAge = new Set([...this.table.all].sort(([, a], [, b]) => a.index - b.index).map(([key]) => key))
    for (const { calls } of this.table.all.values()) this.#calls += calls.size
  }

  /** Estimated memory use. */
  get bytes(): number {
    return this.#byAge.size * MEMORY_SIZES.caller + this.#calls * MEMORY_SIZES.call
  }

  placesOf(caller: Uint8Array, number: number): readonly PartPosition[] | undefined {
    return this.table.get(callerKey(caller))?.calls.get(number)
  }

  /** Whether the client has reported that it will not retry this call. */
  isOver(caller: Uint8Array, number: number): boolean {
    return number < (this.table.get(callerKey(caller))?.openFrom ?? 0)
  }

  /** Remembers a committed `appendAll` call, given the header of the entry with this partition's own records. */
  decided({ caller, number, openFrom, others }: Decision, { index, timestamp, baseOffset }: FrameHeader): void {
    const key = callerKey(caller)
    const before = this.table.get(key)
    const from = Math.max(before?.openFrom ?? 0, Number(openFrom))
    const calls = before?.calls ?? new Map<number, PartPosition[]>()
    this.#calls -= calls.size
    if (from > (before?.openFrom ?? 0)) for (const call of calls.keys()) if (call < from) calls.delete(call)
    const places = [{ offset: baseOffset, timestamp }, ...others.map(() => ({ offset: IN_TRANSIT, timestamp: 0 }))]
    if (number >= from) calls.set(Number(number), places)
    this.#calls += calls.size
    this.table.set(key, { index, timeMs: timestamp, openFrom: from, calls })
    this.#byAge.delete(key)
    this.#byAge.add(key)
    if (this.#byAge.size > RESULT_LIMITS.callers) this.#forgetOldest()
  }

  place({ caller, call, part }: CallPart, place: PartPosition): void {
    const key = callerKey(caller)
    const known = this.table.get(key)
    const places = known?.calls.get(call)
    if (known === undefined || places === undefined || part >= places.length) return
    places[part] = place
    this.table.set(key, known)
  }

  #forgetOldest(): void {
    const [key] = this.#byAge
    const { timeMs, calls } = this.table.get(key!)!
    this.forgottenMs = Math.max(this.forgottenMs, timeMs)
    this.#calls -= calls.size
    this.#byAge.delete(key!)
    this.table.delete(key!)
  }
}

const ROW = messageCodec(CallerRowSchema)

const CALLER_CODEC: RowCodec<Caller> = {
  encode: ({ index, timeMs, openFrom, calls }) =>
    ROW.encode(
      create(CallerRowSchema, {
        index: BigInt(index),
        time: BigInt(timeMs),
        openFrom: BigInt(openFrom),
        calls: Array.from(calls, ([number, places]) => ({
          number: BigInt(number),
          offsets: places.map(({ offset }) => BigInt(offset)),
          timestamps: places.map(({ timestamp }) => BigInt(timestamp)),
        })),
      }),
    ),
  decode: (bytes, key) => {
    const { index, time, openFrom, calls } = ROW.decode(bytes, key)
    const places = calls.map(({ number, offsets, timestamps }): [number, PartPosition[]] => [
      Number(number),
      offsets.map((offset, i) => ({ offset: Number(offset), timestamp: Number(timestamps[i]) })),
    ])
    return { index: Number(index), timeMs: Number(time), openFrom: Number(openFrom), calls: new Map(places) }
  },
}
