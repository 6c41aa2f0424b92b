/**
 * The end of one Raft group's log as the turn loop sees it, including entries that this turn has encoded but not yet
 * written.
 *
 * Holds everything that the next frame must continue: (term, chain) of every entry from a floor index on, and the last
 * timestamp and next offset. The floor never passes the commit index, and committed entries are never replaced, so
 * received frames can always be verified without reading the log.
 */
import type { LogPosition } from '@millrace/log-store'
import type { AppendRequest, Configuration, Entry, LogIndex, Term } from '@millrace/raft-core'
import { chainOf, crc32, type Frame, type FrameBody, framePayload, nextOffsetAfter } from '@millrace/record'
import { countCopy } from '../base/payload-copies.ts'
import { type EntryPayload, isSealed, sealEntry } from '../group/entry-frame.ts'
import type { GroupConfiguration } from '../group/group-handle.ts'

/** Placeholder for the term and chain of an unreadable entry. */
const UNKNOWN = Number.NaN

/** Terms and chains of committed entries are dropped in batches, to amortize the cost. */
const DROP_BATCH = 1_024

/** Tolerated clock skew: an earlier leader's timestamp may be this far in the future and still count as correct. */
const AHEAD_MS = 5_000

/** The timestamp and feature level for the headers of new entries. */
export interface EntryTime {
  /** Wall clock time in milliseconds. */
  readonly nowMs: number
  readonly mayGoBack: boolean
  /** Feature level of the cluster. */
  readonly level?: number
}

export class LogTail {
  readonly group: number
  /** Index of the oldest log entry whose term and chain are kept in memory. */
  #floor: LogIndex
  readonly #terms: Term[]
  readonly #chains: number[]
  #timestamp: number
  #nextOffset: number

  /** @param floor a committed position or the log's base. Add the later frames with {@link append} */
  constructor(group: number, floor: LogPosition) {
    this.group = group
    this.#floor = floor.index
    this.#terms = [floor.term]
    this.#chains = [floor.chain]
    this.#timestamp = floor.timestamp
    this.#nextOffset = floor.nextOffset
  }

  get lastIndex(): LogIndex {
    return this.#floor + this.#chains.length - 1
  }

  get lastTerm(): Term {
    return this.#terms[this.#terms.length - 1]!
  }

  get nextOffset(): number {
    return this.#nextOffset
  }

  /**
   * Encodes a leader's entry as the log's next frame. Its timestamp is at least the previous entry's, unless that one
   * is in the future and all replicas accept decreasing timestamps.
   */
  seal(
    entry: Entry<EntryPayload>,
    time: EntryTime,
    describe: (configuration: Configuration) => GroupConfiguration,
  ): Frame {
    if (entry.index !== this.lastIndex + 1) {
      throw new Error(`group ${this.group}: entry ${entry.index} sealed after ${this.lastIndex}`)
    }
    const at = {
      group: this.group,
      index: entry.index,
      term: entry.term,
      baseOffset: this.#nextOffset,
      timestamp: this.#timestampAt(time),
      level: time.level ?? 0,
      previousChain: this.#chains[this.#chains.length - 1]!,
    }
    const body = entry.payload as FrameBody | null
    const frame = sealEntry(entry, at, describe)
    if (body?.payload.buffer !== frame.bytes.buffer) countCopy('sealed', frame.header.payloadLength)
    this.append(frame)
    return frame
  }

  #timestampAt({ nowMs, mayGoBack }: EntryTime): number {
    const isAhead = this.#timestamp > nowMs + AHEAD_MS
    return Math.floor(mayGoBack && isAhead ? nowMs : Math.max(this.#timestamp, nowMs))
  }

  /** Adds a frame, replacing all entries from its index on. */
  append(frame: Frame): void {
    const { header } = frame
    const at = header.index - this.#floor
    if (at < 1 || at > this.#chains.length) {
      throw new Error(`group ${this.group}: frame ${header.index} outside ${this.#floor + 1}–${this.lastIndex + 1}`)
    }
    this.#terms.length = at
    this.#chains.length = at
    this.#terms.push(header.term)
    this.#chains.push(header.chain)
    this.#timestamp = header.timestamp
    this.#nextOffset = nextOffsetAfter(header)
  }

  /** Skips unreadable entries up to `at`, the next known log position. */
  skip(at: LogPosition): void {
    while (this.lastIndex < at.index - 1) {
      this.#terms.push(UNKNOWN)
      this.#chains.push(UNKNOWN)
    }
    this.#terms.push(at.term)
    this.#chains.push(at.chain)
    this.#timestamp = at.timestamp
    this.#nextOffset = at.nextOffset
  }

  /** Fills in the terms and chains of repaired entries. */
  fill(frames: readonly Frame[]): void {
    for (const { header } of frames) {
      const at = header.index - this.#floor
      if (at < 0 || !Number.isNaN(this.#chains[at])) continue
      this.#terms[at] = header.term
      this.#chains[at] = header.chain
    }
  }

  /** Restarts the log tail at an installed snapshot's position. */
  restart(at: LogPosition): void {
    this.#floor = at.index
    this.#terms.splice(0, this.#terms.length, at.term)
    this.#chains.splice(0, this.#chains.length, at.chain)
    this.#timestamp = at.timestamp
    this.#nextOffset = at.nextOffset
  }

  /** Drops the terms and chains below `commit`, since committed entries are never replaced. */
  committed(commit: LogIndex): void {
    const drop = Math.min(commit, this.lastIndex) - this.#floor
    // The oldest retained entry must have a known chain, so that later frames can be verified against it.
    if (drop < DROP_BATCH || Number.isNaN(this.#chains[drop])) return
    this.#terms.splice(0, drop)
    this.#chains.splice(0, drop)
    this.#floor += drop
  }

  /** The chain of an entry. Undefined if it is not in the log, not in memory, or unreadable. */
  chainAt(index: LogIndex): number | undefined {
    const chain = this.#chains[index - this.#floor]
    return Number.isNaN(chain) ? undefined : chain
  }

  /**
   * Verifies that an append's frames are intact and continue each other.
   *
   * @returns a description of the fault, or undefined
   */
  check(previousIndex: LogIndex, entries: readonly Entry<EntryPayload>[]): string | undefined {
    let before: Frame | undefined
    for (let i = 0; i < entries.length; i++) {
      const fault = this.#checkEntry(previousIndex + 1 + i, entries[i]!, before)
      if (fault !== undefined) return `entry ${previousIndex + 1 + i}: ${fault}`
      before = entries[i]!.payload as Frame
    }
    return undefined
  }

  #checkEntry(index: LogIndex, entry: Entry<EntryPayload>, before: Frame | undefined): string | undefined {
    const frame = entry.payload
    if (!isSealed(frame)) return 'without a frame'
    const { header } = frame
    if (header.group !== this.group) return `belongs to group ${header.group}`
    if (header.index !== index || entry.index !== index || header.term !== entry.term) {
      return `frame says index ${header.index}, term ${header.term}`
    }
    if (crc32(framePayload(frame)) !== header.payloadCrc) return 'payload checksum does not match'
    if (before === undefined) return undefined
    if (chainOf(frame.bytes, before.header.chain) !== header.chain) return 'chain does not join the frame before'
    if (header.term < before.header.term) return 'term below that of the frame before'
    if (header.baseOffset !== nextOffsetAfter(before.header)) return 'offset does not follow the frame before'
    return undefined
  }

  /**
   * Compares a checked append of the current leader with this log. Raft guarantees that entries of equal index and term
   * are equal, and that every leader has all committed entries.
   *
   * @returns the index of an entry that breaks this, or undefined
   */
  forkIn(
    { prevIndex, prevTerm, entries }: Pick<AppendRequest<EntryPayload>, 'prevIndex' | 'prevTerm' | 'entries'>,
    commit: LogIndex,
  ): LogIndex | undefined {
    const chainBefore = this.chainAt(prevIndex)
    const first = entries[0]?.payload as Frame | undefined
    if (chainBefore !== undefined) {
      if (this.#terms[prevIndex - this.#floor] !== prevTerm) return prevIndex <= commit ? prevIndex : undefined
      if (first !== undefined && chainOf(first.bytes, chainBefore) !== first.header.chain) return prevIndex
    }
    for (const { index, term, payload } of entries) {
      if (index > this.lastIndex) break
      const chain = this.chainAt(index)
      if (chain === undefined || chain === (payload as Frame).header.chain) continue
      return index <= commit || this.#terms[index - this.#floor] === term ? index : undefined
    }
    return undefined
  }
}
