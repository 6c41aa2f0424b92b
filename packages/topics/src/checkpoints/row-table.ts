/**
 * A map that tracks its changes for checkpoints. Each key is stored with a one-letter prefix that identifies the map.
 */

import { type DescMessage, fromBinary, type MessageShape, toBinary } from '@bufbuild/protobuf'
import type { StateEntry } from './state-store.ts'

export type Row = readonly [key: string, value: Uint8Array]

export interface RowCodec<V> {
  encode(value: V): Uint8Array
  decode(bytes: Uint8Array, key: string): V
}

export interface RowChanges {
  readonly puts: readonly Row[]
  readonly deletes: readonly string[]
  /** Marks the entries as changed again after a failed checkpoint. */
  retain(): void
}

export function entryOfRow([key, value]: Row): StateEntry {
  return { key: Buffer.from(key), value }
}

export function entryChanges({ puts, deletes, retain }: RowChanges): {
  puts: StateEntry[]
  deletes: Uint8Array[]
  retain(): void
} {
  return { puts: puts.map(entryOfRow), deletes: deletes.map(key => Buffer.from(key)), retain }
}

export function rowOfEntry({ key, value }: StateEntry): Row {
  return [Buffer.from(key).toString(), value]
}

/** The codec for checkpoint values that are protobuf messages. */
export function messageCodec<Desc extends DescMessage>(schema: Desc): RowCodec<MessageShape<Desc>> {
  return { encode: value => toBinary(schema, value), decode: bytes => fromBinary(schema, new Uint8Array(bytes)) }
}

export class RowTable<V> {
  readonly letter: string
  readonly #codec: RowCodec<V>
  readonly #values = new Map<string, V>()
  /** Keys changed since the last checkpoint, mapped to whether that checkpoint may contain them. */
  #changed = new Map<string, boolean>()

  /** @param rows checkpoint entries; only those whose key starts with `letter` are loaded */
  constructor(letter: string, codec: RowCodec<V>, rows: readonly Row[]) {
    this.letter = letter
    this.#codec = codec
    for (const [rowKey, bytes] of rows) {
      if (rowKey[0] !== letter) continue
      // Copy the key: a string slice would keep the longer string alive.
      const key = Buffer.from(rowKey).toString('utf8', 1)
      this.#values.set(key, codec.decode(bytes, key))
    }
  }

  /** The map's iteration order differs between replicas. */
  get all(): ReadonlyMap<string, V> {
    return this.#values
  }

  get(key: string): V | undefined {
    return this.#values.get(key)
  }

  /** Sets a value and marks it for the next checkpoint. Must also be called after mutating a value in place. */
  set(key: string, value: V): void {
    if (!this.#changed.has(key)) this.#changed.set(key, this.#values.has(key))
    this.#values.set(key, value)
  }

  delete(key: string): void {
    if (!this.#values.delete(key)) return
    // Most keys are created and deleted between two checkpoints, and need no stored delete.
    if (this.#changed.get(key) === false) this.#changed.delete(key)
    else this.#changed.set(key, true)
  }

  rows(): readonly Row[] {
    return Array.from(this.#values, ([key, value]) => [this.letter + key, this.#codec.encode(value)])
  }

  takeChanges(): RowChanges {
    const keys = [...this.#changed.keys()]
    this.#changed = new Map()
    const puts: Row[] = []
    const deletes: string[] = []
    for (const key of keys) {
      const value = this.#values.get(key)
      if (value === undefined) deletes.push(this.letter + key)
      else puts.push([this.letter + key, this.#codec.encode(value)])
    }
    const retain = (): void => {
      for (const key of keys) this.#changed.set(key, true)
    }
    return { puts, deletes, retain }
  }
}
