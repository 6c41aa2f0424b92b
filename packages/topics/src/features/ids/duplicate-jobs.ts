/**
 * Refuses a job whose id belongs to a record outside its flow. The partition would drop the job as a duplicate, and the
 * flow would wait for it indefinitely.
 *
 * The id table does not store flows, so the leader looks up the flow of the original record. If that record is removed
 * and its flow is forgotten, the job counts as an ordinary duplicate.
 */
import {
  type ErrorCode,
  type FlowName,
  type Frame,
  FrameRecords,
  MillraceError,
  recordSetFlows,
} from '@millrace/record'
import type { Verdict } from '../../partition/admission.ts'
import type { AppendBatch } from '../../partition/partition.ts'
import { flowKey } from '../results/state/flow-names.ts'
import type { Duplicate } from './batch-ids.ts'
import type { Identified } from './identified-appends.ts'

/** Flows as {@link flowText}, by offset. A value is undefined if the record cannot be read. */
type FlowsByOffset = Map<number, string | undefined>

interface Options {
  /**
   * Looks up the flow of the job at `offset` in memory. Returns undefined once the partition has forgotten that flow.
   */
  readonly trackedFlowOf: (offset: number) => FlowName | undefined
  /** Whether the topic of a job's flow was deleted after the job was appended. */
  readonly isOrphan: (offset: number, flow: FlowName) => boolean
  readonly frameAt: (offset: number) => Promise<Frame>
  /** Resolves when the in-flight entry with this record id, if any, is applied or has failed. */
  readonly inFlight: (id: string) => Promise<void> | undefined
}

const UNREADABLE: readonly ErrorCode[] = ['OFFSET_OUT_OF_RANGE', 'RANGE_DAMAGED']
/**
 * Maximum refused records listed in one error. The client learns of further ones when it resends the rest of the batch.
 */
const NAMED_RECORDS_MAX = 400

export class DuplicateJobs {
  readonly #options: Options
  /**
   * For a batch with duplicate job ids, the flows of the original records. Cached because the batch is validated again
   * after they have been read from the log.
   */
  readonly #read = new WeakMap<AppendBatch, FlowsByOffset>()

  constructor(options: Options) {
    this.#options = options
  }

  decide(batch: AppendBatch, { ids, flowsElsewhere }: Identified): Verdict {
    const duplicates = ids.duplicates()
    if (duplicates.length === 0) return { type: 'accept' }
    const flows = recordSetFlows(batch.payload) ?? []
    const jobs = duplicates.filter(({ record }) => flows[record] !== undefined)
    for (const { id } of jobs) {
      const over = this.#options.inFlight(id)
      if (over !== undefined) return { type: 'wait', over }
    }
    const here: FlowsByOffset = this.#read.get(batch) ?? new Map()
    const offsets = jobs.flatMap(({ first }) =>
      'offset' in first && first.partition === undefined ? first.offset : [],
    )
    const missing = this.#addTracked(offsets, here)
    if (missing.length > 0) {
      this.#read.set(batch, here)
      return { type: 'wait', over: this.#addFromLog(missing, here) }
    }
    const flowOfFirst = ({ id, first }: Duplicate): string | undefined => {
      if ('record' in first) return flowText(flows[first.record])
      return first.partition === undefined ? here.get(first.offset) : flowsElsewhere?.get(id)
    }
    const refused = jobs.flatMap(job => {
      const flow = flowOfFirst(job)
      return flow === undefined || flow === flowText(flows[job.record]) ? [] : job.record
    })
    return refused.length === 0 ? { type: 'accept' } : { type: 'refuse', error: refusal(flows[refused[0]!]!, refused) }
  }

  /** The flows of applied records. @throws MillraceError if the replica cannot read its log */
  async flowsAt(offsets: readonly number[]): Promise<FlowsByOffset> {
    const flows: FlowsByOffset = new Map()
    await this.#addFromLog(this.#addTracked(offsets, flows), flows)
    return flows
  }

  /**
   * Looks up the records' flows in memory.
   * @returns the offsets whose flows are still unknown
   */
  #addTracked(offsets: readonly number[], flows: FlowsByOffset): readonly number[] {
    for (const offset of offsets) {
      const flow = this.#options.trackedFlowOf(offset)
      if (flow !== undefined) flows.set(offset, flowText(flow))
    }
    return offsets.filter(offset => !flows.has(offset))
  }

  /** Looks up the records' flows in the log, reading each frame once. */
  async #addFromLog(offsets: readonly number[], flows: FlowsByOffset): Promise<void> {
    let records: FrameRecords | undefined
    let names: ReturnType<typeof recordSetFlows>
    for (const offset of offsets.toSorted((a, b) => a - b)) {
      const frame = offset < (records?.end ?? 0) ? undefined : await this.#readableFrameAt(offset)
      if (frame !== undefined) {
        records = new FrameRecords(frame)
        names = recordSetFlows(records.setBytes)
      }
      const i = records?.indexOf(offset) ?? -1
      const name = names?.[i]
      flows.set(offset, i < 0 ? undefined : flowText(name && this.#options.isOrphan(offset, name) ? undefined : name))
    }
  }

  async #readableFrameAt(offset: number): Promise<Frame | undefined> {
    try {
      return await this.#options.frameAt(offset)
    } catch (error) {
      if (error instanceof MillraceError && UNREADABLE.includes(error.code)) return undefined
      throw error
    }
  }
}

/** Formats a flow for `FindIdsResponse.flows`; '' for none. */
function flowText(flow: FlowName | undefined): string {
  return flow === undefined ? '' : flowKey(flow)
}

/** @param flow the flow of the first refused job */
function refusal(flow: FlowName, records: readonly number[]): MillraceError {
  return new MillraceError(
    'INVALID_ARGUMENT',
    'partOf: a job has the id of a record outside its flow, so the flow would never count it; include the id of the flow in the ids of its jobs',
    { details: { flowTopic: flow.topic, flowId: flow.id, records: records.slice(0, NAMED_RECORDS_MAX).join() } },
  )
}
