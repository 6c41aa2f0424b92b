/** A greedy match finder for LZ4 and Snappy compression. */

/**
 * The compression block size. LZ4 and Snappy can express every distance within it, and searching it takes under a
 * millisecond.
 */
export const BLOCK_BYTES = 65_536
export const MATCH_BYTES_MIN = 4
/** LZ4 demands that no match begins within the last 12 bytes of a block, and that none covers the last 5. */
const START_MARGIN = 12
const END_MARGIN = 5
const HASH_BITS = 13
/** After each 32 positions without a match the search takes longer steps, so random bytes cost little. */
const MISSES_SHIFT = 5

/**
 * Hash table of the last position of each four-byte sequence. Stale entries are harmless, since matches are verified.
 */
const lastSeen = new Uint16Array(1 << HASH_BITS)

/** Receives the literals in [`from`, `at`), followed by a match of `length` bytes at `distance` back. */
type OnMatch = (from: number, at: number, distance: number, length: number) => void

/**
 * @param block at most {@link BLOCK_BYTES} bytes
 * @returns the position of the literals after the last match
 */
export function findMatches(block: Uint8Array, onMatch: OnMatch): number {
  const view = new DataView(block.buffer, block.byteOffset, block.length)
  const lastStart = block.length - START_MARGIN
  const lastEnd = block.length - END_MARGIN
  let from = 0
  for (let at = 0; at < lastStart; ) {
    const word = view.getInt32(at, true)
    const hash = Math.imul(word, 0x9e37_79b1) >>> (32 - HASH_BITS)
    const earlier = lastSeen[hash]!
    lastSeen[hash] = at
    if (earlier >= at || view.getInt32(earlier, true) !== word) {
      at += 1 + ((at - from) >>> MISSES_SHIFT)
      continue
    }
    const distance = at - earlier
    let end = at + MATCH_BYTES_MIN
    while (end < lastEnd && block[end] === block[end - distance]) end++
    while (at > from && at > distance && block[at - 1] === block[at - 1 - distance]) at--
    onMatch(from, at, distance, end - at)
    from = end
    at = end
  }
  return from
}
