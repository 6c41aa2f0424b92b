/**
 * HalfSipHash-1-3 with 32 bits, keyed with a random secret per data folder, so that an attacker cannot choose colliding
 * keys to slow down lookups. CRC-32 is unsuitable: it also selects the partition, so one of n partitions sees only 1/n
 * of its values.
 */
import { WORK_SIZES } from '../../base/work-sizes.ts'

export type HashSeed = readonly [number, number]

/** The hash under which the index has the key in `bytes[from, to)`. */
export function keyHashOf(bytes: Uint8Array, from: number, to: number, seed: HashSeed): number {
  const unused = 32 - WORK_SIZES.keyHashBits
  return ((halfSipHash(bytes, from, to, seed) >>> unused) << unused) >>> 0
}

export function halfSipHash(bytes: Uint8Array, from: number, to: number, seed: HashSeed): number {
  const k0 = seed[0]
  const k1 = seed[1]
  let v0 = k0 | 0
  let v1 = k1 | 0
  let v2 = 0x6c796765 ^ k0
  let v3 = 0x74656462 ^ k1
  const length = to - from
  const whole = from + (length & ~3)
  // One SipHash round for each whole word, one for the remaining bytes with the length, and three to finish.
  for (let i = from, rounds = (length >>> 2) + 4; rounds > 0; rounds--, i += 4) {
    let word = 0
    if (i < whole) word = bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24)
    else if (i === whole) {
      word = length << 24
      for (let at = i, shift = 0; at < to; at++, shift += 8) word |= bytes[at]! << shift
    } else if (i === whole + 4) v2 ^= 0xff
    v3 ^= word
    v0 = (v0 + v1) | 0
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0
    v0 = (v0 << 16) | (v0 >>> 16)
    v2 = (v2 + v3) | 0
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2
    v0 = (v0 + v3) | 0
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0
    v2 = (v2 + v1) | 0
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2
    v2 = (v2 << 16) | (v2 >>> 16)
    v0 ^= word
  }
  return (v1 ^ v3) >>> 0
}
