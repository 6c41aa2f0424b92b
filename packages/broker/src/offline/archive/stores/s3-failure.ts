/**
 * Decides what a failed S3 request means. Error bodies can echo the session token, so only a well-formed error code and
 * region are taken from them.
 */
import { errnoOf } from '@millrace/log-store'
import type { HttpResponse } from './http-exchange.ts'
import type { S3Keys } from './s3-credentials.ts'
import { REGION_NAME } from './s3-location.ts'
import { textOf } from './s3-xml.ts'

export interface Failure {
  /** `keys` means that only other keys can help. */
  readonly kind: 'temporary' | 'permanent' | 'keys'
  /** The problem and what to do. */
  readonly reason: string
}

export interface FailedRequest {
  readonly region: string
  readonly keys: S3Keys
  /** The IAM action that the request needs. */
  readonly permission: string
  readonly nowMs: number
}

/** S3 accepts signatures whose time is this far off. */
const SKEW_MS_MAX = 900_000
const CHECK_ENDPOINT = 'check AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL'
const TEMPORARY_CODES = new Set(['RequestTimeout', 'IncompleteBody', 'BadDigest', 'OperationAborted', 'SlowDown'])
const KEY_PROBLEMS = new Map([
  [
    'InvalidAccessKeyId',
    'the access key is unknown: check AWS_ACCESS_KEY_ID, and AWS_SESSION_TOKEN if it is temporary',
  ],
  ['SignatureDoesNotMatch', 'the secret does not match the access key: check AWS_SECRET_ACCESS_KEY'],
  ['InvalidToken', 'the session token is invalid: check AWS_SESSION_TOKEN'],
  ['ExpiredToken', 'the session token has expired: renew AWS_SESSION_TOKEN and its keys'],
  ['TokenRefreshRequired', 'the session token has expired: renew AWS_SESSION_TOKEN and its keys'],
])

export function errorCodeOf({ body }: HttpResponse): string | undefined {
  const xml = errorText(body)
  return /<Error[\s>]/.test(xml) ? textOf(xml, 'Code') : undefined
}

/** Explains a response that is not the expected one. */
export function responseFailure(response: HttpResponse, request: FailedRequest): Failure {
  const { status, headers } = response
  const code = printable(errorCodeOf(response), /^[A-Za-z][A-Za-z\d.]{0,63}$/, request.keys)
  const failure = (kind: Failure['kind'], reason: string): Failure => ({
    kind,
    reason: `${reason} (HTTP ${status}${code === undefined ? '' : ` ${code}`})`,
  })
  if (status === 408 || status === 429 || (status >= 500 && status !== 501) || TEMPORARY_CODES.has(code ?? ''))
    return failure('temporary', 'the store is overloaded or failing: try again later')
  if (code === 'NoSuchBucket') return failure('permanent', 'the bucket does not exist: create it, or check its name')

  const named = headers['x-amz-bucket-region']?.toString() ?? textOf(errorText(response.body), 'Region')
  const region = printable(named, REGION_NAME, request.keys)
  if ([301, 307, 400].includes(status) && region !== undefined && region !== request.region)
    return failure('permanent', `the bucket is in region ${region}, not ${request.region}: set AWS_REGION=${region}`)
  if (status >= 300 && status < 400)
    return failure('permanent', `the endpoint redirects elsewhere: ${CHECK_ENDPOINT}, and AWS_REGION`)
  if (code === undefined) return failure('permanent', `the endpoint does not answer like S3: ${CHECK_ENDPOINT}`)

  const keyProblem = KEY_PROBLEMS.get(code)
  if (keyProblem !== undefined) return failure('keys', keyProblem)
  const skewMs = request.nowMs - Date.parse(headers.date ?? '')
  const isSkewed = Math.abs(skewMs) > SKEW_MS_MAX
  if (code === 'RequestTimeTooSkewed' || (status === 403 && isSkewed)) {
    const minutes = `${Math.round(Math.abs(skewMs) / 60_000)} minutes ${skewMs > 0 ? 'ahead of' : 'behind'}`
    return failure(
      'permanent',
      `this machine's clock is ${isSkewed ? minutes : 'too far from'} the store's: correct it`,
    )
  }
  if (code === 'AuthorizationHeaderMalformed')
    return failure(
      'permanent',
      'the store rejects the region or the access key: check AWS_REGION and AWS_ACCESS_KEY_ID',
    )
  if (status === 401 || status === 403)
    return failure('permanent', `access is denied: check the bucket's name, and allow the keys ${request.permission}`)
  return failure('permanent', 'the store refuses the request: look up the code in its manual')
}

/** Explains an error of the connection. Only its code is used, because a parser's error carries the received bytes. */
export function connectionFailure(error: unknown, host: string): Failure {
  const code = errnoOf(error) ?? 'unknown error'
  if (/CERT|UNABLE_TO_VERIFY/.test(code)) {
    const advice = 'check the endpoint, or name its CA in NODE_EXTRA_CA_CERTS'
    return { kind: 'permanent', reason: `the certificate of ${host} is not accepted: ${advice} (${code})` }
  }
  if (/^(HPE_INVALID_CONSTANT|EMSGSIZE)$/.test(code))
    return { kind: 'permanent', reason: `${host} does not answer like S3: ${CHECK_ENDPOINT} (${code})` }
  if (/wrong.version.number/i.test(`${code} ${error}`))
    return { kind: 'permanent', reason: `${host} does not use TLS: ${CHECK_ENDPOINT} (${code})` }
  return { kind: 'temporary', reason: `no complete answer from ${host}: check the store and the network (${code})` }
}

function errorText(body: Buffer): string {
  return body.toString('utf8', 0, 64 << 10)
}

function printable(text: string | undefined, form: RegExp, keys: S3Keys): string | undefined {
  if (text === undefined || !form.test(text)) return undefined
  return [keys.secretAccessKey, keys.sessionToken].some(secret => secret && text.includes(secret)) ? undefined : text
}
