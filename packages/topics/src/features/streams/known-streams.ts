/** The streams that a leader has in memory: those that were asked for lately. All others are only in the log. */
import type { Stream } from './stream-change.ts'
import { useGraceMs } from './stream-decision.ts'

/** Streams that are asked for between two sweeps, at most. */
const RECENT_MAX = 8_192

export interface KnownStream<Waiting> {
  readonly key: Uint8Array
  /** Includes what is in flight. Undefined: there is none. */
  stream: Stream | undefined
  usedAtMs: number
  /** Steps that came while it is read from the log; undefined after that. */
  waiting: Waiting[] | undefined
  /** Steps that are not answered. While there are some, the log may not say everything about the stream. */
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

  /** Forgets those that nobody has asked for since the last sweep. */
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
  // A use could not be written down, as on a full disk.
  return usedAtMs <= stream.updateTimeMs + useGraceMs(stream.state)
}
