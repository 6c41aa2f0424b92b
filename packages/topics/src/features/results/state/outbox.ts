/**
 * The records that a partition has accepted for other partitions, until those have them. Changed by committed entries only.
 *
 * Each item has a number. Numbers rise, and follow the time of the entries, so that a partition that was restored from a
 * backup does not give them again.
 */
import { create } from '@bufbuild/protobuf'
import {
  type AddedJobs,
  type AddressedRecords,
  type LastTransfer,
  LastTransferSchema,
  OutboxRowSchema,
} from '@millrace/proto'
import { Fifo, MillraceError, recordSetIndex } from '@millrace/record'
import { MEMORY_SIZES } from '../../../base/memory-sizes.ts'
import { messageCodec, type Row, type RowCodec, RowTable } from '../../../checkpoints/row-table.ts'
import type { AcknowledgedJob } from '../../groups/state/consumer-change.ts'
import { JobsInTransit } from '../../groups/state/jobs-in-transit.ts'

/** Which records of a call of `appendAll`. */
export interface CallPart {
  readonly caller: Uint8Array
  readonly call: number
  readonly part: number
}

/** Where an item comes from. */
interface ItemOrigin {
  /** The call that waits for the place of the records. */
  readonly of?: CallPart | undefined
  /** The job that ends when all of its items have arrived. */
  readonly job?: AcknowledgedJob | undefined
  /** The records that are jobs of the same flow as `job`, or the last record of an inner flow. */
  readonly added?: AddedJobs | undefined
}

export interface OutboxItem extends ItemOrigin {
  readonly number: number
  readonly records: AddressedRecords
  /** How many they are. */
  readonly count: number
}

export type Target = Pick<AddressedRecords, 'topicId' | 'partition'>

/** The items for one partition, in the order of their numbers. Never empty. */
export interface TargetQueue {
  readonly items: Fifo<OutboxItem>
  /** Kept as a sum: metrics ask for it most when outboxes are full. */
  records: number
  /** In memory. */
  bytes: number
  /** How many of the first items the target has confirmed to this replica. Not replicated. */
  arrived: number
}

const NUMBERS_PER_MS = 1_000

export function targetKey({ topicId, partition }: Target): string {
  return `${topicId}/${partition}`
}

/** When an item was accepted: time of day. */
export function itemTimeMs({ number }: Pick<OutboxItem, 'number'>): number {
  return Math.floor(number / NUMBERS_PER_MS)
}

/** Nodes refuse bytes that are no record set. If an entry has some all the same, applying it must not throw. */
function countOf({ recordSet }: AddressedRecords): number {
  try {
    return recordSetIndex(recordSet).count
  } catch (error) {
    if (error instanceof MillraceError) return 0
    throw error
  }
}

/** What records take in memory. */
export function bytesOf({ recordSet }: AddressedRecords): number {
  return recordSet.length + MEMORY_SIZES.outboxItem
}

/** The size of its record sets. */
export function encodedBytesOf({ items, bytes }: TargetQueue): number {
  return bytes - items.length * MEMORY_SIZES.outboxItem
}

export class Outbox {
  readonly items: RowTable<OutboxItem>
  /** The last transfer that each target is known to have, by {@link targetKey}. */
  readonly delivered: RowTable<LastTransfer>
  readonly inTransit: JobsInTransit = new JobsInTransit()
  lastNumber: number
  bytes = 0
  readonly #queues = new Map<string, TargetQueue>()
  /** For the offset of each job, the fence of each of its items. */
  readonly #fencesOfJob = new Map<number, number[]>()

  constructor(rows: readonly Row[], lastNumber: number) {
    this.items = new RowTable('o', ITEM_CODEC, rows)
    this.delivered = new RowTable('d', messageCodec(LastTransferSchema), rows)
    this.lastNumber = lastNumber
    for (const item of [...this.items.all.values()].sort((a, b) => a.number - b.number)) this.#enqueue(item)
  }

  /** By {@link targetKey}. */
  get queues(): ReadonlyMap<string, TargetQueue> {
    return this.#queues
  }

  /** Whether the item with this number waits for the target. */
  has(key: string, number: number): boolean {
    const item = this.items.get(String(number))
    return item !== undefined && targetKey(item.records) === key
  }

  /** Whether results of the job are still here. */
  hasJob(job: Pick<AcknowledgedJob, 'fence' | 'offset'>): boolean {
    return this.#fencesOfJob.get(job.offset)?.includes(job.fence) === true
  }

  /** @param timeMs of the entry */
  add(
    { $typeName, topic, topicId, partition, recordSet }: AddressedRecords,
    timeMs: number,
    { of, job, added }: ItemOrigin = {},
  ): void {
    this.lastNumber = Math.max(this.lastNumber + 1, NUMBERS_PER_MS * timeMs)
    // A view would keep the whole entry.
    const records = { $typeName, topic, topicId, partition, recordSet: new Uint8Array(recordSet) }
    const item = { number: this.lastNumber, records, count: countOf(records), of, job, added }
    this.items.set(String(item.number), item)
    this.#enqueue(item)
  }

  /** The target has confirmed all items up to this number. They stay in the outbox until an entry removes them. */
  noteArrival(key: string, upTo: number): void {
    const queue = this.#queues.get(key)
    if (queue === undefined) return
    for (; queue.arrived < queue.items.length; queue.arrived++) {
      const { number, job, records } = queue.items.at(queue.arrived)!
      if (number > upTo) return
      if (job !== undefined) this.inTransit.remove(job, bytesOf(records))
    }
  }

  /**
   * The target has all items up to its last transfer.
   *
   * @param last undefined: its topic was deleted, and it never gets any
   * @returns the items that have left the outbox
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
      removed.push(item)
    }
    if (queue?.items.length === 0) this.#queues.delete(key)
    if (last === undefined) this.delivered.delete(key)
    else if (removed.length > 0) this.delivered.set(key, last)
    return removed
  }

  #enqueue(item: OutboxItem): void {
    const key = targetKey(item.records)
    const queue = this.#queues.get(key) ?? { items: new Fifo<OutboxItem>(), records: 0, bytes: 0, arrived: 0 }
    this.#queues.set(key, queue)
    queue.items.push(item)
    queue.records += item.count
    queue.bytes += bytesOf(item.records)
    this.bytes += bytesOf(item.records)
    if (item.job === undefined) return
    const { fence, offset } = item.job
    this.inTransit.add(item.job, bytesOf(item.records))
    this.#fencesOfJob.set(offset, this.#fencesOfJob.get(offset)?.concat(fence) ?? [fence])
  }

  #forgetItemOf({ fence, offset }: AcknowledgedJob): void {
    const fences = this.#fencesOfJob.get(offset)!
    if (fences.length === 1) this.#fencesOfJob.delete(offset)
    else fences.splice(fences.indexOf(fence), 1)
  }
}

const ROW = messageCodec(OutboxRowSchema)

const ITEM_CODEC: RowCodec<OutboxItem> = {
  encode: ({ records, of, job, added }) =>
    ROW.encode(
      create(OutboxRowSchema, {
        records,
        ...(of && { ...of, call: BigInt(of.call) }),
        ...(added && { added }),
        ...(job && {
          job: { group: BigInt(job.group), fence: BigInt(job.fence), offset: BigInt(job.offset), lock: job.lock },
        }),
      }),
    ),
  decode: (bytes, key) => {
    const { records, caller, call, part, added, job: stored } = ROW.decode(bytes, key)
    const of = caller.length === 0 ? undefined : { caller, call: Number(call), part }
    const job = stored && {
      group: Number(stored.group),
      fence: Number(stored.fence),
      offset: Number(stored.offset),
      lock: stored.lock,
    }
    return { number: Number(key), records: records!, count: countOf(records!), of, job, added }
  },
}
