/**
 * The computation of one pass of a fold, without I/O. The caller first gives it the new part of the log to `scan`. Then it gives it
 * the old files and the same part of the log to `rewrite`, in the order of their offsets.
 *
 * Invariant: a tombstone is removed only if the output has no older record of its key.
 */

import {
  checkRecordBytes,
  checkRecordParts,
  decodeFrame,
  type Frame,
  FrameCodec,
  FrameRecords,
  isSparse,
  kafkaCompressionOf,
  MillraceError,
  type RecordSetIndex,
  recordSetFlows,
} from '@millrace/record'
import { InvariantError } from '../../../base/invariant-error.ts'
import type { HashSeed } from '../../keys/key-hash.ts'
import type { BuiltFile } from '../files/file-builder.ts'
import { readableIndex } from '../files/readable-index.ts'
import { FoldOutput, type KeptRecord } from './fold-output.ts'
import { KeyMap } from './key-map.ts'

export interface FoldPlan {
  readonly group: number
  readonly seed: HashSeed
  /** Retention has removed the records below this offset. */
  readonly start: number
  /** The old files end, and the new part of the log begins, at this offset. */
  readonly logFrom: number
  readonly tombstonesBelow: number
}

/** One call runs at a time. `frames` are whole frames in sequence, and belong to the engine afterwards. */
export interface FoldEngine {
  /** @returns false if the memory for keys is full, so that the pass has to end after these frames */
  scan(frames: Uint8Array): Promise<boolean>
  rewrite(frames: Uint8Array): Promise<readonly BuiltFile[]>
  finish(end: number): Promise<readonly BuiltFile[]>
  close(): Promise<void>
}

const KAFKA_COMPRESSION_MAX = 4

export class LocalFoldEngine implements FoldEngine {
  readonly #plan: FoldPlan
  readonly #newest: KeyMap
  readonly #output: FoldOutput
  /** The keys in frames that are kept whole. Their tombstones stay, and all tombstones do once this map is full. */
  readonly #pinned: KeyMap
  #lastTimestamp = 0

  constructor(plan: FoldPlan) {
    this.#plan = plan
    this.#newest = new KeyMap(plan.seed)
    this.#pinned = new KeyMap(plan.seed)
    this.#output = new FoldOutput(plan.group, plan.seed, plan.start)
  }

  async scan(frames: Uint8Array): Promise<boolean> {
    for (const frame of framesIn(frames)) {
      const records = new FrameRecords(frame)
      const index = readableIndex(records)
      if (index?.hasStreams === false)
        index.eachKey((i, from, to) => this.#newest.set(index.keys, from, to, records.offset(i)))
    }
    return !this.#newest.isFull
  }

  async rewrite(frames: Uint8Array): Promise<readonly BuiltFile[]> {
    for (const frame of framesIn(frames)) this.#rewriteFrame(frame)
    return await this.#output.takeFiles()
  }

  async finish(end: number): Promise<readonly BuiltFile[]> {
    this.#output.finish(end, this.#lastTimestamp)
    return await this.#output.takeFiles()
  }

  async close(): Promise<void> {}

  #rewriteFrame(frame: Frame): void {
    const records = new FrameRecords(frame)
    this.#lastTimestamp = frame.header.timestamp
    if (records.count === 0) return
    const index = readableIndex(records)
    // Such a frame may hold records whose successors this pass has not scanned, so it must go on pinning their tombstones.
    const wasKeptWhole = !isSparse(frame) && records.end <= this.#plan.logFrom
    const kept = index?.hasStreams === false && !wasKeptWhole ? this.#survivors(records, index) : undefined
    if (kept === undefined) {
      if (!this.#pinned.isFull)
        index?.eachKey((i, from, to) => this.#pinned.set(index.keys, from, to, records.offset(i)))
      this.#output.addWhole(frame)
    } else for (const record of kept) this.#output.add(record)
  }

  /** @returns undefined if a surviving record cannot be decoded, or encoded again */
  #survivors(records: FrameRecords, index: RecordSetIndex): readonly KeptRecord[] | undefined {
    const { start, tombstonesBelow } = this.#plan
    const isObsolete = new Uint8Array(records.count)
    index.eachKey((i, from, to) => {
      const offset = records.offset(i)
      const isExpired = offset < tombstonesBelow && this.#expires(index, i)
      if (isExpired || this.#newest.get(index.keys, from, to) > offset) isObsolete[i] = 1
    })
    try {
      const flows = index.hasFlows ? recordSetFlows(records.setBytes) : undefined
      const noted = kafkaCompressionOf(records.setBytes)
      const kept: KeptRecord[] = []
      for (let i = records.indexFrom(start); i < records.count; i++) {
        if (isObsolete[i] === 1) continue
        const record = records.set.record(i)
        const data = flows?.[i] === undefined ? record : { ...record, partOf: flows[i] }
        checkRecordBytes(checkRecordParts(data) + (data.key?.length ?? 0) + (data.value?.length ?? 0))
        kept.push({
          offset: records.offset(i),
          timestamp: records.timestamp(i),
          data,
          expires: this.#expires(index, i),
          wasCompressed: index.codec !== FrameCodec.none,
          kafkaCompression: noted <= KAFKA_COMPRESSION_MAX ? noted : 0,
        })
      }
      return kept
    } catch (error) {
      // Producers encode their own sets. A fold has encoded those of the old files, which must therefore be readable.
      if (error instanceof MillraceError && records.end > this.#plan.logFrom) return undefined
      throw error
    }
  }

  #expires(index: RecordSetIndex, i: number): boolean {
    const key = index.isTombstone(i) ? index.key(i) : null
    return key !== null && !this.#pinned.isFull && this.#pinned.get(key, 0, key.length) < 0
  }
}

function* framesIn(bytes: Uint8Array): Generator<Frame> {
  for (let at = 0; at < bytes.length; ) {
    const frame = decodeFrame(bytes, at)
    if (typeof frame === 'string') throw new InvariantError(`a fold was given an invalid frame: ${frame}`)
    at += frame.bytes.length
    yield frame
  }
}
