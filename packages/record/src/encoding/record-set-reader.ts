/**
 * Decodes record sets lazily: metadata and keys immediately, the value block when the first value is needed, and a
 * record when it is accessed. Only zstd decompression copies data; all bytes are views of the record set or of the
 * decompressed block.
 */
import type { FrameCodec } from './frame.ts'
import type { FlowName, RecordData, RecordHeader } from './record-data.ts'
import { recordSetFlows } from './record-set-flows.ts'
import { type RecordSetIndex, recordSetIndex } from './record-set-index.ts'
import { recordSetIds } from './record-set-notes.ts'
import { openValueBlock, type ValueBlock } from './value-block.ts'
import { type ByteSink, readText } from './wire.ts'

/** Reads one record set. In all methods, `i` runs from 0 to `count` − 1. */
export class RecordSetReader implements Iterable<RecordData> {
  readonly index: RecordSetIndex
  readonly #bytes: Uint8Array
  #block: ValueBlock | null = null
  #idOf: ((i: number) => Uint8Array | undefined) | undefined
  #flows: readonly (FlowName | undefined)[] | undefined

  /**
   * @param bytes a whole message `RecordSet`, which must not change while the reader or its records are in use
   * @throws CORRUPT_BATCH with the name of the field
   */
  constructor(bytes: Uint8Array) {
    this.index = recordSetIndex(bytes)
    this.#bytes = bytes
  }

  get count(): number {
    return this.index.count
  }

  get codec(): FrameCodec {
    return this.index.codec
  }

  key(i: number): Uint8Array | null {
    return this.index.key(i)
  }

  /** Hash of the key, as written by the producer; 0 if there is no key. */
  keyHash(i: number): number {
    return this.index.keyHashes === null ? 0 : this.index.keyHashes[i]!
  }

  createTime(i: number): number {
    return this.index.createTime(i)
  }

  /** The due time of record `i`, or undefined if it was not scheduled. */
  scheduledFor(i: number): number | undefined {
    return this.index.scheduledFor(i)
  }

  /** The deduplication id that the producer gave record `i`. */
  id(i: number): string | undefined {
    const id = this.encodedId(i)
    return id && readText(id, 'append_ids')
  }

  /** Like {@link id}, but in UTF-8. */
  encodedId(i: number): Uint8Array | undefined {
    // A scheduled record has an id only if a leader gave it one, to forward it to another partition.
    if (!this.index.hasNotes || this.scheduledFor(i) !== undefined) return undefined
    this.#idOf ??= recordSetIds(this.#bytes)
    return this.#idOf(i)
  }

  /** The flow that record `i` belongs to as a job. */
  partOf(i: number): FlowName | undefined {
    if (!this.index.hasFlows) return undefined
    this.#flows ??= recordSetFlows(this.#bytes)
    return this.#flows?.[i]
  }

  /** Whether the record set may contain control records of streams. */
  get mayHaveControl(): boolean {
    return this.index.hasStreams
  }

  /** Whether record `i` is a stream's lifecycle event rather than data. */
  isControl(i: number): boolean {
    return this.index.isControl(i)
  }

  /** The value of record `i`, or null for a tombstone. The first call decodes the value block. */
  value(i: number): Uint8Array | null {
    return this.index.isTombstone(i) ? null : this.#open().value(i)
  }

  headers(i: number): readonly RecordHeader[] {
    return this.#open().headers(i)
  }

  /** See {@link ValueBlock.copyHeaders}. */
  copyHeaders(i: number, target: ByteSink): number {
    return this.#open().copyHeaders(i, target)
  }

  contentType(i: number): string {
    return this.#open().contentType(i)
  }

  /**
   * Decodes record `i` with all its fields.
   *
   * @throws RangeError if the record set has no record `i`; CORRUPT_BATCH if the value block is not valid
   */
  record(i: number): RecordData {
    const record = this.recordWithoutId(i)
    const id = this.id(i)
    return id === undefined ? record : { ...record, id }
  }

  /** Like {@link record}, but does not decode `id`. */
  recordWithoutId(i: number): RecordData {
    const content = this.content(i)
    const partOf = this.partOf(i)
    return partOf === undefined ? content : { ...content, partOf }
  }

  /** Like {@link record}, but decodes neither `id` nor `partOf`. */
  content(i: number): RecordData {
    if (!(i >= 0 && i < this.count)) throw new RangeError(`record ${i} of a set of ${this.count}`)
    const scheduledFor = this.scheduledFor(i)
    return {
      key: this.key(i),
      value: this.value(i),
      headers: this.headers(i),
      contentType: this.contentType(i),
      createTime: this.createTime(i),
      ...(scheduledFor !== undefined && { scheduledFor }),
      ...(this.index.isControl(i) && { isControl: true }),
    }
  }

  *[Symbol.iterator](): Generator<RecordData> {
    for (let i = 0; i < this.count; i++) yield this.record(i)
  }

  #open(): ValueBlock {
    this.#block ??= openValueBlock(this.index)
    return this.#block
  }
}
