/** Queues acknowledgements with results for one node, and splits them into messages of limited size. */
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

/** Maximum bytes of results per message. Nodes accept 50% more, which leaves space for the other fields. */
const MESSAGE_BYTES_MAX = LIMITS.resultBytesMax
/** Maximum settlements per message, so that a node can process the message in one turn. */
const SETTLEMENTS_MAX = 1_024
/** Upper bound on a record set's overhead in a message, excluding its bytes and topic name. */
const SET_OVERHEAD_BYTES = 64

export class UnsentResults {
  readonly #queue = new Fifo<Unsent>()

  get isEmpty(): boolean {
    return this.#queue.first === undefined
  }

  add(partition: number, record: HeldRecord, sets: readonly AddressedSet[]): void {
    this.#queue.push({ partition, record, sets })
  }

  /** Dequeues the oldest acknowledgements that fit in one message, skipping revoked records. */
  take(): readonly SettledRecords[] {
    const taken: SettledRecords[] = []
    let bytes = 0
    for (let next = this.#queue.first; next !== undefined; next = this.#queue.first) {
      const { partition, record, sets } = next
      if (record.state !== 'over') {
        for (const set of sets) bytes += bytesOf(set)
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

function bytesOf({ topic, recordSet, lastRecord }: AddressedSet): number {
  const bytes = topic.length + recordSet.length + SET_OVERHEAD_BYTES
  if (lastRecord === undefined) return bytes
  const names = lastRecord.after.reduce((sum, { topic, group }) => sum + topic.length + group.length, 0)
  return bytes + LIMITS.recordIdBytesMax + names + lastRecord.after.length * SET_OVERHEAD_BYTES
}
