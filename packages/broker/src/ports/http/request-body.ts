/**
 * Reads the body of a request up to a limit. A much longer body is refused by its Content-Length. Otherwise a body that
 * is too long is read and discarded, up to a bound, since many clients read the answer only after they have sent
 * everything.
 */
import { LIMITS, MillraceError } from '@millrace/record'
import { header, type NodeRequest } from '../../base/support/node-http.ts'
import { IncomingBody } from '../connect/incoming-body.ts'

/** Maximum excess bytes of an oversized request body that are read and discarded. */
const DISCARD_BYTES_MAX = 16 * 1_048_576

/**
 * @param limit name of the size limit, for the error message
 * @throws MillraceError RECORD_TOO_LARGE naming the limit; THROTTLED; CANCELLED if the client disconnected
 */
export async function readBody(
  request: NodeRequest,
  bytesMax: number,
  limit: keyof typeof LIMITS,
): Promise<Uint8Array<ArrayBufferLike>> {
  const announced = Number(request.headers['content-length'] ?? 0)
  if (announced > bytesMax + DISCARD_BYTES_MAX) throw tooLong(announced, bytesMax, limit)
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of IncomingBody.of(request)) {
    bytes += chunk.length
    if (bytes <= bytesMax) chunks.push(chunk)
    else chunks.length = 0
    if (bytes > bytesMax + DISCARD_BYTES_MAX) break
  }
  if (bytes > bytesMax) throw tooLong(bytes, bytesMax, limit)
  return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks)
}

/** A body that holds no option. Many HTTP clients send one of these when they are given none. */
const WITHOUT_OPTIONS = /^(\{\s*\}|null)?$/

/**
 * Reads the body of a route that takes none, so that options in it are refused instead of ignored.
 * @throws MillraceError INVALID_ARGUMENT, and the errors of {@link readBody}
 */
export async function refuseBody(request: NodeRequest): Promise<void> {
  const body = await readBody(request, LIMITS.recordSetBytesMax, 'recordSetBytesMax')
  if (WITHOUT_OPTIONS.test(new TextDecoder().decode(body).trim())) return
  throw new MillraceError('INVALID_ARGUMENT', 'body: this route takes none; its options are in the query')
}

/**
 * Rejects a Content-Encoding: bodies are stored unchanged, so readers would get compressed bytes.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function checkEncoding(request: NodeRequest): void {
  const encoding = header(request, 'content-encoding')
  if (encoding === undefined || encoding.toLowerCase() === 'identity') return
  throw new MillraceError('INVALID_ARGUMENT', `content-encoding ${encoding}: send the bytes as they are`)
}

function tooLong(size: number, max: number, limit: string): MillraceError {
  return new MillraceError('RECORD_TOO_LARGE', `body bytes: ${size} is above the limit of ${max} (${limit})`, {
    details: { limit, size, max },
  })
}
