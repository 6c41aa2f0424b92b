/** The leader's cache of recently used streams. All other streams exist only in the log. */
import type { Stream } from './stream-change.ts'
import { useGraceMs } from './stream-decision.ts'

/** The cache is swept early once this many streams were added since the last sweep. */
const RECENT_MAX = 8_192

export interface KnownStream<Waiting> {
  readonly key: Uint8Array
  /** The stream's state including in-flight changes; undefined if it does not exist. */
  stream: Stream | undefined
  usedAtMs: number
  /** Operations queued while the stream is loaded from the log; undefined afterwards. */
  waiting: Waiting[] | undefined
  /** Number of pending steps and erasures of the stream. While there are any, the log may lag behind its cache. */
  open: number
}

export class KnownStreams<Waiting> {
  #recent = new Map<string, KnownStream<Waiting>>()
  #older = new Map<string, KnownStream<Waiting>>()
  #asked = 0

  get size(): number {
    return this.#recent.size + this.#older.size
  }

  get(name: string): KnownStream<Waiting> | undefined {
    const recent = this.#recent.get(name)
    if (recent !== undefined) return recent
    const older = this.#older.get(name)
    if (older !== undefined) this.add(name, older)
    return older
  }

  add(name: string, known: KnownStream<Waiting>): void {
    this.#older.delete(name)
    if (++this.#asked > RECENT_MAX) this.sweep()
    this.#recent.set(name, known)
  }

  delete(name: string): void {
    this.#recent.delete(name)
    this.#older.delete(name)
  }

  /** Evicts the streams that were not used since the last sweep. */
  sweep(): void {
    for (const [name, known] of this.#older) if (!isAllInLog(known)) this.#recent.set(name, known)
    this.#older = this.#recent
    this.#recent = new Map()
    this.#asked = 0
  }
}

function isAllInLog({ stream, usedAtMs, open }: KnownStream<unknown>): boolean {
  if (open > 0) return false
  if (stream?.state.ttlSeconds === undefined) return true
  // Do not evict a stream from the cache if its last access time, which its TTL depends on, could not be persisted, for
  // example on a full disk.
  return usedAtMs <= stream.updateTimeMs + useGraceMs(stream.state)
}
