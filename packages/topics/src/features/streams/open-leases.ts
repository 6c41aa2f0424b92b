/**
 * The open streams of a partition that have a lease, so that a new leader can expire them without a request. Replicas
 * derive the list from control records; renewals are not replicated.
 */

import { create } from '@bufbuild/protobuf'
import { LeaseRowSchema } from '@millrace/proto'
import type { Frame } from '@millrace/record'
import {
  entryChanges,
  entryOfRow,
  messageCodec,
  type RowCodec,
  RowTable,
  rowOfEntry,
} from '../../checkpoints/row-table.ts'
import type { StateEntry } from '../../checkpoints/state-store.ts'
import { MEMORY_SIZES } from '../../memory/memory-sizes.ts'
import type { StatePart } from '../../partition/feature-state.ts'
import { erasedKeyOf } from '../../partition/frame-marks.ts'
import { controlRecordsIn, streamNameOf } from './control-records.ts'
import { hasOpenLease } from './stream-state.ts'

export interface Lease {
  /** The id of the stream. */
  readonly id: number
  readonly leaseMs: number
}

const KIND = 'L'
const LEASES_LEVEL = 17
const ROW = messageCodec(LeaseRowSchema)
const CODEC: RowCodec<Lease> = {
  encode: ({ id, leaseMs }) => ROW.encode(create(LeaseRowSchema, { id: BigInt(id), leaseMs })),
  decode: (bytes, key) => {
    const { id, leaseMs } = ROW.decode(bytes, key)
    return { id: Number(id), leaseMs }
  },
}

export function isLeaseEntry(key: Uint8Array): boolean {
  return key[0] === KIND.charCodeAt(0)
}

export function leaseBytes(name: string): number {
  return MEMORY_SIZES.lease + 2 * name.length
}

export class OpenLeases implements StatePart {
  /** Estimated memory use. */
  bytes = 0
  readonly #table: RowTable<Lease>

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[]) {
    this.#table = new RowTable(KIND, CODEC, entries.map(rowOfEntry))
    for (const name of this.all.keys()) this.bytes += leaseBytes(name)
  }

  /** The leases, by stream name. */
  get all(): ReadonlyMap<string, Lease> {
    return this.#table.all
  }

  /**
   * Updates the stream leases from an applied frame. Control records suffice: a stream with a lease is created without
   * data, so even its creation record carries the full stream state.
   */
  stored(frame: Frame): void {
    if (frame.header.level < LEASES_LEVEL) return
    const erased = streamNameOf(erasedKeyOf(frame))
    if (erased !== undefined) this.#remove(erased)
    for (const { name, note } of controlRecordsIn(frame)) {
      this.#remove(name)
      if (!hasOpenLease(note.state)) continue
      this.#table.set(name, { id: note.id, leaseMs: note.state.leaseMs })
      this.bytes += leaseBytes(name)
    }
  }

  /** Drops all leases. The leader then closes their streams as abandoned. */
  interrupt(): void {
    for (const name of this.all.keys()) this.#remove(name)
  }

  entries(): readonly StateEntry[] {
    return this.#table.rows().map(entryOfRow)
  }

  takeChanges(): ReturnType<StatePart['takeChanges']> {
    return entryChanges(this.#table.takeChanges())
  }

  #remove(name: string): void {
    if (this.all.has(name)) this.bytes -= leaseBytes(name)
    this.#table.delete(name)
  }
}
