/** Recognises compressed files that are sent as text, by their first bytes. */
import { TextError } from './text-error.ts'

const PACKED: readonly { readonly bytes: readonly number[]; readonly what: string }[] = [
  { bytes: [0x1f, 0x8b, 0x08], what: 'compressed (gzip): unpack it first' },
  { bytes: [0x28, 0xb5, 0x2f, 0xfd], what: 'compressed (zstd): unpack it first' },
  { bytes: [0xfd, 0x37, 0x7a, 0x58, 0x5a], what: 'compressed (xz): unpack it first' },
  { bytes: [0x50, 0x4b, 0x03, 0x04], what: 'a zip archive or an Office document: unpack it, or save it as text' },
]

/** @throws TextError naming the format, if the bytes begin like a compressed file or an archive */
export function refusePackedFile(head: Uint8Array): void {
  const packed = PACKED.find(({ bytes }) => bytes.every((byte, i) => head[i] === byte))
  if (packed !== undefined) throw new TextError(`is not text but ${packed.what}`)
}
