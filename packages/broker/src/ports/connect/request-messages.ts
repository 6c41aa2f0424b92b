/** Splits a request body into messages, decompresses them, and lets the caller substitute each one. */
import { ENVELOPE_HEADER_BYTES, EnvelopeFlag } from '@millrace/connect-stream'
import type { GzipRequests } from './gzip-requests.ts'

type Body = AsyncIterable<Uint8Array>
/** Maps an encoded request message to the bytes that replace it in the request body. */
type Replace = (message: Uint8Array) => Uint8Array

/** Builds the flags and length prefix that precede a message in gRPC and in Connect streams. */
export function envelopeHead(flags: number, length: number): Uint8Array {
  const head = Buffer.alloc(ENVELOPE_HEADER_BYTES, flags)
  head.writeUInt32BE(length, 1)
  return head
}

/**
 * Applies `replace` to a request body that is a single message. One above `bytesMax` passes unchanged, for the reader
 * to reject.
 */
export async function* replaceWhole(
  body: Body,
  bytesMax: number,
  replace: Replace,
  gzip?: GzipRequests,
): AsyncGenerator<Uint8Array> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of body) {
    chunks.push(chunk)
    bytes += chunk.length
    if (bytes > bytesMax) yield* chunks.splice(0)
  }
  if (bytes > bytesMax) return
  const sent = Buffer.concat(chunks.splice(0))
  yield replace(gzip === undefined ? sent : await gzip.unpack(sent))
}

/**
 * Applies `replace` to each length-prefixed message of a request body. An incomplete message, or one above `bytesMax`,
 * passes unchanged.
 */
export async function* replaceEnveloped(
  body: Body,
  bytesMax: number,
  replace: Replace,
  gzip?: GzipRequests,
): AsyncGenerator<Uint8Array> {
  let chunks: Uint8Array[] = []
  let bytes = 0
  let needed = ENVELOPE_HEADER_BYTES
  let isTooLong = false
  for await (const chunk of body) {
    chunks.push(chunk)
    bytes += chunk.length
    while (!isTooLong && bytes >= needed) {
      const all = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
      chunks = [all]
      const length = new DataView(all.buffer, all.byteOffset).getUint32(1)
      isTooLong = length > bytesMax
      needed = ENVELOPE_HEADER_BYTES + length
      if (isTooLong || bytes < needed) break
      const sent = all.subarray(ENVELOPE_HEADER_BYTES, needed)
      const isPacked = gzip !== undefined && all[0] === EnvelopeFlag.compressed
      const message = replace(isPacked ? await gzip.unpack(sent) : sent)
      bytes -= needed
      chunks = bytes === 0 ? [] : [all.subarray(needed)]
      needed = ENVELOPE_HEADER_BYTES
      yield Buffer.concat([envelopeHead(isPacked ? 0 : all[0]!, message.length), message])
      gzip?.release()
    }
    if (isTooLong) yield* chunks.splice(0)
  }
  yield* chunks
}
