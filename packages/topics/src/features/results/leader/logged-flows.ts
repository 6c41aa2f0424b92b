/** Reads from the log which flow a record names, for records that the partition does not track as jobs. */
import { type FlowName, FrameRecords, MillraceError } from '@millrace/record'
import { flowsIn } from '../state/flow-names.ts'
import type { ResultsReplica } from './results-replica.ts'

/** The flows of the records in [first, end). */
interface BatchFlows {
  readonly first: number
  readonly end: number
  readonly byOffset: ReadonlyMap<number, FlowName>
}

/** Jobs end roughly in the order of the log, so a few batches serve several consumer groups. */
const CACHED_BATCHES = 8

export class LoggedFlows {
  readonly #replica: Pick<ResultsReplica, 'read'>
  #cached: readonly BatchFlows[] = []
  #reading: Promise<unknown> | undefined

  constructor(replica: Pick<ResultsReplica, 'read'>) {
    this.#replica = replica
  }

  /**
   * @returns undefined if the record names no flow, or is removed or damaged
   * @throws MillraceError if the replica cannot read its log now
   */
  async flowAt(offset: number): Promise<FlowName | undefined> {
    for (;;) {
      const batch = this.#cached.find(({ first, end }) => first <= offset && offset < end)
      if (batch !== undefined) return batch.byOffset.get(offset)
      if (this.#reading === undefined) break
      // The read in flight probably covers this offset too.
      await this.#reading
    }
    const read = this.#read(offset).finally(() => {
      this.#reading = undefined
    })
    this.#reading = Promise.allSettled([read])
    return (await read)?.byOffset.get(offset)
  }

  async #read(offset: number): Promise<BatchFlows | undefined> {
    try {
      const [frame] = (await this.#replica.read(offset, 1)).frames
      if (frame === undefined) return undefined
      const records = new FrameRecords(frame)
      const names = flowsIn(records.setBytes).flatMap((name, i) => (name ? [[records.offset(i), name] as const] : []))
      const batch = { first: records.first, end: records.end, byOffset: new Map(names) }
      this.#cached = [batch, ...this.#cached].slice(0, CACHED_BATCHES)
      return batch
    } catch (error) {
      if (error instanceof MillraceError && ['OFFSET_OUT_OF_RANGE', 'RANGE_DAMAGED'].includes(error.code))
        return undefined
      throw error
    }
  }
}
