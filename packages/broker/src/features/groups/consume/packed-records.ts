/**
 * Packs the scattered records of a hand-out into one sparse frame, the form in which compaction keeps them. A member
 * decodes it as lazily as any frame, whereas it builds a message for each `ReadRecord`.
 */
import {
  type Frame,
  type FrameRecords,
  RecordSetBuilder,
  type RecordSetReader,
  sealSparseFrame,
} from '@millrace/record'

/** Copying a longer value costs more than its own message. */
const VALUE_BYTES_MAX = 4_096
/** The header of a frame counts its offsets in 32 bits. */
const SPAN_MAX = 0xffff_ffff

export class PackedRecords {
  readonly #offsets: number[] = []
  readonly #timestamps: number[] = []
  #builder: RecordSetBuilder | undefined

  /** An upper bound on the size of the packed records. */
  get byteLength(): number {
    return this.#builder?.byteLength ?? 0
  }

  /**
   * Adds record `i`, whose offset must be above those added before.
   * @returns false if the record has to be sent in a message of its own
   */
  add(stored: FrameRecords, i: number): boolean {
    const offset = stored.offset(i)
    if (offset - (this.#offsets[0] ?? offset) >= SPAN_MAX || !this.#copy(stored.set, i)) return false
    this.#offsets.push(offset)
    this.#timestamps.push(stored.timestamp(i))
    return true
  }

  /** Returns the frame, or undefined if no record was added. Call it only once. */
  seal(): Frame | undefined {
    const [offsets, timestamps] = [this.#offsets, this.#timestamps]
    if (offsets.length === 0) return undefined
    const range = { first: offsets[0]!, end: offsets.at(-1)! + 1, timestamp: timestamps[0]! }
    return sealSparseFrame({ group: 0, ...range, offsets, timestamps, set: this.#builder!.build() })
  }

  #copy(from: RecordSetReader, i: number): boolean {
    if (from.isControl(i) || (from.value(i)?.length ?? 0) > VALUE_BYTES_MAX) return false
    this.#builder ??= new RecordSetBuilder({ anyTimes: true })
    return this.#builder.copy(from, i)
  }
}
