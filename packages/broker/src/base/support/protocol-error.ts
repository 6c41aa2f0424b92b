/**
 * Classifies errors that connect-es raises before a handler sees the call: a message cannot be decoded or is too
 * long. Such errors have no detail, and undecodable messages have the code `internal`, as if the node were at fault.
 */
import { Code, type ConnectError } from '@connectrpc/connect'
import { ErrorDetailSchema } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'

/** Message of connect-es for a compressed message in a stream without compression. Its code is `internal`. */
export const COMPRESSED_UNDER_IDENTITY = 'received compressed envelope, but do not know how to decompress'
/** Messages with which connect-es reports a malformed request as an internal error. */
const MALFORMED_REQUESTS = ['parse binary', 'protocol error: incomplete envelope', COMPRESSED_UNDER_IDENTITY]

/**
 * Converts a connect-es protocol error for the client. Returns undefined for other errors and for those with an
 * `ErrorDetail`.
 */
export function protocolError(error: ConnectError): MillraceError | undefined {
  if (error.findDetails(ErrorDetailSchema).length > 0) return undefined
  const { code, rawMessage } = error
  if (code === Code.Unimplemented) return new MillraceError('UNSUPPORTED', rawMessage, { cause: error })
  const isCallersFault = MALFORMED_REQUESTS.some(text => rawMessage.startsWith(text))
  if (code === Code.InvalidArgument || (code === Code.Internal && isCallersFault)) {
    return new MillraceError('INVALID_ARGUMENT', `the request cannot be decoded: ${rawMessage}`, { cause: error })
  }
  if (code === Code.ResourceExhausted && rawMessage.includes('readMaxBytes')) {
    const max = LIMITS.recordSetBytesMax
    const message = `${rawMessage}; a record set may have ${max} bytes (recordSetBytesMax)`
    return new MillraceError('RECORD_TOO_LARGE', message, {
      cause: error,
      details: { limit: 'recordSetBytesMax', max },
    })
  }
  return undefined
}
