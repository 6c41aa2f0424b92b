/**
 * Decompresses the request messages of one call. Their decompressed size counts against the size limit and the caller's
 * memory budget.
 */
import { gunzipSync } from 'node:zlib'
import { LIMITS, MillraceError } from '@millrace/record'
import type { Allowance, Hold } from '../../access/allowance.ts'
import { toConnectError } from '../../base/support/connect-error.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'

/**
 * Removes gzip from a request's headers, so that connect-es neither decompresses the request nor announces compressed
 * answers.
 *
 * @returns whether the request's messages may be in gzip
 */
export function takeGzip(headers: Headers): boolean {
  const [sent, accepted] = encodingHeaders(headers.get('content-type') ?? '')
  headers.delete(accepted)
  if (headers.get(sent) !== 'gzip') return false
  headers.delete(sent)
  return true
}

function encodingHeaders(contentType: string): readonly [sent: string, accepted: string] {
  if (/^application\/grpc/i.test(contentType)) return ['grpc-encoding', 'grpc-accept-encoding']
  if (/^application\/connect\+/i.test(contentType)) return ['connect-content-encoding', 'connect-accept-encoding']
  return ['content-encoding', 'accept-encoding']
}

export class GzipRequests {
  readonly #held: Allowance
  readonly #bytesMax: number
  #hold: Hold | undefined

  /** @param bytesMax the largest message, after decompression */
  constructor(held: Allowance, bytesMax: number) {
    this.#held = held
    this.#bytesMax = bytesMax
  }

  /**
   * Decompresses a message, which stays charged until {@link release} or the end of the call.
   *
   * @throws ConnectError with RECORD_TOO_LARGE, THROTTLED, INVALID_ARGUMENT
   */
  async unpack(packed: Uint8Array): Promise<Uint8Array> {
    // Connect and gRPC send an empty message as it is.
    if (packed.length === 0) return packed
    await yieldIfDue()
    const message = this.#gunzip(packed)
    if (!this.#held.hasSpareRoom('request', message.length)) throw toConnectError(this.#held.refusal())
    this.#hold = this.#held.count('request', message.length)
    return message
  }

  /** Releases the memory of the last message. */
  release(): void {
    this.#hold?.release()
  }

  /** Synchronous, so that the node holds at most one message that is not charged yet, and no thread that a sync needs. */
  #gunzip(packed: Uint8Array): Uint8Array {
    try {
      return gunzipSync(packed, { maxOutputLength: this.#bytesMax })
    } catch (cause) {
      throw toConnectError(cause instanceof RangeError ? tooLarge(this.#bytesMax) : notGzip(cause))
    }
  }
}

function tooLarge(bytesMax: number): MillraceError {
  const max = LIMITS.recordSetBytesMax
  const message = `the decompressed message has more than ${bytesMax} bytes; a record set may have ${max} bytes (recordSetBytesMax)`
  return new MillraceError('RECORD_TOO_LARGE', message, { details: { limit: 'recordSetBytesMax', max } })
}

function notGzip(cause: unknown): MillraceError {
  const reason = cause instanceof Error ? cause.message : String(cause)
  return new MillraceError('INVALID_ARGUMENT', `the request cannot be decoded: gzip: ${reason}`, { cause })
}
