/**
 * A Bloom filter that lets lookups skip most key tables. Three probes and 8 to 16 bits per distinct hash give 1 to 3%
 * false positives.
 */
export class HashFilter {
  words: Uint32Array<ArrayBuffer>

  /** @param hashesMax upper bound on the distinct hashes in the Bloom filter */
  constructor(hashesMax: number) {
    this.words = new Uint32Array(wordsFor(hashesMax))
  }

  static of(words: Uint32Array<ArrayBuffer>): HashFilter {
    const filter = new HashFilter(0)
    filter.words = words
    return filter
  }

  add(hash: number): void {
    const { words } = this
    const mask = words.length * 32 - 1
    const a = hash & mask
    const b = second(hash) & mask
    const c = third(hash) & mask
    words[a >>> 5]! |= 1 << (a & 31)
    words[b >>> 5]! |= 1 << (b & 31)
    words[c >>> 5]! |= 1 << (c & 31)
  }

  has(hash: number): boolean {
    const { words } = this
    const mask = words.length * 32 - 1
    const a = hash & mask
    if ((words[a >>> 5]! & (1 << (a & 31))) === 0) return false
    const b = second(hash) & mask
    if ((words[b >>> 5]! & (1 << (b & 31))) === 0) return false
    const c = third(hash) & mask
    return (words[c >>> 5]! & (1 << (c & 31))) !== 0
  }

  /** Shrinks the Bloom filter to fit the given number of distinct hashes. */
  fold(hashes: number): void {
    while (this.words.length > wordsFor(hashes)) {
      const half = this.words.length / 2
      const folded = this.words.slice(0, half)
      for (let i = 0; i < half; i++) folded[i]! |= this.words[half + i]!
      this.words = folded
    }
  }
}

function second(hash: number): number {
  const mixed = Math.imul(hash, 0x9e37_79b1)
  return mixed ^ (mixed >>> 15)
}

function third(hash: number): number {
  const mixed = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b)
  return mixed ^ (mixed >>> 13)
}

function wordsFor(hashes: number): number {
  return 2 ** Math.ceil(Math.log2(Math.max(4, (hashes * 8) / 32)))
}
