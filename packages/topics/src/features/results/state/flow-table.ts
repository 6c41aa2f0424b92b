/**
 * The flows whose last records wait in a partition, and those that have ended lately. Changed by committed entries only. How
 * far their jobs are is no part of this: the partitions of the jobs know it, and tell the leader.
 */
import { create } from '@bufbuild/protobuf'
import { type FlowEnd, type FlowRow, FlowRowSchema, FlowState, type WaitingFlow } from '@millrace/proto'
import type { FrameHeader } from '@millrace/record'
import { MEMORY_SIZES } from '../../../base/memory-sizes.ts'
import { RESULT_LIMITS } from './result-limits.ts'
import { messageCodec, type Row, RowTable } from './row-table.ts'

type Entry = Pick<FrameHeader, 'index' | 'timestamp'>

export class FlowTable {
  readonly table: RowTable<FlowRow>
  /** Flows that wait, and what they take in memory. */
  waiting = 0
  bytes = 0
  /** The memory of ended flows, in bytes. */
  endedBytes = 0
  /** In the order of their ends, and of their ids within an entry. */
  readonly #ended: Set<string>

  constructor(rows: readonly Row[]) {
    this.table = new RowTable('f', messageCodec(FlowRowSchema), rows)
    const ended = [...this.table.all].filter(([, { state }]) => state !== FlowState.WAITING)
    ended.sort(([a, first], [b, second]) => Number(first.index - second.index) || compareIds(a, b))
    this.#ended = new Set(ended.map(([id]) => id))
    for (const [id, flow] of this.table.all) this.#count(id, flow, 1)
  }

  /** When the flow that ended first expires; infinite: none has ended. It stays in memory until the next {@link end}. */
  get firstExpiryMs(): number {
    const [id] = this.#ended
    return id === undefined ? Number.POSITIVE_INFINITY : Number(this.table.get(id)!.endTime) + RESULT_LIMITS.endedFlowMs
  }

  /** @returns undefined also for a flow that has ended too long before `timeMs` */
  get(id: string, timeMs: number): FlowRow | undefined {
    const flow = this.table.get(id)
    return flow === undefined || hasExpired(flow, timeMs) ? undefined : flow
  }

  /** Replaces a flow that waits. One that is over stays so. */
  start({ id, after, recordSet }: WaitingFlow, { index, timestamp }: Entry): void {
    const before = this.get(id, timestamp)
    if (before !== undefined && before.state !== FlowState.WAITING) return
    const flow = create(FlowRowSchema, {
      state: FlowState.WAITING,
      after,
      // A view would keep the whole entry.
      recordSet: new Uint8Array(recordSet),
      index: BigInt(index),
      startTime: before?.startTime ?? BigInt(timestamp),
    })
    this.#put(id, flow)
  }

  /** @param release is called for each flow that finishes by this entry, with its last record */
  end(ends: readonly FlowEnd[], entry: Entry, release: (end: FlowEnd, recordSet: Uint8Array) => void): void {
    for (const end of ends.toSorted((a, b) => compareIds(a.id, b.id))) {
      const { id, startIndex, target, counts, cancels } = end
      const before = this.get(id, entry.timestamp)
      const isAsKnown =
        before === undefined
          ? startIndex === 0n && target === undefined
          : before.state === FlowState.WAITING && before.index === startIndex
      if (!isAsKnown) continue
      if (target !== undefined) release(end, before!.recordSet)
      const flow = create(FlowRowSchema, {
        state: target === undefined ? FlowState.CANCELLED : FlowState.FINISHED,
        after: before?.after ?? [],
        index: BigInt(entry.index),
        startTime: before?.startTime ?? 0n,
        endTime: BigInt(entry.timestamp),
        counts,
        cancels,
      })
      this.#put(id, flow)
      this.#ended.add(id)
    }
    this.#forgetOld(entry.timestamp)
  }

  #put(id: string, flow: FlowRow): void {
    this.#count(id, this.table.get(id), -1)
    this.#count(id, flow, 1)
    this.#ended.delete(id)
    this.table.set(id, flow)
  }

  #count(id: string, flow: FlowRow | undefined, sign: 1 | -1): void {
    if (flow?.state === FlowState.WAITING) {
      this.waiting += sign
      this.bytes += sign * flowBytes(id, flow)
    } else if (flow !== undefined) {
      const items = flow.after.length + flow.counts.length + flow.cancels.length
      this.endedBytes += sign * (MEMORY_SIZES.endedFlow + id.length + items * MEMORY_SIZES.flowCondition)
    }
  }

  #forgetOld(timeMs: number): void {
    for (const id of this.#ended) {
      if (this.#ended.size <= RESULT_LIMITS.endedFlows && !hasExpired(this.table.get(id)!, timeMs)) return
      this.#count(id, this.table.get(id), -1)
      this.#ended.delete(id)
      this.table.delete(id)
    }
  }
}

/** What a flow that waits takes in memory. */
export function flowBytes(id: string, { recordSet, after }: Pick<WaitingFlow, 'recordSet' | 'after'>): number {
  return MEMORY_SIZES.waitingFlow + id.length + recordSet.length + after.length * MEMORY_SIZES.flowCondition
}

export function compareIds(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

function hasExpired({ state, endTime }: FlowRow, timeMs: number): boolean {
  return state !== FlowState.WAITING && Number(endTime) + RESULT_LIMITS.endedFlowMs <= timeMs
}
