/** Joins a stream's chunks into a body. JSON messages become one array, with their bytes unchanged. */
import type { StreamChunk } from '../../../features/streams/streams.ts'

const COMMA = 0x2c

/** Builds a complete response body from chunks. */
export function pageBody(chunks: readonly StreamChunk[], isJson: boolean): Buffer {
  return isJson ? joinMessages('[', chunks, ']') : Buffer.concat(chunks.map(({ data }) => data))
}

/** Joins JSON messages with commas, between the ASCII prefix `before` and suffix `after`. */
export function joinMessages(before: string, chunks: readonly StreamChunk[], after: string): Buffer {
  let size = before.length + Math.max(0, chunks.length - 1) + after.length
  for (const { data, isPacked } of chunks) size += isPacked ? data.length - 2 : data.length
  const body = Buffer.allocUnsafe(size)
  let at = body.write(before, 'latin1')
  for (let i = 0; i < chunks.length; i++) {
    const { data, isPacked } = chunks[i]!
    const messages = isPacked ? data.subarray(1, -1) : data
    if (i > 0) body[at++] = COMMA
    body.set(messages, at)
    at += messages.length
  }
  body.write(after, at, 'latin1')
  return body
}
