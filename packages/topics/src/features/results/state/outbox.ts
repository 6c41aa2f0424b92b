/**
 * Holds records for other partitions until they are delivered. Changed by committed entries only.
 *
 * Item numbers rise and are derived from entry timestamps, so that a partition restored from a backup does not reuse
 * them.
 */
import { create } from '@bufbuild/protobuf'
import {
  type AddedJobs,
  type AddressedRecords,
  type LastTransfer,
  LastTransferSchema,
  OutboxRowSchema,
} from '@millrace/proto'
import { Fifo, invariants, MillraceError, recordSetIndex } from '@millrace/record'
import { messageCodec, type Row, type RowCodec, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import type { AcknowledgedJob } from '../../groups/state/consumer-change.ts'
import { JobsInTransit } from '../../groups/state/jobs-in-transit.ts'
import { type LetterOrigin, LettersInTransit } from '../../groups/state/letters-in-transit.ts'
import { flowStartedBy } from './flow-names.ts'

/** Identifies one partition's share of an `appendAll` call. */
export interface CallPart {
  readonly caller: Uint8Array
  readonly call: number
  readonly part: number
}

/** The origin of an outbox item. */
interface ItemOrigin {
  /** The `appendAll` call that waits for the records' offsets. */
  readonly of?: CallPart | undefined
  /** The job that ends when all its outbox items have arrived. */
  readonly job?: AcknowledgedJob | undefined
  /**
   * How many of the outbox item's records are child jobs, by flow. An inner flow's last record counts as a child job of
   * the outer flow.
   */
  readonly added?: readonly AddedJobs[] | undefined
  /** Whether the item must not be sent before the homes of its flows know of it. See `awaitedFlowOf`. */
  readonly awaitsHomes?: boolean | undefined
  readonly letter?: LetterOrigin | undefined
}

export interface OutboxItem extends ItemOrigin {
  readonly number: number
  readonly records: AddressedRecords
  /** Number of records in the outbox item. */
  readonly count: number
}

export type Target = Pick<AddressedRecords, 'topicId' | 'partition'>

/** The outbox items for one target partition, in order. Never empty. */
export interface TargetQueue {
  readonly items: Fifo<OutboxItem>
  /** Total records, kept as a running sum so that metrics stay cheap for a full outbox. */
  records: number
  /** Estimated memory use. */
  bytes: number
  /** How many leading outbox items the target partition has confirmed to this replica. Not replicated. */
  arrived: number
}

const NUMBERS_PER_MS = 1_000
/** Shared by all items, to save memory. */
const NONE: string[] = []

export function targetKey({ topicId, partition }: Target): string {
  return `${topicId}/${partition}`
}

/** The wall-clock time at which an outbox item was accepted. */
export function itemTimeMs({ number }: Pick<OutboxItem, 'number'>): number {
  return Math.floor(number / NUMBERS_PER_MS)
}

/**
 * Number of records in the record set, or 0 if it is invalid. Nodes refuse invalid sets, but apply must not throw if an
 * entry has one anyway.
 */
function countOf({ recordSet }: AddressedRecords): number {
  try {
    return recordSetIndex(recordSet).count
  } catch (error) {
    if (error instanceof MillraceError) return 0
    throw error
  }
}

/** Estimated memory use of an outbox item. */
export function bytesOf({ recordSet, lastRecord }: AddressedRecords): number {
  const flowBytes = lastRecord && lastRecord.id.length + lastRecord.after.length * MEMORY_SIZES.flowCondition
  return recordSet.length + MEMORY_SIZES.outboxItem + (flowBytes ?? 0)
}

/** Total size of the record sets that the outbox holds for one target partition. */
export function encodedBytesOf({ items, bytes }: TargetQueue): number {
  return bytes - items.length * MEMORY_SIZES.outboxItem
}

export class Outbox {
  readonly items: RowTable<OutboxItem>
  /** The last transfer that each target is known to have, by {@link targetKey}. */
  readonly delivered: RowTable<LastTransfer>
  readonly inTransit: JobsInTransit = new JobsInTransit()
  readonly letters: LettersInTransit = new LettersInTransit()
  lastNumber: number
  bytes = 0
  readonly #queues = new Map<string, TargetQueue>()
  /** By job offset, the fence of each of the job's outbox items. */
  readonly #fencesOfJob = new Map<number, number[]>()
  /** By flow, the ascending numbers of its last records that have not arrived in its home. */
  readonly #lastRecords = new Map<string, Set<number>>()

  constructor(rows: readonly Row[], lastNumber: number) {
    this.items = new RowTable('o', ITEM_CODEC, rows)
    this.delivered = new RowTable('d', messageCodec(LastTransferSchema), rows)
    this.lastNumber = lastNumber
    for (const item of [...this.items.all.values()].sort((a, b) => a.number - b.number)) this.#enqueue(item)
  }

  /** The queue of each target partition, by {@link targetKey}. */
  get queues(): ReadonlyMap<string, TargetQueue> {
    return this.#queues
  }

  /** Whether the outbox holds the item with this sequence number for the target partition. */
  has(key: string, number: number): boolean {
    const item = this.items.get(String(number))
    return item !== undefined && targetKey(item.records) === key
  }

  /** Whether the outbox still holds results of the job. */
  hasJob(job: Pick<AcknowledgedJob, 'fence' | 'offset'>): boolean {
    return this.#fencesOfJob.get(job.offset)?.includes(job.fence) === true
  }

  /** Whether a last record of the flow has yet to arrive in its home. */
  hasLastRecord(flow: string): boolean {
    return this.#lastRecords.has(flow)
  }

  /** Whether a last record of the flow with a lower item number has yet to arrive in its home. */
  hasLastRecordBefore(flow: string, number: number): boolean {
    const [first = number] = this.#lastRecords.get(flow) ?? []
    return first < number
  }

  /**
   * Adds records to the outbox.
   * @param timeMs timestamp of the log entry
   */
  add(
    { $typeName, topic, topicId, partition, recordSet, lastRecord }: AddressedRecords,
    timeMs: number,
    { of, job, added, awaitsHomes, letter }: ItemOrigin = {},
  ): void {
    this.lastNumber = Math.max(this.lastNumber + 1, NUMBERS_PER_MS * timeMs)
    // Copy the bytes: a view would keep the whole entry in memory.
    const records: AddressedRecords = {
      $typeName,
      topic,
      topicId,
      partition,
      recordSet: new Uint8Array(recordSet),
      enclosingFlows: NONE,
    }
    if (lastRecord !== undefined) records.lastRecord = lastRecord
    const item = { number: this.lastNumber, records, count: countOf(records), of, job, added, awaitsHomes, letter }
    this.items.set(String(item.number), item)
    this.#enqueue(item)
  }

  /**
   * Notes that the target partition has confirmed all outbox items up to number `upTo`. They stay until an entry
   * removes them.
   */
  noteArrival(key: string, upTo: number): void {
    const queue = this.#queues.get(key)
    if (queue === undefined) return
    for (; queue.arrived < queue.items.length; queue.arrived++) {
      const { number, job, letter, records } = queue.items.at(queue.arrived)!
      if (number > upTo) return
      if (job !== undefined) this.inTransit.remove(job, bytesOf(records))
      if (letter !== undefined) this.letters.arrived(number)
      const flow = flowStartedBy(records)
      if (flow !== undefined) this.#lastRecordArrived(flow, number)
    }
  }

  /**
   * Removes the items that the target has received.
   *
   * @param last the target's last transfer; undefined drops all items, because its topic was deleted
   * @returns the removed items
   */
  remove(target: Target, last: LastTransfer | undefined): readonly OutboxItem[] {
    const key = targetKey(target)
    const queue = this.#queues.get(key)
    const upTo = last === undefined ? Number.POSITIVE_INFINITY : Number(last.number)
    this.noteArrival(key, upTo)
    const removed: OutboxItem[] = []
    while (queue?.items.first !== undefined && queue.items.first.number <= upTo) {
      const item = queue.items.shift()!
      queue.arrived--
      this.items.delete(String(item.number))
      queue.records -= item.count
      queue.bytes -= bytesOf(item.records)
      this.bytes -= bytesOf(item.records)
      if (item.job !== undefined) this.#forgetItemOf(item.job)
      if (item.letter !== undefined) this.letters.remove(item.number)
      removed.push(item)
    }
    if (queue?.items.length === 0) this.#queues.delete(key)
    invariants?.check(
      this.#queues.size > 0 || (this.bytes === 0 && this.#fencesOfJob.size === 0),
      'an empty outbox has no bytes and no job in transit',
    )
    if (last === undefined) this.delivered.delete(key)
    else if (removed.length > 0) this.delivered.set(key, last)
    return removed
  }

  #enqueue(item: OutboxItem): void {
    const key = targetKey(item.records)
    const queue = this.#queues.get(key) ?? { items: new Fifo<OutboxItem>(), records: 0, bytes: 0, arrived: 0 }
    this.#queues.set(key, queue)
    invariants?.check(
      item.number > (queue.items.last?.number ?? -1),
      'the items for a target are in the order of their numbers',
    )
    queue.items.push(item)
    queue.records += item.count
    queue.bytes += bytesOf(item.records)
    this.bytes += bytesOf(item.records)
    const flow = flowStartedBy(item.records)
    if (flow !== undefined) this.#lastRecords.set(flow, (this.#lastRecords.get(flow) ?? new Set()).add(item.number))
    if (item.letter !== undefined)
      this.letters.add(item.number, { ...item.letter, records: item.records, bytes: bytesOf(item.records) })
    if (item.job === undefined) return
    const { fence, offset } = item.job
    this.inTransit.add(item.job, bytesOf(item.records))
    this.#fencesOfJob.set(offset, this.#fencesOfJob.get(offset)?.concat(fence) ?? [fence])
  }

  #lastRecordArrived(flow: string, number: number): void {
    const numbers = this.#lastRecords.get(flow)!
    if (numbers.delete(number) && numbers.size === 0) this.#lastRecords.delete(flow)
  }

  #forgetItemOf({ fence, offset }: AcknowledgedJob): void {
    const fences = this.#fencesOfJob.get(offset)!
    if (fences.length === 1) this.#fencesOfJob.delete(offset)
    else fences.splice(fences.indexOf(fence), 1)
  }
}

const ROW = messageCodec(OutboxRowSchema)

const ITEM_CODEC: RowCodec<OutboxItem> = {
  encode: ({ records, of, job, added = [], awaitsHomes = false, letter }) =>
    ROW.encode(
      create(OutboxRowSchema, {
        records,
        ...(of && { ...of, call: BigInt(of.call) }),
        added: [...added],
        awaitsHomes,
        ...(letter && { letter: { group: BigInt(letter.group), offset: BigInt(letter.offset) } }),
        ...(job && {
          job: { group: BigInt(job.group), fence: BigInt(job.fence), offset: BigInt(job.offset), lock: job.lock },
        }),
      }),
    ),
  decode: (bytes, key) => {
    const { records, caller, call, part, added, awaitsHomes, letter, job: stored } = ROW.decode(bytes, key)
    const of = caller.length === 0 ? undefined : { caller, call: Number(call), part }
    const job = stored && {
      group: Number(stored.group),
      fence: Number(stored.fence),
      offset: Number(stored.offset),
      lock: stored.lock,
    }
    const count = countOf(records!)
    return {
      number: Number(key),
      records: records!,
      count,
      of,
      job,
      added: added.length > 0 ? added : undefined,
      awaitsHomes,
      letter: letter && { group: Number(letter.group), offset: Number(letter.offset) },
    }
  },
}
