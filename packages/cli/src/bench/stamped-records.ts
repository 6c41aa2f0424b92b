/**
 * Self-identifying records, and a check that each is read back once, intact and in order. A value holds the run's id, a
 * sequence number, filler, and the inverted sequence number:
 *
 *     0      4          8                n - 4       n
 *     | run  | sequence | filler of run  | ~sequence |
 */
import { randomBytes } from 'node:crypto'

const HEAD_BYTES = 8
const TAIL_BYTES = 4
const SHORT_BYTES = 256
/** Minimum size of a benchmark record: its head and tail, without filler bytes. */
export const RECORD_BYTES_MIN: number = HEAD_BYTES + TAIL_BYTES

/** Generates and recognises the record values of one benchmark run. */
export class StampedRecords {
  readonly recordBytes: number
  readonly #template: Buffer

  /**
   * @param template run id and filler, `recordBytes` long. Pass the same bytes to recognise an earlier run's records
   */
  constructor(recordBytes: number, template: Buffer = randomBytes(recordBytes)) {
    if (recordBytes < RECORD_BYTES_MIN)
      throw new RangeError(`a record of ${recordBytes} bytes is too small for its stamp`)
    this.recordBytes = recordBytes
    this.#template = template
  }

  /** Allocates a benchmark record's value, stamped with its sequence number. */
  make(sequence: number): Buffer {
    const value = Buffer.allocUnsafe(this.recordBytes)
    this.#template.copy(value)
    value.writeUInt32LE(sequence, 4)
    value.writeUInt32LE(~sequence >>> 0, this.recordBytes - TAIL_BYTES)
    return value
  }

  /** Returns a value's sequence number, or undefined if the value is corrupt or from another benchmark run. */
  sequenceOf(value: Uint8Array): number | undefined {
    if (value.length !== this.recordBytes) return undefined
    const sequence = readU32(value, 4)
    if (readU32(value, value.length - TAIL_BYTES) !== ~sequence >>> 0) return undefined
    if (readU32(value, 0) !== this.#template.readUInt32LE(0)) return undefined
    return this.#hasFiller(value) ? sequence : undefined
  }

  /** Compares short values in a loop, which is faster than calling the native `Buffer.compare`. */
  #hasFiller(value: Uint8Array): boolean {
    const template = this.#template
    const end = value.length - TAIL_BYTES
    if (end > SHORT_BYTES) return template.compare(value, HEAD_BYTES, end, HEAD_BYTES, end) === 0
    for (let at = HEAD_BYTES; at < end; at++) if (value[at] !== template[at]) return false
    return true
  }
}

function readU32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
}

/** Counts of the records that failed verification. */
export interface Faults {
  /** Records that were acknowledged but not read back. */
  readonly lost: number
  /** Records that were read more than once. */
  readonly duplicated: number
  /** Records that followed a higher sequence number in the same partition. */
  readonly reordered: number
  /** Records that are corrupt or were not appended by this run. */
  readonly foreign: number
}

export class SequenceCheck {
  readonly #records: StampedRecords
  readonly #count: number
  readonly #acknowledged: (sequence: number) => boolean
  /** One bit per sequence number, set when that record is read. */
  readonly #seen: Uint8Array
  readonly #newest = new Map<number, number>()
  #distinct = 0
  #duplicated = 0
  #reordered = 0
  #foreign = 0

  /**
   * @param count exclusive upper bound of the benchmark's record sequence numbers
   * @param acknowledged whether a record must be present; by default all must
   */
  constructor(records: StampedRecords, count: number, acknowledged: (sequence: number) => boolean = () => true) {
    this.#records = records
    this.#count = count
    this.#acknowledged = acknowledged
    this.#seen = new Uint8Array(Math.ceil(count / 8))
  }

  /** Number of benchmark records read back so far. */
  get total(): number {
    return this.#distinct + this.#duplicated + this.#foreign
  }

  see(partition: number, value: Uint8Array): void {
    const sequence = this.#records.sequenceOf(value)
    if (sequence === undefined || sequence >= this.#count) {
      this.#foreign++
      return
    }
    const bit = 1 << (sequence & 7)
    if ((this.#seen[sequence >>> 3]! & bit) !== 0) {
      this.#duplicated++
      return
    }
    this.#seen[sequence >>> 3]! |= bit
    this.#distinct++
    if (sequence < (this.#newest.get(partition) ?? 0)) this.#reordered++
    else this.#newest.set(partition, sequence)
  }

  faults(): Faults {
    let lost = 0
    for (let sequence = 0; sequence < this.#count; sequence++) {
      const seen = (this.#seen[sequence >>> 3]! & (1 << (sequence & 7))) !== 0
      if (!seen && this.#acknowledged(sequence)) lost++
    }
    return { lost, duplicated: this.#duplicated, reordered: this.#reordered, foreign: this.#foreign }
  }
}

export const NO_FAULTS: Faults = { lost: 0, duplicated: 0, reordered: 0, foreign: 0 }

/** Summarises the verification of a benchmark's records: `ok`, or faults such as `2 lost, 1 duplicated`. */
export function describeFaults(faults: Faults): string {
  const found = Object.entries(faults).filter(([, count]) => count > 0)
  return found.length === 0 ? 'ok' : found.map(([what, count]) => `${count} ${what}`).join(', ')
}
