/**
 * A partition's replicated state for results and flows: its outbox, the last transfer from each other partition,
 * committed `appendAll` calls, waiting flows, and flow jobs.
 *
 * An operator may abandon unreadable entries that changed this state. The leader then replicates its own state, and all
 * replicas adopt it. See docs/internals/results.md for the protocol.
 */

import { create } from '@bufbuild/protobuf'
import {
  type AddressedRecords,
  type Delivered,
  LastTransferSchema,
  type OutcomeName,
  type RestatedRows,
  type ResultsCommand,
} from '@millrace/proto'
import { type Frame, type FrameHeader, MillraceError } from '@millrace/record'
import type { Row } from '../../../checkpoints/row-table.ts'
import type { StateEntry } from '../../../checkpoints/state-store.ts'
import { isErasure, isMarked, readMark } from '../../../partition/frame-marks.ts'
import type { AcknowledgedJob, GroupChange } from '../../groups/state/consumer-change.ts'
import type { JobsInTransit } from '../../groups/state/jobs-in-transit.ts'
import type { LetterOrigin, LettersInTransit } from '../../groups/state/letters-in-transit.ts'
import type { AppliedChange, ConsumerChanges, PartitionConsumers } from '../../groups/state/partition-consumers.ts'
import { addResults } from './acknowledged-results.ts'
import { DROPPED } from './callers.ts'
import { CountedJobs } from './counted-jobs.ts'
import {
  closeJobs,
  endFlows,
  forgetJobs,
  forgetTopic,
  receiveFlows,
  receiveJobs,
  startFlow,
  storeJobs,
} from './flow-changes.ts'
import { flowsIn } from './flow-names.ts'
import { type Target, targetKey } from './outbox.ts'
import { RESULTS_LEVEL } from './result-levels.ts'
import { RESULT_LIMITS } from './result-limits.ts'
import { ResultTables } from './result-tables.ts'

const KIND = 0x52 // ASCII 'R'

export function isResultsEntry(key: Uint8Array): boolean {
  return key[0] === KIND
}

/** Whether an encoded `PartitionCommand` starts with the tag of field 27, `results`. */
export function isResultsCommand(payload: Uint8Array): boolean {
  return payload[0] === 0xda && payload[1] === 0x01
}

type Groups = Pick<PartitionConsumers, 'ids' | 'get' | 'lastFence'>

export class PartitionResults {
  /** The outbox and flow tables. The object is replaced after a loss of entries, and after each chunk of a resync. */
  tables: ResultTables
  readonly counted: CountedJobs
  /** Called during apply when there may be work for the leader. */
  onChange: (() => void) | undefined
  readonly #groups: Groups

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[], groups: Groups) {
    this.tables = new ResultTables(entries.map(({ key, value }) => [Buffer.from(key.subarray(1)).toString(), value]))
    this.counted = new CountedJobs(groups.lastFence)
    this.#groups = groups
  }

  /** Whether the partition tracks jobs of flows. */
  get hasFlowJobs(): boolean {
    return this.tables.jobs.size > 0
  }

  /** The acknowledged jobs whose results are still in the outbox. */
  get inTransit(): JobsInTransit {
    return this.tables.outbox.inTransit
  }

  /** The dead letters in the outbox. */
  get letters(): LettersInTransit {
    return this.tables.outbox.letters
  }

  /**
   * Whether the leader may add records for these targets to the outbox. In-flight entries and the last item may exceed
   * the limits.
   *
   * @param group the consumer group that produced the results
   * @param isNodeCrowded whether the node's outboxes are so full that each group and target may use only a small quota
   */
  hasCapacityFor(targets: readonly Target[], group?: number, isNodeCrowded = false): boolean {
    const { outbox, isRestoring } = this.tables
    const { outboxBytes, shareBytes, targetBytes } = RESULT_LIMITS
    if (isRestoring || outbox.bytes >= 2 * outboxBytes) return false
    const isCrowded = isNodeCrowded || outbox.bytes >= outboxBytes
    if (isCrowded && group !== undefined && outbox.inTransit.bytesOf(group) >= shareBytes) return false
    const bytesMax = isCrowded ? Math.min(shareBytes, targetBytes) : targetBytes
    return targets.every(target => (outbox.queues.get(targetKey(target))?.bytes ?? 0) < bytesMax)
  }

  /** Like {@link hasCapacityFor}. Letters belong to no group's share, so each topic has a limit instead. */
  hasCapacityForLetter(target: Target & { readonly topic: string }, isNodeCrowded = false): boolean {
    const isBelowLimit = this.letters.bytesFor(target.topic) < RESULT_LIMITS.letterBytes
    return isBelowLimit && this.hasCapacityFor([target], undefined, isNodeCrowded)
  }

  /** The error while the leader cannot accept flow jobs. */
  jobsRefusal(bytesMax: number = RESULT_LIMITS.flowBytes): MillraceError | undefined {
    const { isRestoring, jobs } = this.tables
    if (isRestoring)
      return new MillraceError('LEADER_STARTING', 'the partition is restoring its flows, after a loss of entries')
    if (jobs.bytes < bytesMax) return undefined
    return new MillraceError(
      'SCHEDULE_FULL',
      `the partition has jobs of ${jobs.size} open flows, which is its memory limit`,
    )
  }

  /** Refuses records that are jobs of a flow which was cancelled with its jobs. */
  cancelRefusal(recordSet: Uint8Array, timeMs: number): MillraceError | undefined {
    const { cancelled } = this.tables
    const flow = cancelled.isEmpty ? undefined : flowsIn(recordSet).find(name => cancelled.get(name, timeMs))
    if (flow === undefined) return undefined
    const message = `partOf: flow ${flow.id} of ${flow.topic} was cancelled with its jobs, and takes no new ones; give the new flow another id`
    return new MillraceError('INVALID_ARGUMENT', message, { details: { flowTopic: flow.topic, flowId: flow.id } })
  }

  /** @returns whether the next checkpoint must be a full one */
  apply({ command }: ResultsCommand, header: FrameHeader): boolean {
    const { tables } = this
    switch (command.case) {
      case undefined:
        break
      case 'decide':
        tables.staged = command.value
        break
      case 'delivered':
        for (const target of command.value.targets) this.#delivered(target, header.timestamp)
        break
      case 'forget':
        for (const key of command.value.keys) tables.forget(key)
        break
      case 'startFlow':
        startFlow(tables, command.value, header)
        break
      case 'receiveFlows':
        receiveFlows(tables, command.value, header)
        break
      case 'countJobs':
        tables.flows.count(command.value, header)
        break
      case 'endFlows':
        endFlows(tables, command.value, header)
        break
      case 'forgetCounts':
        tables.flows.counts.forget(command.value)
        break
      case 'announce':
        tables.announced = command.value
        break
      case 'raiseSent':
        tables.jobs.raiseSent(command.value, header.timestamp)
        break
      case 'forgetJobs':
        forgetJobs(tables, command.value)
        break
      case 'closeJobs':
        closeJobs(tables, command.value, this.#groups, header.timestamp)
        break
      case 'bindTopic':
        if (!tables.flowTopics.all.has(command.value.topic)) tables.flowTopics.set(command.value.topic, command.value)
        break
      case 'forgetTopic':
        forgetTopic(tables, command.value, header)
        break
      case 'restate':
        this.#restate(command.value, header)
        break
    }
    this.onChange?.()
    return command.case === 'restate'
  }

  /**
   * Must be called first for every entry. An `appendAll` call or a transfer of child jobs is written as a command
   * followed by its records; this discards the command if any other entry follows it.
   */
  next(header: FrameHeader): void {
    const { staged, announced } = this.tables
    if ((staged ?? announced) !== undefined && (!isMarked(header.producerId) || isErasure(header)))
      this.tables.unstage()
  }

  /** Applies a frame of records. */
  stored(frame: Frame): void {
    const { header } = frame
    // Ignore the flow fields of record sets from before the feature level of flows, because the leader did not validate
    // them.
    if (header.level >= RESULTS_LEVEL) storeJobs(this.tables, frame)
    if (isMarked(header.producerId)) this.#marked(header)
  }

  /** Adds the results of a job that the current entry completes to the outbox. */
  acknowledged(job: AcknowledgedJob, results: readonly AddressedRecords[], header: FrameHeader): void {
    addResults(this.tables, job, results, header)
    this.counted.add(job.fence, job.offset)
    this.onChange?.()
  }

  /** Adds a dead letter of the current entry to the outbox. */
  addLetter(letter: LetterOrigin, records: AddressedRecords, timeMs: number): void {
    this.tables.outbox.add(records, timeMs, { letter })
    this.onChange?.()
  }

  /**
   * Turns hand-outs of cancelled jobs into cancellations, except during a resync, when replicas may disagree on those
   * jobs.
   */
  amend(change: GroupChange): GroupChange {
    return this.tables.isRestoring ? change : this.tables.cancelled.amend(change)
  }

  groupsChanged(changes: readonly AppliedChange[], timeMs: number): void {
    const { jobs, cancelled, outbox } = this.tables
    if (jobs.size === 0 && cancelled.isEmpty) return
    const hasResults = (fence: number, offset: number): boolean => outbox.bytes > 0 && outbox.hasJob({ fence, offset })
    for (const applied of changes) {
      const { group: id, name, close } = applied.change
      const state = this.#groups.get(id)
      if (close === true) jobs.groupClosed(id)
      if (state === undefined) continue
      if (jobs.size > 0) jobs.groupChanged({ id, name, state, timeMs }, applied, hasResults)
      if (name !== undefined) cancelled.groupChanged(name, state)
    }
  }

  /** Retention has removed the records in [from, to). */
  removed(from: number, to: number, timeMs: number): void {
    this.#countSettled(from, to, 'removed', timeMs)
    const { cancelled, deletedTopics } = this.tables
    cancelled.removeBelow(to)
    for (const [topic, { endOffset }] of deletedTopics.all) if (endOffset <= to) deletedTopics.delete(topic)
  }

  /**
   * Requires a resync after abandoned entries, or after an entry that was inconsistent with the state.
   *
   * @param level feature level of the triggering entry
   */
  interrupt(level: number): void {
    // Discard any `appendAll` command that awaits its records: after lost entries, the next records may belong to a
    // different call.
    this.tables.unstage()
    const rows = this.tables.rows()
    this.counted.missed(this.#groups.lastFence)
    if (level < RESULTS_LEVEL && rows.length === 0) return
    // Rebuild the outbox and flow indexes, which a partly applied entry may have left stale.
    this.tables = new ResultTables(rows)
    this.tables.isRestoring = true
    this.onChange?.()
  }

  /** All checkpoint entries of the outbox and flows. */
  entries(): readonly StateEntry[] {
    return this.tables.rows().map(entryOf)
  }

  takeChanges(): ConsumerChanges {
    const { puts, deletes, retain } = this.tables.takeChanges()
    return { puts: puts.map(entryOf), deletes: deletes.map(entryKey), retain }
  }

  #marked(header: FrameHeader): void {
    const { baseOffset, recordCount, timestamp } = header
    const { staged, announced, sources, callers, outbox } = this.tables
    const { source, number } = readMark(header)
    this.tables.unstage()
    if (source !== 0) {
      const last = { number: BigInt(number), endOffset: BigInt(baseOffset + recordCount), timestamp: BigInt(timestamp) }
      sources.set(String(source), create(LastTransferSchema, last))
      if (announced?.source === BigInt(source) && announced.number === last.number)
        receiveJobs(this.tables, announced, timestamp)
    } else if (staged !== undefined) {
      const call = { caller: new Uint8Array(staged.caller), call: Number(staged.number) }
      callers.decided(staged, header)
      for (const [i, records] of staged.others.entries())
        outbox.add(records, timestamp, { of: { ...call, part: i + 1 } })
    }
    this.onChange?.()
  }

  /**
   * Removes delivered items from the outbox, and computes the target offsets of `appendAll` records by counting back
   * from the last transfer's end offset. They are always in that transfer, because the sender commits their delivery
   * before it sends more.
   */
  #delivered(target: Delivered, timeMs: number): void {
    const { outbox, callers, jobs } = this.tables
    const { last } = target
    const items = outbox.remove(target, last)
    if (jobs.size > 0)
      for (const { job } of items) if (job !== undefined && !outbox.hasJob(job)) jobs.delivered(job, timeMs)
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
    // Consumer groups may have settled jobs during the resync.
    if (end === undefined) this.#countSettled(0, Number.POSITIVE_INFINITY, 'done', timestamp)
  }

  #countSettled(from: number, to: number, end: OutcomeName, timeMs: number): void {
    const { jobs } = this.tables
    if (jobs.size === 0) return
    // Sort the ids: they determine the order of the consumer groups in a flow's stored state, which must match on all
    // replicas.
    for (const id of this.#groups.ids().toSorted((a, b) => a - b)) {
      const state = this.#groups.get(id)
      if (state !== undefined) jobs.countSettled({ id, state, timeMs }, from, to, end)
    }
  }
}

function entryKey(key: string): Uint8Array {
  return Buffer.from(String.fromCharCode(KIND) + key)
}

function entryOf([key, value]: Row): StateEntry {
  return { key: entryKey(key), value }
}
