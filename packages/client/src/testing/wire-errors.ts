/** Errors as a broker sends them. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { Code, ConnectError } from '@connectrpc/connect'
import { ErrorDetailSchema, encodeDetails, Outcome } from '@millrace/proto'
import { ERRORS, MillraceError } from '@millrace/record'

export function detailOf(error: MillraceError): MessageInitShape<typeof ErrorDetailSchema> {
  const { code, outcome, retryable, message, details } = error
  const notLeader =
    code === 'NOT_LEADER'
      ? { notLeader: { leaderNode: Number(details.leaderNode), leaderUrl: String(details.leaderUrl) } }
      : {}
  return {
    code,
    outcome: outcome === 'not_stored' ? Outcome.NOT_STORED : Outcome.UNSPECIFIED,
    retryable,
    message,
    ...encodeDetails(details),
    ...notLeader,
  }
}

export function wireError(error: MillraceError): ConnectError {
  const name = ERRORS[error.code].connect.replaceAll(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase())
  const code = Code[name as keyof typeof Code]
  return new ConnectError(error.message, code, undefined, [{ desc: ErrorDetailSchema, value: detailOf(error) }])
}

export function guarded<T>(make: () => T): T {
  try {
    return make()
  } catch (error) {
    throw error instanceof MillraceError ? wireError(error) : error
  }
}
