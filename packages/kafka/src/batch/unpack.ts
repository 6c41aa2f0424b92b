/** Decompresses producers' batches, up to a size limit. */
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { inSteps, type Pause } from '../codec/steps.ts'
import { BatchError, corrupt, tooLarge } from './batch-error.ts'
import { openLz4 } from './lz4.ts'
import { openSnappy } from './snappy.ts'

/** Compression codecs, indexed by their id in a Kafka batch's attributes. */
export const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type Compression = (typeof COMPRESSIONS)[number]

const GZIP = { now: zlib.gunzipSync, later: promisify(zlib.gunzip) }
/** The zstd decompressors. Undefined before Node.js 22.15. */
const ZSTD =
  (zlib.zstdDecompress as unknown) === undefined
    ? undefined
    : { now: zlib.zstdDecompressSync, later: promisify(zlib.zstdDecompress) }

/**
 * Input up to this size is decompressed synchronously: that takes a few milliseconds at most, usually less than using
 * the thread pool.
 */
const SYNC_BYTES_MAX = 32_768
/** The zlib chunk size. Each chunk costs one round trip to the thread pool. */
const CHUNK_BYTES = 524_288

/** @throws BatchError if the data is corrupt, or decompresses to more than `bytesMax` */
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
    if (packed.length <= SYNC_BYTES_MAX) return open.now(packed, { maxOutputLength: bytesMax })
    return await open.later(packed, { maxOutputLength: bytesMax, chunkSize: CHUNK_BYTES })
  } catch (error) {
    if (!(error instanceof Error)) throw error
    if ('code' in error && error.code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(bytesMax)
    throw corrupt(`${compression}: ${error.message}`)
  }
}
