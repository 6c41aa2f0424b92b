/**
 * Records on their way to one partition: a {@link BatchBuilder} that grows, then an {@link AppendBatch} that is sent. Both
 * keep, per record, who waits for it; a record whose caller gives up in time is taken out again.
 */
import { encodeScheduleCommand } from '@millrace/proto'
import { crc32, LIMITS, MillraceError, type RecordInput, RecordSetBuilder, recordInputs } from '@millrace/record'
import type { LaneBatch } from '../lane/lane-slot.ts'
import type { PartitionExpectation } from '../links/append-link.ts'
import type { Appended } from './append-input.ts'
import type { RecordSchedule, Route } from './route.ts'
import type { UnroutedRecord } from './unrouted-records.ts'

/** Who waits for records. `index` is what was given with the record: a call with many records tells them apart by it. */
export interface AppendWaiter {
  stored(index: number, place: StoredRecord): void
  failed(index: number, error: MillraceError): void
}

export interface StoredRecord extends Appended {
  /** When a scheduled record is due, milliseconds since 1970. */
  readonly due?: number
}

export interface AppendBatch extends LaneBatch {
  readonly expect: PartitionExpectation | undefined
  isHeld: boolean
  recordSet: Uint8Array
  /** What is sent: the record set, or a command that schedules its records. */
  bytes: Uint8Array
  crc: number
  codec: number
  /** One item per record. */
  waiters: AppendWaiter[]
  indexes: number[]
  routes: Route[]
  /** What the records take of the client's buffer. */
  readonly charge: number
  /** Called when every record has its result. */
  readonly whenSettled: (() => void)[]
  /** Every record has its result; the batch itself may still be needed, for its number. */
  isSettled: boolean
}

export type Compression = 'none' | 'zstd'

/** Stands for a caller that gave up before the batch was complete. */
const CANCELLED: AppendWaiter = { stored: () => {}, failed: () => {} }

export class BatchBuilder {
  readonly #batchBytesMax: number
  readonly #records: RecordSetBuilder
  /** For records that are to come later, which are not compressed. */
  #scheduled: RecordSetBuilder | undefined
  /** For atomic calls, or for calls under conditions on their keys. It takes a call of any size, since a call is never cut. */
  #calls: RecordSetBuilder | undefined
  /** The keys of these conditions. Each comes once: a second condition would depend on the first. */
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
  /** When the first record came. */
  startedAt = 0
  /** When the last record came: a batch gives up `appendTimeoutMs` after that. */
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
   * Takes a record in.
   *
   * @returns what it takes of the buffer; −1 where the batch is full, of the other kind, or too far away in time
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT
   */
  add(record: RecordInput, waiter: AppendWaiter, index: number, route: Route, now: number): number {
    const scheduleBytes = this.#choose(route.schedule)
    if (scheduleBytes < 0 || (this.#cancelled > 0 && !this.#isOneStep(record.createTime))) return -1
    return this.#take(record, waiter, index, route, now, scheduleBytes)
  }

  /**
   * Takes the records of one call in, all or none, under the condition of their route if it has one. Their indexes count from 0.
   *
   * @returns as `add`; −1 also where the batch has their key already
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
      // Any call may be refused, and the others have to fit into one set without it.
      const times = records.map(({ createTime }) => createTime)
      if (!this.#isOneStep(Math.min(...times), Math.max(...times))) return -1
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

  /** @returns what the schedule takes; −1 where the record does not belong to those that are here */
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

  /** Whether any of the records, and those of these times, may be neighbours in a set: others can then leave. */
  #isOneStep(oldest: number, newest: number = oldest): boolean {
    return Math.max(this.#newestTime, newest) - Math.min(this.#oldestTime, oldest) <= TIME_STEP_MS_MAX
  }

  /**
   * The waiter's records leave.
   *
   * @returns their indexes; none where those around them would not fit into one set without them
   */
  drop(waiter: AppendWaiter): readonly number[] {
    if (!this.#isOneStep(this.#newestTime) && this.#waiters.some(other => other !== waiter)) return []
    const dropped: number[] = []
    for (const [at, known] of this.#waiters.entries()) {
      if (known !== waiter) continue
      this.#waiters[at] = CANCELLED
      dropped.push(this.#indexes[at]!)
    }
    this.#cancelled += dropped.length
    return dropped
  }

  /** What was gathered, as a batch; null where it is empty. The builder is empty afterwards. */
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
    // Without them the others fit into one set: `add` and `drop` see to that.
    else removeWaiter(batch, CANCELLED)
    return batch
  }
}

/** In a record set the times of neighbours are at most so far apart. */
const TIME_STEP_MS_MAX = 0x7fff_ffff

/** A record is looked up by reading its whole batch, so batches of topics with an index by key are small. */
export const KEYS_BATCH_BYTES = 65_536
/** A refusal has room to name a few hundred conditions, and each refusal costs sending the rest again. */
const CONDITIONS_MAX = 512

/** What the records of a call take as a set of their own. @throws RECORD_TOO_LARGE, INVALID_ARGUMENT: they are no set */
function callBytes(records: readonly RecordInput[]): number {
  const set = new RecordSetBuilder()
  addAll(set, records, 'the records of the call')
  return set.byteLength
}

/** @param which names the records in errors. @throws RECORD_TOO_LARGE, INVALID_ARGUMENT: they are no set */
export function addAll(set: RecordSetBuilder, records: readonly RecordInput[], which: string): void {
  for (const [i, record] of records.entries()) {
    if (set.add(record)) continue
    const what = `${which} are stored as one batch, and record ${i} of ${records.length}`
    if (Math.abs(record.createTime - records[i - 1]!.createTime) > TIME_STEP_MS_MAX) {
      throw new MillraceError('INVALID_ARGUMENT', `${what} has a createTime over 24 days from the last`)
    }
    throw new MillraceError('RECORD_TOO_LARGE', `${what} does not fit into it`, {
      details: { limit: i < LIMITS.recordsPerSetMax ? 'recordSetBytesMax' : 'recordsPerSetMax' },
    })
  }
}

/** Of a schedule without its texts. */
const SCHEDULE_BYTES = 80
const RULES_BYTES = 32
/** Each different expression takes a leader half a millisecond, and earlier versions do a batch in one turn. */
const CRONS_MAX = 64
/** Every replica applies a batch of schedules in one turn. */
const SCHEDULES_MAX = 2_048

/** Whether the records of a batch are to come later. */
export function isScheduled({ routes }: AppendBatch): boolean {
  return routes[0]?.schedule !== undefined
}

/** What is sent follows from the record set. */
function pack(batch: AppendBatch): void {
  const { recordSet, routes } = batch
  const schedules = routes.flatMap(({ schedule }) => schedule ?? [])
  batch.bytes = isScheduled(batch) ? encodeScheduleCommand({ recordSet, schedules }) : recordSet
  batch.crc = crc32(batch.bytes)
}

/** Bookkeeping per record beside its bytes: promise, entry in the batch. */
export const RECORD_OVERHEAD_BYTES = 64

/**
 * Takes a waiter's records out of a batch that was never sent, and encodes it again. False: the others do not fit into one
 * set without them, and nothing was changed.
 */
export function removeWaiter(batch: AppendBatch, waiter: AppendWaiter): boolean {
  return keepRecords(
    batch,
    batch.waiters.map(other => other !== waiter),
  )
}

/** The same by record; also for a batch that was refused for the records that leave. */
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

/** The records as they were before they were made a batch. */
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
