/**
 * An in-memory map from each key of a topic to its newest value, kept up to date by a live read.
 *
 * A failed table must never appear current, so every access then throws the error.
 */
import { MillraceError } from '@millrace/record'
import { type Observable, Subject } from 'rxjs'
import { callSite } from '../../base/caller-error.ts'
import type { Codec } from '../../base/codec.ts'
import { keyText } from '../../base/key-text.ts'
import { isUndecodable, type UndecodableHandler } from '../../observe/undecodable.ts'
import { lookupKey } from '../../producer/append-input.ts'
import type { ReceivedRecord } from '../../reader/received-record.ts'
import { type AppendTime, compareAppends } from '../../reader/time-order.ts'
import type { TopicRead } from '../../reader/topic-read.ts'

/** Options of `topic.table()`. */
export interface TableOptions<T = unknown, K = string> {
  /** With more keys than this, the map of `topic.table()` fails with BUFFER_FULL. Default 100,000. */
  readonly keysMax?: number | undefined
  /** Closes the key-value table. If it has not caught up yet, `topic.table()` rejects with CANCELLED. */
  readonly signal?: AbortSignal | undefined
  /**
   * Receives each record whose key or value cannot be decoded; the record is then skipped. By default the map of
   * `topic.table()` fails.
   */
  readonly undecodable?: UndecodableHandler<T, K> | undefined
}

/** A change that one record made to the key-value map of `topic.table()`. */
export interface TableChange<T, K = string> {
  /** The key that was set or deleted. */
  readonly key: K
  /** The new value, or undefined if the key was deleted. */
  readonly value: Exclude<T, null> | undefined
  /** The previous value, or undefined if the key is new. */
  readonly previous: Exclude<T, null> | undefined
  /** The record that caused the change; a tombstone if the key was deleted. */
  readonly record: ReceivedRecord<T, K>
}

/**
 * A live, read-only map from each key to its newest value. Keys are compared by their encoded bytes, so arrays and
 * objects work as keys.
 */
export interface Table<T, K = string> extends ReadonlyMap<K, Exclude<T, null>>, Disposable {
  /**
   * Emits each change of the key-value table after it is applied; earlier changes are not replayed. Completes when the
   * table or client is closed, and errors if the table fails.
   */
  readonly changes$: Observable<TableChange<T, K>>
  /** Stops updating the key-value table. Its contents stay readable. */
  close(): void
}

export interface TableSource<T, K> {
  readonly topic: string
  /** A live read from the earliest record. */
  readonly read: TopicRead<T, K>
  readonly codecs: { readonly key: Codec<K>; readonly value: Codec<T> }
  readonly keysMax: number
  readonly undecodable: UndecodableHandler<T, K> | undefined
  /** Whether the read was ended on purpose. */
  readonly isStopped: () => boolean
}

/**
 * Minimum number of recent tombstones that a `topic.table()` remembers. If a key spans partitions, an older record may
 * arrive after its tombstone and must not resurrect the key.
 */
const TOMBSTONES_MIN = 10_000

/**
 * Implements `topic.table()`. Resolves once all records that existed at the start are applied.
 * @throws the read's error; BUFFER_FULL
 */
export async function openTable<T, K>(source: TableSource<T, K>): Promise<Table<T, K>> {
  const table = new FollowingMap(source)
  await table.follow()
  return table
}

class FollowingMap<T, K, V = Exclude<T, null>> extends Map<K, V> {
  readonly changes$: Observable<TableChange<T, K>>
  readonly #changes = new Subject<TableChange<T, K>>()
  readonly #source: TableSource<T, K>
  /** By encoded key: the decoded key object used in the map, and the partition and timestamp of its value. */
  readonly #rows = new Map<string, AppendTime & { readonly key: K }>()
  #tombstones = new Map<string, AppendTime>()
  #olderTombstones = new Map<string, AppendTime>()
  #failure: { readonly reason: unknown } | undefined
  #isClosed = false

  constructor(source: TableSource<T, K>) {
    super()
    this.#source = source
    this.changes$ = this.#changes.asObservable()
  }

  /** Starts applying records to the key-value map. Resolves when it has caught up, and keeps applying afterwards. */
  follow(): Promise<void> {
    const { read, isStopped } = this.#source
    const fromCaller = callSite()
    return new Promise((resolve, reject) => {
      // If the read fails before it catches up, `#applyAll` reports the error.
      read.caughtUp.then(resolve, () => {})
      this.#applyAll().catch((error: unknown) => {
        const reason = fromCaller(error)
        reject(reason)
        if (isStopped() || this.#isClosed) return this.close()
        this.#failure = { reason }
        this.#changes.error(reason)
      })
    })
  }

  close(): void {
    this.#isClosed = true
    void this.#source.read.return()
    this.#changes.complete()
  }

  [Symbol.dispose](): void {
    this.close()
  }

  async #applyAll(): Promise<void> {
    const { read, undecodable } = this.#source
    for await (const { records } of read) {
      for (const record of records) {
        if (this.#isClosed) return
        try {
          this.#apply(record)
        } catch (error) {
          if (undecodable === undefined || !isUndecodable(error)) throw error
          undecodable(record, error)
        }
      }
    }
  }

  #apply(record: ReceivedRecord<T, K>): void {
    const { keyBytes, partition, timestamp } = record
    if (keyBytes === null) return
    const { codecs, keysMax, topic } = this.#source
    const text = keyText(keyBytes)
    const row = this.#rows.get(text)
    const last = row ?? this.#tombstones.get(text) ?? this.#olderTombstones.get(text)
    if (last !== undefined && last.partition !== partition && compareAppends(record, last) < 0) return
    const { valueBytes } = record
    const previous = row && super.get(row.key)
    if (valueBytes === null) {
      this.#noteTombstone(text, { partition, timestamp })
      if (row === undefined) return
      this.#rows.delete(text)
      super.delete(row.key)
      this.#changes.next({ key: row.key, value: undefined, previous, record } as TableChange<T, K>)
      return
    }
    const key = row === undefined ? decodeCopy(codecs.key, keyBytes, () => record.key!) : row.key
    const value = decodeCopy(codecs.value, valueBytes, () => record.value) as unknown as V
    if (row === undefined && this.#rows.size >= keysMax) {
      const message = `the table of ${topic} has more keys than keysMax (${keysMax})`
      throw new MillraceError('BUFFER_FULL', message, { retryable: false, details: { keysMax } })
    }
    this.#rows.set(text, { key, partition, timestamp })
    super.set(key, value)
    this.#changes.next({ key, value, previous, record } as TableChange<T, K>)
  }

  #noteTombstone(text: string, time: AppendTime): void {
    if (this.#tombstones.size >= TOMBSTONES_MIN) {
      this.#olderTombstones = this.#tombstones
      this.#tombstones = new Map()
    }
    this.#tombstones.set(text, time)
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure.reason
  }

  #rowOf(key: K): { readonly key: K } | undefined {
    this.#check()
    return key == null ? undefined : this.#rows.get(keyText(lookupKey(this.#source.codecs.key, key)))
  }

  override get(key: K): V | undefined {
    const row = this.#rowOf(key)
    return row && super.get(row.key)
  }

  override has(key: K): boolean {
    return this.#rowOf(key) !== undefined
  }

  override get size(): number {
    this.#check()
    return super.size
  }

  override keys(): MapIterator<K> {
    this.#check()
    return super.keys()
  }

  override values(): MapIterator<V> {
    this.#check()
    return super.values()
  }

  override entries(): MapIterator<[K, V]> {
    this.#check()
    return super.entries()
  }

  override [Symbol.iterator](): MapIterator<[K, V]> {
    return this.entries()
  }

  override forEach(each: (value: V, key: K, map: Map<K, V>) => void, self?: unknown): void {
    this.#check()
    super.forEach(each, self)
  }

  override set(): never {
    throw new MillraceError('INVALID_ARGUMENT', `a table is read-only: append to ${this.#source.topic} instead`)
  }

  override delete(): never {
    return this.set()
  }

  override clear(): never {
    return this.set()
  }
}

/**
 * Decodes a copy of the bytes, because a codec may return a view that would keep the whole batch in memory.
 *
 * @param decodeInRecord repeats a failed decode through the record, whose error names the partition and offset
 */
function decodeCopy<V>(codec: Codec<V>, bytes: Uint8Array, decodeInRecord: () => V): V {
  try {
    return codec.decode(new Uint8Array(bytes))
  } catch {
    return decodeInRecord()
  }
}
