/** Answers a Connect call that is refused before it reaches a service. */
import { errorToJson } from '@connectrpc/connect/protocol-connect'
import { ERRORS, type MillraceError } from '@millrace/record'
import { toConnectError } from '../../base/support/connect-error.ts'
import type { NodeResponse } from '../../base/support/node-http.ts'
import { errorBody, sendJson } from '../http/http-error.ts'

/** The body has `code`, `message` and `details` for Connect clients, and `error` for clients of the plain routes. */
export function refuseCall(
  response: NodeResponse,
  error: MillraceError,
  headers: Readonly<Record<string, string>> = {},
): void {
  const body = { ...(errorToJson(toConnectError(error), undefined) as object), ...errorBody(error) }
  sendJson(response, ERRORS[error.code].status, body, headers)
}
