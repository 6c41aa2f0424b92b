/** The waiting and recently ended flows whose home is this partition. Changed by committed entries only. */
import { create } from '@bufbuild/protobuf'
import {
  type FlowEnd,
  type FlowRow,
  FlowRowSchema,
  FlowState,
  type JobReports,
  type WaitingFlow,
} from '@millrace/proto'
import type { FrameHeader } from '@millrace/record'
import { messageCodec, type Row, type RowChanges, type RowCodec, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import { FlowCounts } from './flow-counts.ts'
import { flowKey } from './flow-names.ts'
import { keyHashOf, outerFlowOf, withoutOuterFlow } from './last-record.ts'
import { ENDED_FLOWS_LEVEL, FAN_OUT_LEVEL, JOB_ENDS_LEVEL } from './result-levels.ts'
import { RESULT_LIMITS } from './result-limits.ts'

type Entry = Pick<FrameHeader, 'index' | 'timestamp' | 'level'>

const LETTER = 'f'
const ROW = messageCodec(FlowRowSchema)
/** A string of one byte per character is the smallest form in which V8 keeps a few bytes. */
const PACKED: RowCodec<string> = {
  encode: packed => Buffer.from(packed, 'latin1'),
  decode: bytes => Buffer.from(bytes).toString('latin1'),
}

export class FlowTable {
  readonly counts: FlowCounts
  /** The memory of waiting flows, and that of ended ones. */
  bytes = 0
  endedBytes = 0
  readonly #waiting: RowTable<FlowRow>
  /** The encoded ended flows, ordered by the entry that ended them and then by id. */
  readonly #ended: RowTable<string>
  /** The ids of waiting inner flows, by the key of their outer flow. */
  readonly #inner = new Map<string, Set<string>>()

  constructor(rows: readonly Row[]) {
    const waiting: Row[] = []
    const ended: { readonly row: Row; readonly index: number }[] = []
    for (const row of rows.filter(([key]) => key[0] === LETTER)) {
      const { state, index } = ROW.decode(row[1], row[0])
      if (state === FlowState.WAITING) waiting.push(row)
      else ended.push({ row, index: Number(index) })
    }
    ended.sort((a, b) => a.index - b.index || compareIds(a.row[0], b.row[0]))
    this.counts = new FlowCounts(rows)
    this.#waiting = new RowTable(LETTER, ROW, waiting)
    this.#ended = new RowTable(
      LETTER,
      PACKED,
      ended.map(({ row }) => row),
    )
    for (const id of this.ids()) this.#track(id, 1)
  }

  get waiting(): ReadonlyMap<string, FlowRow> {
    return this.#waiting.all
  }

  /** When the first ended flow expires, or Infinity. It stays in memory until the next {@link end}. */
  get firstExpiryMs(): number {
    for (const id of this.#ended.all.keys()) if (!this.counts.has(id)) return expiryMs(this.stored(id)!)
    return Number.POSITIVE_INFINITY
  }

  /** All flow ids, including those of expired flows. */
  ids(): string[] {
    return [...this.#waiting.all.keys(), ...this.#ended.all.keys()]
  }

  /** The flow's state. An ended flow is not decoded for this: the state is its first field, after a one-byte tag. */
  stateOf(id: string): FlowState {
    const ended = this.#ended.get(id)?.charCodeAt(1) as FlowState | undefined
    return ended ?? this.#waiting.get(id)?.state ?? FlowState.UNSPECIFIED
  }

  /** The flow, even if it has expired. */
  stored(id: string): FlowRow | undefined {
    const packed = this.#ended.get(id)
    return packed === undefined ? this.#waiting.get(id) : ROW.decode(PACKED.encode(packed), id)
  }

  /** @returns undefined if the flow is unknown or has expired at `timeMs` */
  get(id: string, timeMs: number): FlowRow | undefined {
    const flow = this.stored(id)
    return flow?.state === FlowState.WAITING || this.isClosing(id) || (flow !== undefined && timeMs < expiryMs(flow))
      ? flow
      : undefined
  }

  /**
   * Whether the flow has ended while partitions still track its jobs. It cannot expire meanwhile, so those jobs never
   * count for a later flow with its id.
   */
  isClosing(id: string): boolean {
    return this.counts.has(id) && this.#ended.all.has(id)
  }

  /** Whether a last record that is a result must wait, until all partitions have forgotten the ended flow with its id. */
  delaysRestart(id: string, level: number): boolean {
    return this.isClosing(id) && mayRestart(this.stored(id)!, level)
  }

  /**
   * The inner flows of a flow.
   * @param outer the outer flow's {@link flowKey}
   */
  innerFlowsOf(outer: string): ReadonlySet<string> | undefined {
    return this.#inner.get(outer)
  }

  /** Detaches the waiting inner flows of an ended flow, so that they do not join a later flow with its name. */
  detachInnerFlows(outer: string): void {
    for (const id of [...(this.#inner.get(outer) ?? [])]) {
      const flow = this.#waiting.get(id)!
      this.#put(id, { ...flow, recordSet: withoutOuterFlow(flow.recordSet) })
    }
  }

  /**
   * Starts a flow, or replaces a waiting one with the same key. Only a result begins a new flow under the id of an ended
   * one, so that a client can repeat its call.
   * @param sender see `FlowRow.sender`
   * @returns whether the entry took effect
   */
  start({ id, after, recordSet, partition }: WaitingFlow, { index, timestamp, level }: Entry, sender = ''): boolean {
    const known = this.get(id, timestamp)
    const before = known !== undefined && sender !== '' && mayRestart(known, level) ? undefined : known
    if (before !== undefined && before.state !== FlowState.WAITING) return false
    if (level >= JOB_ENDS_LEVEL && hasOtherKey(before, recordSet)) return false
    const flow = create(FlowRowSchema, {
      state: FlowState.WAITING,
      after,
      partition,
      sender,
      // Copy the bytes: a view would keep the whole entry in memory.
      recordSet: new Uint8Array(recordSet),
      index: BigInt(index),
      startTime: before?.startTime ?? BigInt(timestamp),
    })
    this.#put(id, flow)
    return true
  }

  count({ source, flows }: JobReports, { timestamp }: Entry): void {
    for (const report of flows) {
      // Remove any expired flow with this id first: the reported jobs belong to a new flow, and must not revive the old
      // one.
      if (this.get(report.id, timestamp) === undefined) this.#remove(report.id)
      this.counts.add(source!, report)
    }
  }

  /** @param ended is called for each waiting flow that ends by this entry, with its last record */
  end(ends: readonly FlowEnd[], entry: Entry, ended: (end: FlowEnd, recordSet: Uint8Array) => void): void {
    for (const end of ends.toSorted((a, b) => compareIds(a.id, b.id))) {
      const { id, startIndex, target, counts, cancels, rights, keepsJobs } = end
      const before = this.get(id, entry.timestamp)
      if (before?.keepsJobs === true && before.index === startIndex) {
        this.#put(id, { ...before, index: BigInt(entry.index), cancels, rights, keepsJobs: false })
        this.counts.notify(id, end.notified, end.cancelledBy)
        continue
      }
      const isAsKnown =
        before === undefined
          ? startIndex === 0n && target === undefined
          : before.state === FlowState.WAITING && before.index === startIndex
      if (!isAsKnown) continue
      if (before !== undefined) ended(end, before.recordSet)
      const flow = create(FlowRowSchema, {
        state: target === undefined ? FlowState.CANCELLED : FlowState.FINISHED,
        after: before?.after ?? [],
        index: BigInt(entry.index),
        startTime: before?.startTime ?? 0n,
        endTime: BigInt(entry.timestamp),
        counts,
        cancels,
        rights,
        keepsJobs,
        ...(before !== undefined && entry.level >= JOB_ENDS_LEVEL && { keyHash: keyHashOf(before.recordSet) }),
        ...(before !== undefined && entry.level >= FAN_OUT_LEVEL && { outer: outerKeyOf(before) }),
      })
      this.#put(id, flow)
      if (cancels.length > 0) this.counts.notify(id, end.notified, end.cancelledBy)
    }
    this.#forgetOld(entry.timestamp)
  }

  rows(): readonly Row[] {
    return [...this.#waiting.rows(), ...this.#ended.rows()]
  }

  takeChanges(): RowChanges {
    const both = [this.#waiting.takeChanges(), this.#ended.takeChanges()]
    const puts = both.flatMap(changes => changes.puts)
    // Waiting and ended flows use the same checkpoint keys, so a flow that moved between the two must not be deleted.
    const kept = new Set(puts.map(([key]) => key))
    const deletes = both.flatMap(changes => changes.deletes).filter(key => !kept.has(key))
    const retain = (): void => {
      for (const changes of both) changes.retain()
    }
    return { puts, deletes, retain }
  }

  #put(id: string, flow: FlowRow): void {
    this.#remove(id)
    if (flow.state === FlowState.WAITING) this.#waiting.set(id, flow)
    else this.#ended.set(id, PACKED.decode(ROW.encode(flow), id))
    this.#track(id, 1)
  }

  #remove(id: string): void {
    this.#track(id, -1)
    this.#waiting.delete(id)
    this.#ended.delete(id)
  }

  /** Adds a stored flow to the memory totals and the inner flow index, or removes it. */
  #track(id: string, sign: 1 | -1): void {
    const packed = this.#ended.get(id)
    if (packed !== undefined) this.endedBytes += sign * (MEMORY_SIZES.endedFlow + id.length + packed.length)
    const flow = this.#waiting.get(id)
    if (flow === undefined) return
    this.bytes += sign * flowBytes(id, flow)
    const key = outerKeyOf(flow)
    if (key === '') return
    const ids = this.#inner.get(key) ?? new Set()
    if (sign === 1) this.#inner.set(key, ids.add(id))
    else if (ids.delete(id) && ids.size === 0) this.#inner.delete(key)
  }

  #forgetOld(timeMs: number): void {
    const { all } = this.#ended
    for (const id of all.keys()) {
      if (this.isClosing(id)) continue
      if (all.size <= RESULT_LIMITS.endedFlows && timeMs < expiryMs(this.stored(id)!)) return
      this.#remove(id)
    }
  }
}

/** A flow that was cancelled with its jobs also cancels the children of a new last record, so it stays ended. */
function mayRestart({ state, cancels }: FlowRow, level: number): boolean {
  return level >= ENDED_FLOWS_LEVEL && state !== FlowState.WAITING && cancels.length === 0
}

/** Estimated memory use of a waiting flow. */
export function flowBytes(id: string, { recordSet, after }: Pick<WaitingFlow, 'recordSet' | 'after'>): number {
  return MEMORY_SIZES.waitingFlow + id.length + recordSet.length + after.length * MEMORY_SIZES.flowCondition
}

/** The {@link flowKey} of the flow's outer flow; empty if it has none. */
export function outerKeyOf({ state, recordSet, outer }: FlowRow): string {
  const name = state === FlowState.WAITING ? outerFlowOf(recordSet) : undefined
  return name === undefined ? outer : flowKey(name)
}

/** Whether a new last record has a different key than the existing flow with the same id. */
export function hasOtherKey(flow: FlowRow | undefined, recordSet: Uint8Array): boolean {
  const hash = flow?.state === FlowState.WAITING ? keyHashOf(flow.recordSet) : flow?.keyHash
  return hash !== undefined && hash !== keyHashOf(recordSet)
}

export function compareIds(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

/** Whether partitions still keep the open jobs of an ended flow. They stop in time for its id to be free when it expires. */
export function keepsJobsAt(flow: FlowRow, timeMs: number): boolean {
  return flow.keepsJobs && timeMs < expiryMs(flow) - RESULT_LIMITS.endedFlowMs / 1_000
}

/** When the id of an ended flow can be reused. */
export function expiryMs({ endTime }: FlowRow): number {
  return Number(endTime) + RESULT_LIMITS.endedFlowMs
}
