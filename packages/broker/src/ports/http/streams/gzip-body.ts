/**
 * Gzips the response to a non-live stream read. Each page of chunks is deflated independently, so a slow reader holds
 * no zlib state.
 */
import { constants, crc32, deflateRawSync } from 'node:zlib'
import { isJsonType, mediaTypeOf } from '@millrace/topics'

/** The gzip header (RFC 1952): deflate, no flags, no time, unknown OS. */
const HEAD = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff)
/** Z_SYNC_FLUSH ends on a byte boundary without ending the deflate stream, so outputs can be concatenated. */
const PIECE = { level: constants.Z_BEST_SPEED, finishFlush: constants.Z_SYNC_FLUSH }
const LAST_BLOCK = deflateRawSync('')

/** Whether to gzip the response. Only text and JSON qualify, since other data is often compressed already. */
export function wantsGzip(acceptEncoding: string | undefined, contentType: string): boolean {
  const isText = isJsonType(contentType) || mediaTypeOf(contentType).startsWith('text/')
  const found = /(?:^|,)\s*gzip\s*(?:;\s*q=([\d.]+)\s*)?(?:,|$)/i.exec(acceptEncoding ?? '')
  return isText && found !== null && Number(found[1] ?? 1) > 0
}

/** @param onSaved receives the bytes saved by compression, because rate limits apply to uncompressed data */
export async function* gzipped(
  pieces: AsyncIterable<Uint8Array>,
  onSaved: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  let checksum = 0
  let bytes = 0
  yield HEAD
  for await (const piece of pieces) {
    if (piece.length === 0) continue
    checksum = crc32(piece, checksum)
    bytes += piece.length
    const deflated = deflateRawSync(piece, PIECE)
    onSaved(Math.max(0, piece.length - deflated.length))
    yield deflated
  }
  const trailer = Buffer.alloc(8)
  trailer.writeUInt32LE(checksum, 0)
  trailer.writeUInt32LE(bytes % 2 ** 32, 4)
  yield Buffer.concat([LAST_BLOCK, trailer])
}
