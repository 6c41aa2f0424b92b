/**
 * Batching for one partition: a {@link BatchBuilder} collects records and seals them into an {@link AppendBatch}. Both
 * track each record's waiter, so that a record cancelled before it is sent can be removed.
 */
import { encodeScheduleCommand } from '@millrace/proto'
import { crc32, LIMITS, MillraceError, type RecordInput, RecordSetBuilder, recordInputs } from '@millrace/record'
import type { LaneBatch } from '../lane/lane-slot.ts'
import type { PartitionExpectation } from '../links/append-link.ts'
import { RECORD_OVERHEAD_BYTES } from './append-input.ts'
import type { AppendWaiter } from './append-waiter.ts'
import type { RecordSchedule, Route } from './route.ts'
import type { UnroutedRecord } from './unrouted-records.ts'

export interface AppendBatch extends LaneBatch {
  readonly expect: PartitionExpectation | undefined
  isHeld: boolean
  recordSet: Uint8Array
  /** The wire payload: the record set, or a command that schedules its records. */
  bytes: Uint8Array
  crc: number
  codec: number
  /** The callbacks that receive each record's outcome, in record order, like the next two arrays. */
  waiters: AppendWaiter[]
  indexes: number[]
  routes: Route[]
  /** Bytes reserved in the append buffer. */
  readonly charge: number
  /** Callbacks to run when every record of the batch has its outcome. */
  readonly whenSettled: (() => void)[]
  /** Whether every record has its outcome. The lane may still need the batch for its sequence number. */
  isSettled: boolean
}

/** How a client compresses the values that it appends. */
export type Compression = 'none' | 'zstd'

/** Placeholder waiter for records that were cancelled before their batch was sealed. */
const CANCELLED: AppendWaiter = { stored: () => {}, failed: () => {} }

export class BatchBuilder {
  readonly #batchBytesMax: number
  readonly #records: RecordSetBuilder
  /** Builder for scheduled records, which are not compressed. */
  #scheduled: RecordSetBuilder | undefined
  /**
   * Builder for atomic calls and calls with key conditions. It ignores `batchBytesMax`, since a call is never split.
   */
  #calls: RecordSetBuilder | undefined
  /**
   * Keys that have a condition in this batch. Each may appear once, since a second condition would depend on the first.
   */
  readonly #keys = new Set<string>()
  readonly #compression: Compression
  #builder: RecordSetBuilder
  #scheduleBytes = 0
  /** The different cron expressions of the batch, with their time zones. */
  readonly #crons = new Set<string>()
  #waiters: AppendWaiter[] = []
  #indexes: number[] = []
  #routes: Route[] = []
  #cancelled = 0
  #charge = 0
  #oldestTime = Number.POSITIVE_INFINITY
  #newestTime = Number.NEGATIVE_INFINITY
  /** When the batch's first record was added. */
  startedAt = 0
  /** When the batch's last record was added. The batch times out `appendTimeoutMs` later. */
  lastAt = 0

  constructor(compression: Compression, batchBytesMax: number) {
    this.#batchBytesMax = batchBytesMax
    this.#compression = compression
    this.#records = new RecordSetBuilder({ codec: compression, bytesMax: batchBytesMax })
    this.#builder = this.#records
  }

  get count(): number {
    return this.#builder.count
  }

  get byteLength(): number {
    return this.#builder.byteLength + this.#scheduleBytes
  }

  /**
   * Adds a record to the batch.
   *
   * @returns the bytes to reserve in the append buffer, or −1 if the batch is full, holds another kind of record, or is
   * too far from the record's `createTime`
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT
   */
  add(record: RecordInput, waiter: AppendWaiter, index: number, route: Route, now: number): number {
    const scheduleBytes = this.#choose(route.schedule)
    if (scheduleBytes < 0 || (this.#cancelled > 0 && !this.#fitsTimeDelta(record.createTime))) return -1
    return this.#take(record, waiter, index, route, now, scheduleBytes)
  }

  /**
   * Adds all records of one append call to the batch, or none, with the call's key condition, if any. Their outcomes
   * are reported by index in `records`.
   *
   * @returns the same as {@link add}; also −1 if the batch already has a condition on their key
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT
   */
  addCall(records: readonly RecordInput[], waiter: AppendWaiter, route: Route, now: number): number {
    const key = route.condition?.key
    const bytes = callBytes(records)
    if (this.count > 0) {
      const isFull =
        this.#keys.size >= CONDITIONS_MAX || this.byteLength + bytes > Math.min(this.#batchBytesMax, KEYS_BATCH_BYTES)
      const isOtherKind = this.#builder !== this.#calls || (key === undefined) !== (this.#keys.size === 0)
      if (isOtherKind || isFull || (key !== undefined && this.#keys.has(key))) return -1
      // A failed condition may remove any call from the batch, so the timestamp delta between any two records must be
      // encodable.
      const times = records.map(({ createTime }) => createTime)
      if (!this.#fitsTimeDelta(Math.min(...times), Math.max(...times))) return -1
    }
    this.#calls ??= new RecordSetBuilder({ codec: this.#compression })
    this.#builder = this.#calls
    if (key !== undefined) this.#keys.add(key)
    return records.reduce((charge, record, index) => charge + this.#take(record, waiter, index, route, now, 0), 0)
  }

  #take(
    record: RecordInput,
    waiter: AppendWaiter,
    index: number,
    route: Route,
    now: number,
    scheduleBytes: number,
  ): number {
    const before = this.#builder.byteLength
    if (!this.#builder.add(record)) return -1
    this.#scheduleBytes += scheduleBytes
    if (this.#waiters.length === 0) this.startedAt = now
    this.#oldestTime = Math.min(this.#oldestTime, record.createTime)
    this.#newestTime = Math.max(this.#newestTime, record.createTime)
    this.lastAt = now
    this.#waiters.push(waiter)
    this.#indexes.push(index)
    this.#routes.push(route)
    const charge = this.#builder.byteLength - before + scheduleBytes + RECORD_OVERHEAD_BYTES
    this.#charge += charge
    return charge
  }

  /**
   * Selects the builder for a record.
   * @returns the encoded size of its schedule, or −1 if the record cannot join this batch
   */
  #choose(schedule: RecordSchedule | undefined): number {
    if (this.count === 0) {
      this.#scheduled ??= schedule && new RecordSetBuilder({ bytesMax: this.#batchBytesMax })
      this.#builder = schedule === undefined ? this.#records : this.#scheduled!
    } else if (this.#builder !== (schedule === undefined ? this.#records : this.#scheduled)) return -1
    if (schedule === undefined) return 0
    if (this.count >= SCHEDULES_MAX) return -1
    if (this.count === 0) this.#crons.clear()
    if (schedule.cron && this.#crons.add(`${schedule.timeZone} ${schedule.cron}`).size > CRONS_MAX) return -1
    const { id, cron = '', rules } = schedule
    const rulesBytes = rules === undefined ? 0 : RULES_BYTES + (rules.overlapGroup?.length ?? 0) * 3
    const bytes = SCHEDULE_BYTES + (id.length + cron.length) * 3 + rulesBytes
    return this.count > 0 && this.byteLength + bytes > this.#batchBytesMax ? -1 : bytes
  }

  /**
   * Whether every two timestamps in the batch and the given range differ by an encodable delta. If so, the batch can be
   * re-encoded without any of its records.
   */
  #fitsTimeDelta(oldest: number, newest: number = oldest): boolean {
    return Math.max(this.#newestTime, newest) - Math.min(this.#oldestTime, oldest) <= TIME_DELTA_MS_MAX
  }

  /**
   * Cancels the records of one append call, unless that could leave a gap between timestamps too large for the batch's
   * delta encoding.
   *
   * @returns the indexes of the cancelled records within their call
   */
  drop(waiter: AppendWaiter): readonly number[] {
    if (!this.#fitsTimeDelta(this.#newestTime) && this.#waiters.some(other => other !== waiter)) return []
    const dropped: number[] = []
    for (const [at, known] of this.#waiters.entries()) {
      if (known !== waiter) continue
      this.#waiters[at] = CANCELLED
      dropped.push(this.#indexes[at]!)
    }
    this.#cancelled += dropped.length
    return dropped
  }

  /** Returns the collected records as a batch, or null if there are none, and resets the builder. */
  seal(id: number, deadline: number, expect: PartitionExpectation | undefined): AppendBatch | null {
    if (this.#waiters.length === 0) return null
    const { bytes: recordSet, codec } = this.#builder.build()
    const batch: AppendBatch = {
      id,
      conditional: expect !== undefined || this.#keys.size > 0,
      isHeld: false,
      deadline,
      expect,
      recordSet,
      bytes: recordSet,
      crc: 0,
      codec,
      waiters: this.#waiters,
      indexes: this.#indexes,
      routes: this.#routes,
      charge: this.#charge,
      whenSettled: [],
      isSettled: false,
    }
    const cancelled = this.#cancelled
    this.#waiters = []
    this.#indexes = []
    this.#routes = []
    if (batch.conditional) this.#keys.clear()
    this.#cancelled = 0
    this.#charge = 0
    this.#scheduleBytes = 0
    this.#oldestTime = Number.POSITIVE_INFINITY
    this.#newestTime = Number.NEGATIVE_INFINITY
    if (cancelled === 0) pack(batch)
    // `add` and `drop` guarantee that the remaining records fit in one record set.
    else removeWaiter(batch, CANCELLED)
    return batch
  }
}

/** Maximum timestamp delta between adjacent records of a record set. */
const TIME_DELTA_MS_MAX = 0x7fff_ffff

/** Batch size limit for topics with a key index. It is small because a key lookup reads the whole batch. */
export const KEYS_BATCH_BYTES = 65_536
/** Maximum key conditions per batch. A rejection can list only a few hundred, and each rejection causes a resend. */
const CONDITIONS_MAX = 512

/**
 * Encoded size of a call's records as their own record set.
 * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT if they do not fit in one
 */
function callBytes(records: readonly RecordInput[]): number {
  const set = new RecordSetBuilder()
  addAll(set, records, 'the records of the call')
  return set.byteLength
}

/**
 * Adds all records to the record set.
 * @param which describes the records in errors
 * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT if they do not fit
 */
export function addAll(set: RecordSetBuilder, records: readonly RecordInput[], which: string): void {
  for (const [i, record] of records.entries()) {
    if (set.add(record)) continue
    const what = `${which} are stored as one batch, and record ${i} of ${records.length}`
    if (Math.abs(record.createTime - records[i - 1]!.createTime) > TIME_DELTA_MS_MAX) {
      throw new MillraceError('INVALID_ARGUMENT', `${what} has a createTime over 24 days from the last`)
    }
    throw new MillraceError('RECORD_TOO_LARGE', `${what} does not fit into it`, {
      details: { limit: i < LIMITS.recordsPerSetMax ? 'recordSetBytesMax' : 'recordsPerSetMax' },
    })
  }
}

/** Estimated encoded size of a schedule, excluding its strings. */
const SCHEDULE_BYTES = 80
const RULES_BYTES = 32
/**
 * Maximum distinct cron expressions per batch. Each costs the leader 0.5 ms, and older nodes process a batch in one
 * turn.
 */
const CRONS_MAX = 64
/** Maximum schedules per batch, since every replica applies a batch in one turn. */
const SCHEDULES_MAX = 2_048

export function isScheduled({ routes }: AppendBatch): boolean {
  return routes[0]?.schedule !== undefined
}

/** Derives the batch's wire payload and checksum from its record set. */
function pack(batch: AppendBatch): void {
  const { recordSet, routes } = batch
  const schedules = routes.flatMap(({ schedule }) => schedule ?? [])
  batch.bytes = isScheduled(batch) ? encodeScheduleCommand({ recordSet, schedules }) : recordSet
  batch.crc = crc32(batch.bytes)
}

/**
 * Removes a waiter's records from an unsent batch and re-encodes it. Returns false, changing nothing, if the rest does
 * not fit in one record set.
 */
export function removeWaiter(batch: AppendBatch, waiter: AppendWaiter): boolean {
  return keepRecords(
    batch,
    batch.waiters.map(other => other !== waiter),
  )
}

/**
 * Re-encodes an unsent or partly rejected batch with only the selected records. Returns false if they do not fit in one
 * record set.
 */
export function keepRecords(batch: AppendBatch, keep: readonly boolean[]): boolean {
  const builder = new RecordSetBuilder({ codec: batch.codec === 1 ? 'zstd' : 'none' })
  for (const [i, record] of recordInputs(batch.recordSet).entries()) if (keep[i] && !builder.add(record)) return false
  batch.waiters = batch.waiters.filter((_, i) => keep[i])
  batch.indexes = batch.indexes.filter((_, i) => keep[i])
  batch.routes = batch.routes.filter((_, i) => keep[i])
  if (builder.count === 0) return true
  const { bytes, codec } = builder.build()
  batch.recordSet = bytes
  batch.codec = codec
  pack(batch)
  return true
}

/** Unpacks a batch into its records, so that they can be routed again. */
export function recordsOf({ recordSet, waiters, indexes, routes, deadline }: AppendBatch): UnroutedRecord[] {
  const records = recordInputs(recordSet)
  return waiters.map((waiter, i) => ({
    record: records[i]!,
    waiter,
    index: indexes[i]!,
    route: routes[i]!,
    deadline,
  }))
}
