/** Changes an input at random, with a preference for the values at which parsers fail. */
import { isAscii } from 'node:buffer'
import type { RandomStream } from '../../packages/testkit/src/simulation/base/random-stream.ts'

const BLOCK_BYTES = 4_096
const GROWTH_BYTES_MAX = 2_048
const WORDS = 'null true [] {} "" -1 0.5 1e999 * ? / - , : . _ # L W t topic: ,left: ,timeline: % & é'.split(' ')

/** @param other another input of the same format, from which parts are copied */
export function mutate(input: Uint8Array, other: Uint8Array, random: RandomStream): Buffer {
  let bytes: Buffer = Buffer.from(input)
  for (let left = random.exponential(1.5); left > 0; left--) {
    bytes = isAscii(bytes) && random.chance(0.8) ? changeWord(bytes, random) : changeBytes(bytes, other, random)
    bytes = bytes.subarray(0, Math.max(input.length, other.length + GROWTH_BYTES_MAX))
  }
  return bytes
}

/** A number near a power of two. Small negative numbers become the largest unsigned ones. */
function edgeNumber(random: RandomStream): bigint {
  const power = random.chance(0.5) ? random.pick([0, 7, 8, 15, 16, 31, 32, 53, 63, 64]) : random.int(65)
  return 2n ** BigInt(power) + BigInt(random.chance(0.7) ? random.between(-1, 1) : random.between(-128, 128))
}

function changeWord(input: Buffer, random: RandomStream): Buffer {
  const words = input.toString().match(/"[^"]*"|\d+|[a-z]+|./gis) ?? ['']
  const at = random.int(words.length)
  const choices = [edgeNumber(random), random.int(70), random.pick(WORDS), random.pick(words), '']
  const phrase = words.slice(at, at + random.between(1, 4)).join('')
  const repeated = phrase.repeat(random.exponential(30)).slice(0, GROWTH_BYTES_MAX)
  words.splice(at, random.chance(0.7) ? 1 : 0, String(random.pick([...choices, repeated])))
  return Buffer.from(words.join(''))
}

function changeBytes(input: Buffer, other: Uint8Array, random: RandomStream): Buffer {
  const at = positionIn(input, random)
  const choice = random.int(10)
  if (choice === 0) return input.subarray(0, at)
  if (choice === 1) return Buffer.concat([input.subarray(0, at), input.subarray(at + random.exponential(8))])
  const piece = choice < 7 ? encodedNumber(random) : pieceOf(other, random)
  // An insertion replaces at most one byte, such as a short varint.
  if (random.chance(0.25)) return Buffer.concat([input.subarray(0, at), piece, input.subarray(at + random.int(2))])
  if (random.chance(0.2)) input[at]! += random.between(-4, 4)
  else piece.copy(input, random.chance(0.5) ? at : at - (at % piece.length))
  return input
}

/** Prefers the headers of blocks, and avoids their padding. */
function positionIn(input: Buffer, random: RandomStream): number {
  let at = random.int(input.length)
  if (input.length > BLOCK_BYTES && random.chance(0.5)) return at - (at % BLOCK_BYTES) + random.int(192)
  for (let tries = 0; tries < 20 && input.subarray(at, at + 32).every(byte => byte === 0); tries++)
    at = random.int(input.length)
  return at
}

function pieceOf(other: Uint8Array, random: RandomStream): Buffer {
  const from = random.int(other.length)
  return Buffer.from(other.subarray(from, from + random.exponential(16)))
}

/** A varint, a double, or an integer of either byte order. */
function encodedNumber(random: RandomStream): Buffer {
  let value = BigInt.asUintN(64, random.chance(0.2) ? BigInt(random.next()) : edgeNumber(random))
  const form = random.pick(['varint', 'double', 1, 1, 2, 4, 4, 8] as const)
  if (form === 'double') return Buffer.from(Float64Array.of(Number(value) * random.pick([1, -1, 0.5])).buffer)
  if (form === 'varint') {
    const bytes: number[] = []
    for (; value >= 128n; value >>= 7n) bytes.push(Number(value & 127n) | 128)
    return Buffer.from([...bytes, Number(value)])
  }
  const bytes = Buffer.from(BigUint64Array.of(value).buffer, 0, form)
  return random.chance(0.5) ? bytes : bytes.reverse()
}
