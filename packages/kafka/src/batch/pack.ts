/** Compresses records for Kafka consumers without blocking the event loop for long. */
import { promisify } from 'node:util'
import zlib from 'node:zlib'
import { inSteps, type Pause } from '../codec/steps.ts'
import { packLz4 } from './lz4.ts'
import { packSnappy } from './snappy.ts'
import type { Compression } from './unpack.ts'

/** Input up to this size is compressed synchronously, which takes about a millisecond at most. */
const SYNC_BYTES_MAX = 32_768
/** The zlib chunk size. Each chunk costs one round trip to the thread pool. */
const CHUNK_BYTES = 262_144
const GZIP_LEVEL = 4

/** Serialises compression, so that it occupies only one of libuv's four threads and never delays an fsync. */
let threadIsFree: Promise<unknown> = Promise.resolve()

/** @param compression zstd needs Node 22.15 or later */
export async function pack(plain: Uint8Array, compression: Compression, pause: Pause): Promise<Uint8Array> {
  if (compression === 'none') return plain
  if (compression === 'snappy') return await inSteps(packSnappy(plain), pause)
  if (compression === 'lz4') return await inSteps(packLz4(plain), pause)
  const isGzip = compression === 'gzip'
  if (plain.length <= SYNC_BYTES_MAX)
    return isGzip ? zlib.gzipSync(plain, { level: GZIP_LEVEL }) : zlib.zstdCompressSync(plain)
  const packed = threadIsFree.then(() =>
    isGzip
      ? promisify(zlib.gzip)(plain, { level: GZIP_LEVEL, chunkSize: CHUNK_BYTES })
      : promisify(zlib.zstdCompress)(plain, { chunkSize: CHUNK_BYTES, pledgedSrcSize: plain.length }),
  )
  threadIsFree = Promise.allSettled([packed]).then(() => undefined)
  return await packed
}
