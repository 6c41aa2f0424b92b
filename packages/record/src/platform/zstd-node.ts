/** The native zstd of Node (22.15 or newer). Imports the whole namespace, because older versions do not export it. */
import * as zlib from 'node:zlib'
import { zstdUnsupported } from './zstd-portable.ts'

/** Whether this runtime supports zstd. */
export const zstdSupported: boolean = typeof zlib.zstdCompressSync === 'function'

export function zstdCompress(bytes: Uint8Array): Uint8Array {
  if (!zstdSupported) throw zstdUnsupported()
  return zlib.zstdCompressSync(bytes)
}

/** Decompresses zstd data. Throws if the result would exceed `lengthMax` bytes. */
export function zstdDecompress(bytes: Uint8Array, lengthMax: number): Uint8Array {
  if (!zstdSupported) throw zstdUnsupported()
  return zlib.zstdDecompressSync(bytes, { maxOutputLength: Math.max(lengthMax, 1) })
}
