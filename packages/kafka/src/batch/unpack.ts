/** Opens what producers have compressed, within a bound. */
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { inSteps, type Pause } from '../codec/steps.ts'
import { BatchError, corrupt, tooLarge } from './batch-error.ts'
import { openLz4 } from './lz4.ts'
import { openSnappy } from './snappy.ts'

/** As the attributes of a batch have it. */
export const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type Compression = (typeof COMPRESSIONS)[number]

const GZIP = { now: zlib.gunzipSync, later: promisify(zlib.gunzip) }
/** Node 22 has it from 22.15 on. */
const ZSTD =
  (zlib.zstdDecompress as unknown) === undefined
    ? undefined
    : { now: zlib.zstdDecompressSync, later: promisify(zlib.zstdDecompress) }

/** Fewer bytes take a few milliseconds at most, and usually less than the way to another thread and back. */
const AT_ONCE_BYTES_MAX = 32_768
/** Each chunk is one way to another thread. */
const CHUNK_BYTES = 524_288

/** @throws BatchError */
export async function unpack(
  packed: Uint8Array,
  compression: Compression,
  bytesMax: number,
  pause: Pause,
): Promise<Uint8Array> {
  if (compression === 'none') return packed
  if (compression === 'snappy') return await inSteps(openSnappy(packed, bytesMax), pause)
  if (compression === 'lz4') return await inSteps(openLz4(packed, bytesMax), pause)
  const open = compression === 'gzip' ? GZIP : ZSTD
  if (open === undefined)
    throw new BatchError('unknown-compression', `this node runs on Node.js ${process.version}, which cannot open zstd`)
  try {
    if (packed.length <= AT_ONCE_BYTES_MAX) return open.now(packed, { maxOutputLength: bytesMax })
    return await open.later(packed, { maxOutputLength: bytesMax, chunkSize: CHUNK_BYTES })
  } catch (error) {
    if (!(error instanceof Error)) throw error
    if ('code' in error && error.code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(bytesMax)
    throw corrupt(`${compression}: ${error.message}`)
  }
}
