/**
 * The flows whose last records wait in a partition, and those that have ended lately. Changed by committed entries only. How
 * far their jobs are is no part of this: the partitions of the jobs know it, and tell the leader.
 */
import { create } from '@bufbuild/protobuf'
import { type FlowEnd, type FlowRow, FlowRowSchema, FlowState, type WaitingFlow } from '@millrace/proto'
import type { FrameHeader } from '@millrace/record'
import { RESULT_LIMITS, ROW_BYTES } from './result-limits.ts'
import { messageCodec, type Row, RowTable } from './row-table.ts'

type Entry = Pick<FrameHeader, 'index' | 'timestamp'>

export class FlowTable {
  readonly table: RowTable<FlowRow>
  /** Flows that wait, and what they take in memory. */
  waiting = 0
  bytes = 0
  /** In the order of their ends, and of their ids within an entry. */
  readonly #ended: Set<string>

  constructor(rows: readonly Row[]) {
    this.table = new RowTable('f', messageCodec(FlowRowSchema), rows)
    const ended = [...this.table.all].filter(([, { state }]) => state !== FlowState.WAITING)
    ended.sort(([a, first], [b, second]) => Number(first.index - second.index) || compareIds(a, b))
    this.#ended = new Set(ended.map(([id]) => id))
    for (const flow of this.table.all.values()) this.#count(flow, 1)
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
    this.#count(this.table.get(id), -1)
    this.#count(flow, 1)
    this.#ended.delete(id)
    this.table.set(id, flow)
  }

  #count(flow: FlowRow | undefined, sign: 1 | -1): void {
    if (flow?.state !== FlowState.WAITING) return
    this.waiting += sign
    this.bytes += sign * flowBytes(flow)
  }

  #forgetOld(timeMs: number): void {
    for (const id of this.#ended) {
      if (this.#ended.size <= RESULT_LIMITS.endedFlows && !hasExpired(this.table.get(id)!, timeMs)) return
      this.#ended.delete(id)
      this.table.delete(id)
    }
  }
}

/** What a flow that waits takes in memory. */
export function flowBytes({ recordSet, after }: Pick<WaitingFlow, 'recordSet' | 'after'>): number {
  return recordSet.length + ROW_BYTES * after.length
}

export function compareIds(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

function hasExpired({ state, endTime }: FlowRow, timeMs: number): boolean {
  return state !== FlowState.WAITING && Number(endTime) + RESULT_LIMITS.endedFlowMs <= timeMs
}
