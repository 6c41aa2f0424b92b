/** Acknowledgements with results that wait for a message to their node. One message cannot take any number of them. */
import { create } from '@bufbuild/protobuf'
import { encodeOffsets, SettledAs, type SettledRecords, SettledRecordsSchema } from '@millrace/proto'
import { Fifo, LIMITS } from '@millrace/record'
import type { AddressedSet } from '../../results/record-placement.ts'
import type { HeldRecord } from './held-record.ts'

interface Unsent {
  readonly partition: number
  readonly record: HeldRecord
  readonly sets: readonly AddressedSet[]
}

/** A node takes half as much again, which leaves room for everything else in a message. */
const MESSAGE_BYTES_MAX = LIMITS.resultBytesMax
/** A node takes a message with so many in one turn. */
const SETTLEMENTS_MAX = 1_024
/** What a record set takes of a message beside its bytes and the name of its topic, at most. */
const SET_OVERHEAD_BYTES = 64

export class UnsentResults {
  readonly #queue = new Fifo<Unsent>()

  get isEmpty(): boolean {
    return this.#queue.first === undefined
  }

  add(partition: number, record: HeldRecord, sets: readonly AddressedSet[]): void {
    this.#queue.push({ partition, record, sets })
  }

  /** The oldest ones, for one message. Those whose records were taken away meanwhile are left out. */
  take(): readonly SettledRecords[] {
    const taken: SettledRecords[] = []
    let bytes = 0
    for (let next = this.#queue.first; next !== undefined; next = this.#queue.first) {
      const { partition, record, sets } = next
      if (record.state !== 'over') {
        for (const { topic, recordSet } of sets) bytes += topic.length + recordSet.length + SET_OVERHEAD_BYTES
        if (taken.length === SETTLEMENTS_MAX || (taken.length > 0 && bytes > MESSAGE_BYTES_MAX)) break
        taken.push(
          create(SettledRecordsSchema, {
            partition,
            fence: BigInt(record.fence),
            offsets: encodeOffsets([record.offset]),
            outcome: SettledAs.DONE_WITH_RESULTS,
            results: [...sets],
          }),
        )
      }
      this.#queue.shift()
    }
    return taken
  }
}
