/** Which key each record of a large topic has, and so what each look-up must find. */

/** Records of a key whose history is read. */
export const HISTORY_RECORDS = 20

/**
 * Keys are numbers from 0. The first hundredth has exactly 20 records each, and the others share the rest evenly. The order
 * of all records is random, so keys with neighbouring numbers have nothing in common.
 */
export class KeyPlan {
  /** The key of each offset. */
  readonly keyAt: Uint32Array
  /** The newest offset of each key. */
  readonly newest: Uint32Array
  readonly historyKeys: number

  constructor(records: number, keys: number) {
    const historyKeys = keys / 100
    const historyRecords = historyKeys * HISTORY_RECORDS
    const keyAt = new Uint32Array(records)
    for (let at = 0; at < records; at++) {
      const key = at < historyRecords ? at % historyKeys : historyKeys + (at % (keys - historyKeys))
      // The shuffle of Fisher and Yates, while the array is filled.
      const other = Math.floor(Math.random() * (at + 1))
      keyAt[at] = keyAt[other]!
      keyAt[other] = key
    }
    this.keyAt = keyAt
    this.historyKeys = historyKeys
    this.newest = new Uint32Array(keys)
    for (let offset = 0; offset < records; offset++) this.newest[keyAt[offset]!] = offset
  }
}
