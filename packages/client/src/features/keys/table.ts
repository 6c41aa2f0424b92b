/**
 * A map that follows a topic: for each key the value of its newest record. It holds all of them in memory, up to a bound.
 *
 * It must never look current when it has stopped following because of an error: then every look at it throws that error.
 */
import { MillraceError } from '@millrace/record'
import { type Observable, Subject } from 'rxjs'
import { callSite } from '../../base/caller-error.ts'
import type { Codec } from '../../base/codec.ts'
import { keyText } from '../../base/key-text.ts'
import { isUndecodable, type UndecodableHandler } from '../../observe/undecodable.ts'
import { askedKey } from '../../producer/append-input.ts'
import type { ReceivedRecord } from '../../reader/received-record.ts'
import { type AppendTime, compareAppends } from '../../reader/time-order.ts'
import type { TopicRead } from '../../reader/topic-read.ts'

export interface TableOptions<T = unknown, K = string> {
  /** With more keys than this, the table fails with BUFFER_FULL. Default 100,000. */
  readonly keysMax?: number | undefined
  /** Closes the table; before it has caught up, with CANCELLED. */
  readonly signal?: AbortSignal | undefined
  /** Gets each record whose key or value cannot be decoded, which is then passed over. Default: the table fails. */
  readonly undecodable?: UndecodableHandler<T, K> | undefined
}

/** What a record has done to a table. */
export interface TableChange<T, K = string> {
  readonly key: K
  /** Undefined: the key was deleted. */
  readonly value: Exclude<T, null> | undefined
  /** Undefined: the key is new. */
  readonly previous: Exclude<T, null> | undefined
  readonly record: ReceivedRecord<T, K>
}

/** Keys are compared by their bytes, so arrays and objects work as keys, too. */
export interface Table<T, K = string> extends ReadonlyMap<K, Exclude<T, null>>, Disposable {
  /**
   * The changes from the moment of subscribing on, each when the table has it. Completes when the table or the client is
   * closed. Fails when the table does.
   */
  readonly changes$: Observable<TableChange<T, K>>
  /** Stops following. The table keeps what it has. */
  close(): void
}

export interface TableSource<T, K> {
  readonly topic: string
  /** Live, from the earliest record on. */
  readonly read: TopicRead<T, K>
  readonly codecs: { readonly key: Codec<K>; readonly value: Codec<T> }
  readonly keysMax: number
  readonly undecodable: UndecodableHandler<T, K> | undefined
  /** Whether the read was ended on purpose. */
  readonly isStopped: () => boolean
}

/**
 * The table remembers at least so many of its last tombstones. Where a key lies in several partitions, an older record of it may
 * arrive after its tombstone, and must not bring it back.
 */
const TOMBSTONES_MIN = 10_000

/** Resolves when the table has every record that was there at the start. @throws what ends the read before; BUFFER_FULL */
export async function openTable<T, K>(source: TableSource<T, K>): Promise<Table<T, K>> {
  const table = new FollowingMap(source)
  await table.follow()
  return table
}

class FollowingMap<T, K, V = Exclude<T, null>> extends Map<K, V> {
  readonly changes$: Observable<TableChange<T, K>>
  readonly #changes = new Subject<TableChange<T, K>>()
  readonly #source: TableSource<T, K>
  /** By the text of each key: the object under which the map has it, and where its value comes from. */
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

  /** Resolves when it has caught up, and goes on. */
  follow(): Promise<void> {
    const { read, isStopped } = this.#source
    const fromCaller = callSite()
    return new Promise((resolve, reject) => {
      // Where the read ends before, the loop says why.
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
    return key == null ? undefined : this.#rows.get(keyText(askedKey(this.#source.codecs.key, key)))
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
 * Decodes a copy, since what a codec makes may be a view, which would keep the whole batch in memory.
 *
 * @param ofRecord decodes the same in the record, whose error says where it lies
 */
function decodeCopy<V>(codec: Codec<V>, bytes: Uint8Array, ofRecord: () => V): V {
  try {
    return codec.decode(new Uint8Array(bytes))
  } catch {
    return ofRecord()
  }
}
