/**
 * The cancelled jobs of a partition, and the flows whose new jobs it refuses. Changed by committed entries only.
 *
 * The jobs are kept by offset and group name, apart from the flow. So they stay cancelled for a group that is created later,
 * and a later flow with the same name has nothing to do with them.
 */
import { create } from '@bufbuild/protobuf'
import { type ClosedFlow, ClosedFlowSchema, NumberListSchema } from '@millrace/proto'
import type { FlowName } from '@millrace/record'
import { messageCodec, type Row, type RowCodec, RowTable } from '../../../checkpoints/row-table.ts'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import type { GroupChange } from '../../groups/state/consumer-change.ts'
import type { ConsumerGroupState } from '../../groups/state/consumer-group-state.ts'
import { flowKey } from './flow-names.ts'
import { OffsetRanges } from './offset-ranges.ts'
import { RESULT_LIMITS } from './result-limits.ts'
import { SettledRanges } from './settled-ranges.ts'

export class CancelledJobs {
  /** The flows whose new jobs are refused, by {@link flowKey}. */
  readonly flows: RowTable<ClosedFlow>
  /** Offsets of the jobs of cancelled flows, by the name of the consumer group that must not receive them. */
  readonly byGroup: RowTable<OffsetRanges>
  /** Called during apply when jobs were marked as cancelled. */
  onAdded: (() => void) | undefined

  constructor(rows: readonly Row[]) {
    this.flows = new RowTable('t', messageCodec(ClosedFlowSchema), rows)
    this.byGroup = new RowTable('x', RANGES_CODEC, rows)
  }

  get isEmpty(): boolean {
    return this.flows.all.size + this.byGroup.all.size === 0
  }

  /** Estimated memory use. */
  get bytes(): number {
    let bytes = this.flows.all.size * MEMORY_SIZES.cancelledFlow
    for (const { bounds } of this.byGroup.all.values()) bytes += bounds.length * Float64Array.BYTES_PER_ELEMENT
    return bytes
  }

  /** Returns the flow's cancellation if it still blocks new jobs at `timeMs`, or else undefined. */
  get(name: FlowName | undefined, timeMs: number): ClosedFlow | undefined {
    if (name === undefined || this.flows.all.size === 0) return undefined
    const flow = this.flows.get(flowKey(name))
    return flow !== undefined && timeMs < flow.untilTime ? flow : undefined
  }

  /**
   * Marks jobs as cancelled for a consumer group.
   * @param state the group's state; jobs that it has already settled are not marked, so that a seek still replays them
   */
  add(group: string, jobs: OffsetRanges, state?: ConsumerGroupState): void {
    const cancelled = this.byGroup.get(group) ?? new OffsetRanges()
    const settled = state && new SettledRanges(state)
    for (const [from, to] of jobs.ranges()) {
      let open = from
      settled?.each(from, to, (first, end) => {
        if (first > open) cancelled.add(open, first)
        open = end
      })
      if (to > open) cancelled.add(open, to)
    }
    if (cancelled.size > 0) this.byGroup.set(group, cancelled)
    this.onAdded?.()
  }

  /** Turns hand-outs of cancelled jobs into cancellations at apply time, even if the leader planned them earlier. */
  amend(change: GroupChange): GroupChange {
    const cancelled = change.name === undefined ? undefined : this.byGroup.get(change.name)
    if (cancelled === undefined || change.starts === undefined) return change
    const cancels = change.starts.flatMap(({ offsets }) => offsets.filter(offset => cancelled.has(offset)))
    if (cancels.length === 0) return change
    const starts = change.starts.flatMap(start => {
      const isKept = (_: number, at: number): boolean => !cancelled.has(start.offsets[at]!)
      const offsets = start.offsets.filter(isKept)
      return offsets.length === 0 ? [] : [{ ...start, offsets, locks: start.locks.filter(isKept) }]
    })
    return { ...change, starts, cancels: [...(change.cancels ?? []), ...cancels] }
  }

  /**
   * Once a consumer group has too many ranges of cancelled jobs, forgets those below its position. This bounds memory
   * in a topic without retention.
   */
  groupChanged(group: string, state: ConsumerGroupState): void {
    const ranges = (this.byGroup.get(group)?.bounds.length ?? 0) / 2
    if (ranges > RESULT_LIMITS.cancelledRanges) this.#trim(group, state.firstUnsettled)
  }

  /** Forgets the cancelled jobs below `offset`, which retention has removed. */
  removeBelow(offset: number): void {
    for (const group of this.byGroup.all.keys()) this.#trim(group, offset)
  }

  removeExpired(timeMs: number): void {
    for (const [key, { untilTime }] of this.flows.all) if (untilTime <= timeMs) this.flows.delete(key)
  }

  #trim(group: string, offset: number): void {
    const jobs = this.byGroup.get(group)!
    if (jobs.bounds[0]! >= offset) return
    jobs.removeBelow(offset)
    if (jobs.size === 0) this.byGroup.delete(group)
    else this.byGroup.set(group, jobs)
  }
}

const LIST = messageCodec(NumberListSchema)

const RANGES_CODEC: RowCodec<OffsetRanges> = {
  encode: ({ runs }) => LIST.encode(create(NumberListSchema, { numbers: runs })),
  decode: (bytes, key) => OffsetRanges.ofRuns(LIST.decode(bytes, key).numbers),
}
