/**
 * What a partition keeps for results and flows: its outbox, the last transfer from each other partition, decided calls, waiting
 * flows, and the jobs of flows. Changed by committed entries only, so it is equal on all replicas.
 *
 * An operator may give up entries that no replica can read, and they may have changed this. Then the leader restates its rows,
 * and all replicas take them. docs/internals/results.md has the protocol.
 */
import { create } from '@bufbuild/protobuf'
import {
  type AddressedRecords,
  type Delivered,
  LastTransferSchema,
  OutboxRowSchema,
  PartitionCommandSchema,
  type RestatedRows,
  type ResultsCommand,
  storedLevel,
} from '@millrace/proto'
import { type Frame, type FrameHeader, framePayload, MillraceError, recordSetFlows } from '@millrace/record'
import type { StateEntry } from '../../../checkpoints/state-store.ts'
import { isMarked, readMark } from '../../../partition/frame-marks.ts'
import type { AcknowledgedJob } from '../../groups/state/consumer-change.ts'
import type { AppliedChange, ConsumerChanges, PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import { DROPPED } from './callers.ts'
import { CountedJobs } from './counted-jobs.ts'
import type { JobEnd } from './flow-jobs.ts'
import { targetKey } from './outbox.ts'
import { RESULT_LIMITS } from './result-limits.ts'
import { ResultTables } from './result-tables.ts'
import type { Row } from './row-table.ts'

export const RESULTS_LEVEL: number = storedLevel(PartitionCommandSchema.field.results)
/** From this level on a job ends when its results have arrived, and the home of a flow stores its counts. */
export const JOB_ENDS_LEVEL: number = storedLevel(OutboxRowSchema.field.job)

const KIND = 0x52 // R

export function isResultsEntry(key: Uint8Array): boolean {
  return key[0] === KIND
}

/** Whether a `PartitionCommand` begins with its field 27. */
export function isResultsCommand(payload: Uint8Array): boolean {
  return payload[0] === 0xda && payload[1] === 0x01
}

type Groups = Pick<PartitionConsumers, 'ids' | 'get' | 'lastFence'>

export class PartitionResults {
  /** Another object after a loss of entries, and after each part of the leader's rows. */
  tables: ResultTables
  readonly counted: CountedJobs
  /** Hears that there may be work for the leader, from within apply. */
  onChange: (() => void) | undefined
  readonly #groups: Groups

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[], groups: Groups) {
    this.tables = new ResultTables(entries.map(({ key, value }) => [Buffer.from(key.subarray(1)).toString(), value]))
    this.counted = new CountedJobs(groups.lastFence)
    this.#groups = groups
  }

  /** For the leader, before it adds to the outbox. The bounds are passed by what is in flight, and by the last item. */
  hasRoomFor(targets: readonly AddressedRecords[]): boolean {
    const { outbox, isRestoring } = this.tables
    if (isRestoring || outbox.bytes >= RESULT_LIMITS.outboxBytes) return false
    return targets.every(target => (outbox.queues.get(targetKey(target))?.bytes ?? 0) < RESULT_LIMITS.targetBytes)
  }

  /** Why the leader takes no jobs of flows now. */
  jobsRefusal(bytesMax: number = RESULT_LIMITS.flowBytes): MillraceError | undefined {
    const { isRestoring, jobs } = this.tables
    if (isRestoring)
      return new MillraceError('LEADER_STARTING', 'the partition is restoring its flows, after a loss of entries')
    if (jobs.bytes < bytesMax) return undefined
    return new MillraceError('SCHEDULE_FULL', `the partition has jobs of ${jobs.size} open flows, and no room for more`)
  }

  /** Whether the changes of consumer groups have to carry the names of their groups. */
  needsGroupNames(level: number): boolean {
    return level >= JOB_ENDS_LEVEL && this.tables.jobs.size > 0
  }

  /** @returns whether so much has changed that the next checkpoint has to hold everything */
  apply({ command }: ResultsCommand, header: FrameHeader): boolean {
    const { tables } = this
    switch (command.case) {
      case undefined:
        break
      case 'decide':
        tables.staged = command.value
        break
      case 'delivered':
        for (const target of command.value.targets) this.#delivered(target)
        break
      case 'forget':
        for (const key of command.value.keys) tables.forget(key)
        break
      case 'startFlow':
        tables.flows.start(command.value, header)
        break
      case 'endFlows':
        tables.flows.end(command.value.ends, header, ({ target }, recordSet) =>
          tables.outbox.add({ ...target!, recordSet }, header.timestamp),
        )
        break
      case 'forgetJobs':
        for (const flow of command.value.flows) tables.jobs.forget(flow)
        break
      case 'restate':
        this.#restate(command.value, header)
        break
    }
    this.onChange?.()
    return command.case === 'restate'
  }

  /** Must be called first for every entry. A decision that is not followed by its records does not count. */
  next({ producerId }: FrameHeader): void {
    if (this.tables.staged !== undefined && !isMarked(producerId)) this.tables.staged = undefined
  }

  /** Records were stored. */
  stored(frame: Frame): void {
    const { header } = frame
    if (isMarked(header.producerId)) this.#marked(header)
    // Below that level nobody has checked these fields.
    const flows = header.level < RESULTS_LEVEL ? undefined : flowsIn(frame)
    if (flows !== undefined) this.tables.jobs.appended(flows, header.baseOffset, header.timestamp)
  }

  /** A job is done by the entry that is being applied, so its results count. */
  acknowledged(job: AcknowledgedJob, results: readonly AddressedRecords[], { timestamp, level }: FrameHeader): void {
    for (const records of results) this.tables.outbox.add(records, timestamp, level < JOB_ENDS_LEVEL ? {} : { job })
    this.counted.add(job.fence, job.offset)
    this.onChange?.()
  }

  groupsChanged(changes: readonly AppliedChange[], timeMs: number): void {
    const { jobs } = this.tables
    if (jobs.size === 0) return
    for (const applied of changes) {
      const id = applied.change.group
      const state = this.#groups.get(id)
      if (applied.change.close === true) jobs.groupClosed(id)
      else if (state !== undefined) jobs.groupChanged({ id, state, timeMs }, applied)
    }
  }

  /** Retention has removed the records in [from, to). */
  removed(from: number, to: number, timeMs: number): void {
    this.#countSettled(from, to, 'removed', timeMs)
  }

  /**
   * Entries were given up that may have changed this, or one contradicts it.
   *
   * @param level feature level of the entry that says so
   */
  interrupt(level: number): void {
    // The next records that are applied may be those of another decision.
    this.tables.staged = undefined
    const rows = this.tables.rows()
    this.counted.missed(this.#groups.lastFence)
    if (level < RESULTS_LEVEL && rows.length === 0) return
    // An entry that was applied in part may have left the indexes behind.
    this.tables = new ResultTables(rows)
    this.tables.isRestoring = true
    this.onChange?.()
  }

  /** The whole state. */
  entries(): readonly StateEntry[] {
    return this.tables.rows().map(entryOf)
  }

  takeChanges(): ConsumerChanges {
    const { puts, deletes, retain } = this.tables.takeChanges()
    return { puts: puts.map(entryOf), deletes: deletes.map(entryKey), retain }
  }

  #marked(header: FrameHeader): void {
    const { baseOffset, recordCount, timestamp } = header
    const { staged, sources, callers, outbox } = this.tables
    const { source, number } = readMark(header)
    this.tables.staged = undefined
    if (source !== 0) {
      const last = { number: BigInt(number), endOffset: BigInt(baseOffset + recordCount), timestamp: BigInt(timestamp) }
      sources.set(String(source), create(LastTransferSchema, last))
    } else if (staged !== undefined) {
      const call = { caller: new Uint8Array(staged.caller), call: Number(staged.number) }
      callers.decided(staged, header)
      for (const [i, records] of staged.others.entries())
        outbox.add(records, timestamp, { of: { ...call, part: i + 1 } })
    }
    this.onChange?.()
  }

  /** A transfer with records of a call is recorded before the next one is sent, so their places follow from its end. */
  #delivered(target: Delivered): void {
    const { outbox, callers } = this.tables
    const { last } = target
    const items = outbox.remove(target, last)
    const first = items.findIndex(({ of }) => of !== undefined)
    if (first < 0) return
    let offset = Number(last?.endOffset ?? 0)
    for (const item of items.slice(first).reverse()) {
      offset -= item.count
      const place =
        last === undefined ? { offset: DROPPED, timestamp: 0 } : { offset, timestamp: Number(last.timestamp) }
      if (item.of !== undefined) callers.place(item.of, place)
    }
  }

  #restate({ from, end, keys, values }: RestatedRows, { timestamp }: FrameHeader): void {
    const kept = this.tables.rows().filter(([key]) => key < from || (end !== undefined && key >= end))
    this.tables = new ResultTables([...kept, ...keys.map((key, i): Row => [key, values[i]!])])
    this.tables.isRestoring = end !== undefined
    // Groups have gone on while the rows were on their way.
    if (end === undefined) this.#countSettled(0, Number.POSITIVE_INFINITY, 'done', timestamp)
  }

  #countSettled(from: number, to: number, end: JobEnd, timeMs: number): void {
    const { jobs } = this.tables
    if (jobs.size === 0) return
    // The order decides that of the groups in a row, and must be the same on all replicas.
    for (const id of this.#groups.ids().toSorted((a, b) => a - b)) {
      const state = this.#groups.get(id)
      if (state !== undefined) jobs.countSettled({ id, state, timeMs }, from, to, end)
    }
  }
}

/** Nodes refuse a set whose flows cannot be read, so bytes that are no record set have none. */
function flowsIn(frame: Frame): ReturnType<typeof recordSetFlows> {
  try {
    return recordSetFlows(framePayload(frame))
  } catch (error) {
    if (error instanceof MillraceError) return undefined
    throw error
  }
}

function entryKey(key: string): Uint8Array {
  return Buffer.from(String.fromCharCode(KIND) + key)
}

function entryOf([key, value]: Row): StateEntry {
  return { key: entryKey(key), value }
}
