/**
 * The record sets that reads by key have used last, on the whole node. A batch may have one record for each of thousands of live
 * readers, and is read and decompressed once for all of them.
 */
import { type Frame, FrameRecords, nextOffsetAfter } from '@millrace/record'

const SETS_MAX = 64
const BYTES_MAX = 32 * 1_048_576

export interface OpenedSet {
  readonly records: FrameRecords
  /** Memory used by the record set once its values are decompressed. */
  readonly bytes: number
}

export class OpenedSets {
  /** The cached record sets, least recently used first. */
  #sets: (OpenedSet & { readonly group: number })[] = []

  /** The cached record set that contains `offset`, if any. */
  find(group: number, offset: number): OpenedSet | undefined {
    const at = this.#sets.findLastIndex(
      set => set.group === group && set.records.first <= offset && offset < set.records.end,
    )
    if (at < 0) return undefined
    if (at < this.#sets.length - 1) this.#sets.push(...this.#sets.splice(at, 1))
    return this.#sets.at(-1)
  }

  /**
   * @param frame a committed frame with records
   * @throws MillraceError CORRUPT_BATCH
   */
  open(frame: Frame): OpenedSet {
    const { group, baseOffset } = frame.header
    const known = this.find(group, baseOffset)
    // A cached record set must also have the same end offset, because each fold repacks records into different frames.
    if (known?.records.end === nextOffsetAfter(frame.header)) return known
    const records = new FrameRecords(frame)
    const set = {
      group,
      records,
      bytes: frame.bytes.length + (records.count === 0 ? 0 : records.set.index.blockLength),
    }
    this.#sets.push(set)
    let bytes = this.#sets.reduce((sum, each) => sum + each.bytes, 0)
    while (this.#sets.length > SETS_MAX || bytes > BYTES_MAX) bytes -= this.#sets.shift()!.bytes
    return set
  }

  forget(group: number): void {
    this.#sets = this.#sets.filter(set => set.group !== group)
  }
}
