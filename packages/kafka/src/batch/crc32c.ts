/** The checksum of record batches: CRC-32C, 16 bytes at a time. */

/** The CRC-32C polynomial in reversed bit order. */
const POLYNOMIAL = 0x82f6_3b78

/** Builds the CRC slicing tables. Table `n` holds the CRC of each byte followed by `n` zero bytes. */
function makeTables(count: number): readonly Int32Array[] {
  const tables = Array.from({ length: count }, () => new Int32Array(256))
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) * POLYNOMIAL)
    tables[0]![byte] = crc
  }
  for (let i = 1; i < count; i++)
    for (let byte = 0; byte < 256; byte++) {
      const before = tables[i - 1]![byte]!
      tables[i]![byte] = (before >>> 8) ^ tables[0]![before & 0xff]!
    }
  return tables
}

// The CRC lookup tables are faster to access as separate constants than through an array.
const TABLES = makeTables(16)
const [T0, T1, T2, T3] = [TABLES[0]!, TABLES[1]!, TABLES[2]!, TABLES[3]!]
const [T4, T5, T6, T7] = [TABLES[4]!, TABLES[5]!, TABLES[6]!, TABLES[7]!]
const [T8, T9, T10, T11] = [TABLES[8]!, TABLES[9]!, TABLES[10]!, TABLES[11]!]
const [T12, T13, T14, T15] = [TABLES[12]!, TABLES[13]!, TABLES[14]!, TABLES[15]!]

/** Whether the CPU is little-endian, which the word-wise CRC loop requires. */
const IS_LITTLE_ENDIAN = new Uint8Array(Int32Array.of(1).buffer)[0] === 1

export function crc32c(bytes: Uint8Array): number {
  const aligned = -bytes.byteOffset & 3
  if (!IS_LITTLE_ENDIAN || bytes.length < aligned) return ~bytewise(-1, bytes, 0, bytes.length) >>> 0
  let crc = bytewise(-1, bytes, 0, aligned)
  const count = ((bytes.length - aligned) >>> 4) * 4
  const words = new Int32Array(bytes.buffer, bytes.byteOffset + aligned, count)
  for (let i = 0; i < count; i += 4) {
    const [a, b, c, d] = [crc ^ words[i]!, words[i + 1]!, words[i + 2]!, words[i + 3]!]
    crc =
      T15[a & 0xff]! ^
      T14[(a >>> 8) & 0xff]! ^
      T13[(a >>> 16) & 0xff]! ^
      T12[a >>> 24]! ^
      T11[b & 0xff]! ^
      T10[(b >>> 8) & 0xff]! ^
      T9[(b >>> 16) & 0xff]! ^
      T8[b >>> 24]! ^
      T7[c & 0xff]! ^
      T6[(c >>> 8) & 0xff]! ^
      T5[(c >>> 16) & 0xff]! ^
      T4[c >>> 24]! ^
      T3[d & 0xff]! ^
      T2[(d >>> 8) & 0xff]! ^
      T1[(d >>> 16) & 0xff]! ^
      T0[d >>> 24]!
  }
  return ~bytewise(crc, bytes, aligned + count * 4, bytes.length) >>> 0
}

function bytewise(before: number, bytes: Uint8Array, from: number, to: number): number {
  let crc = before
  for (let at = from; at < to; at++) crc = (crc >>> 8) ^ T0[(crc ^ bytes[at]!) & 0xff]!
  return crc
}
