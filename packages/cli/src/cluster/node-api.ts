/**
 * Unary Connect calls to individual nodes, as JSON over HTTP/1.1. Status and admin commands use them; records go
 * through the SDK.
 */

import {
  create,
  type DescMethodUnary,
  fromBinary,
  fromJson,
  type JsonValue,
  type MessageInitShape,
  type MessageShape,
  toJsonString,
} from '@bufbuild/protobuf'
import { Credentials, dialProblem } from '@millrace/credentials'
import {
  ClusterService,
  type DescribeClusterResponse,
  decodeDetails,
  ErrorDetailSchema,
  type NodeStatusResponse,
  Outcome,
} from '@millrace/proto'
import { isErrorCode, MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { type ClusterTarget, currentCredentials, nodeUrl } from './cluster-target.ts'
import { callHttp, type HttpCall, type HttpResponse } from './http-call.ts'

const { describeCluster: DESCRIBE, nodeStatus: STATUS } = ClusterService.method

const QUERY_TIMEOUT_MS = 5_000
/** Timeout of a mutating call. A node may forward it to the catalogue's leader, and waits up to 10 s for that. */
export const CHANGE_TIMEOUT_MS = 12_000
/** How long retryable errors are retried: enough for two elections. */
const RETRY_WINDOW_MS = 6_000
/** How an older node refuses a request with a field that a later version added. It has no error code for that. */
const UNKNOWN_FIELD = /^the request cannot be decoded: .* from JSON: key "(\w+)" is unknown$/

/**
 * Fetches one node's status, by default without credentials.
 * @throws MillraceError UNREACHABLE or the node's own error
 */
export function nodeStatus(url: string, credentials: Credentials = new Credentials()): Promise<NodeStatusResponse> {
  return call({ url, credentials }, STATUS, {}, QUERY_TIMEOUT_MS)
}

/**
 * Fetches a status from a node's advertised URL. Undefined if the node does not respond.
 *
 * @param node id of another node whose status the node at `url` should relay; older versions refuse that
 * @throws MillraceError PERMISSION_DENIED
 */
export async function statusOf(target: ClusterTarget, url: string, node = 0): Promise<NodeStatusResponse | undefined> {
  return (await askStatus(target, url, node)).status
}

/** Like {@link statusOf}, with the reason that a node gives while it is starting. */
export async function askStatus(
  target: ClusterTarget,
  url: string,
  node = 0,
): Promise<{ readonly status?: NodeStatusResponse; readonly notReady?: string }> {
  const credentials = await currentCredentials(target)
  try {
    return { status: await call({ url: nodeUrl(target, url), credentials }, STATUS, { node }, QUERY_TIMEOUT_MS) }
  } catch (error) {
    if (!(error instanceof MillraceError)) return {}
    if (error.code === 'PERMISSION_DENIED') throw error
    return error.code === 'NO_LEADER' ? { notReady: error.message.replace(/(; try again)+$/, '') } : {}
  }
}

export function describeCluster(target: ClusterTarget): Promise<DescribeClusterResponse> {
  return ask(target, DESCRIBE, {})
}

/** The OpenID provider and client settings with which a cluster's users log in. */
export interface SignInOffer {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  readonly redirectUri?: string | undefined
  readonly parameters?: Readonly<Record<string, string>> | undefined
}

/** @returns undefined if the cluster offers no login */
export function signInOffer(target: ClusterTarget): Promise<SignInOffer | undefined> {
  return onAny(target, async ({ url, credentials }) => {
    const { status, body } = await responseOf(url, {
      url: `${url}/v1/sign-in`,
      credentials,
      timeoutMs: QUERY_TIMEOUT_MS,
    })
    // An older node may demand a token before it checks the path.
    if (status === 404 || status === 401) return undefined
    const answer = jsonOf(body)
    const { issuer, clientId, scopes, redirectUri, parameters } = (answer ?? {}) as Partial<SignInOffer>
    if (isOk(status) && typeof issuer === 'string' && typeof clientId === 'string' && Array.isArray(scopes))
      return { issuer, clientId, scopes, redirectUri, parameters }
    throw errorIn(url, status, answer)
  })
}

/** Probes /readyz on a node's admin port. */
export async function isReady(adminUrl: string, credentials: Credentials): Promise<boolean> {
  const { status } = await callHttp({ url: `${adminUrl}/readyz`, credentials, timeoutMs: QUERY_TIMEOUT_MS })
  return isOk(status)
}

/**
 * Sends a read-only request to the first node that responds.
 *
 * @throws MillraceError UNREACHABLE if no node responds, or the last node error
 */
export function ask<M extends DescMethodUnary>(
  target: ClusterTarget,
  method: M,
  request: MessageInitShape<M['input']>,
): Promise<MessageShape<M['output']>> {
  return onAny(target, node =>
    call(node, method, request, QUERY_TIMEOUT_MS).catch((error: unknown) => {
      // A query changes nothing, so another node may be asked after a timeout.
      if (!(error instanceof MillraceError && error.code === 'APPEND_TIMEOUT')) throw error
      throw new MillraceError('UNREACHABLE', `${node.url} does not answer in time`, { cause: error })
    }),
  )
}

/**
 * Sends a non-idempotent request to the first node that responds to a probe. Tries another node only after a definite
 * refusal.
 *
 * @throws MillraceError CONNECTION_LOST if the outcome is unknown; otherwise the errors of {@link ask}
 */
export function change<M extends DescMethodUnary>(
  target: ClusterTarget,
  method: M,
  request: MessageInitShape<M['input']>,
  timeoutMs: number = CHANGE_TIMEOUT_MS,
): Promise<MessageShape<M['output']>> {
  return onAny(target, async node => {
    await call(node, DESCRIBE, {}, QUERY_TIMEOUT_MS)
    return await call(node, method, request, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof MillraceError && error.code === 'UNREACHABLE')) throw error
      const message = `${error.message}, and may have applied the change: check before you retry`
      throw new MillraceError('CONNECTION_LOST', message, { cause: error })
    })
  })
}

/** One node of a {@link ClusterTarget}. */
interface NodeTarget {
  readonly url: string
  readonly credentials: Credentials
}

/** Tries each node in turn. Transient errors, such as those during an election, are retried for a few seconds. */
async function onAny<T>(target: ClusterTarget, make: (node: NodeTarget) => Promise<T>): Promise<T> {
  const { urls } = target
  const deadline = performance.now() + RETRY_WINDOW_MS
  for (;;) {
    let refusal: MillraceError | undefined
    let problem: string | undefined
    for (const url of urls) {
      try {
        return await withCurrentToken(target, credentials => make({ url, credentials }))
      } catch (error) {
        if (!(error instanceof MillraceError) || !error.retryable || error.outcome !== 'not_stored') throw error
        if (error.code !== 'UNREACHABLE') refusal = error
        else problem ??= connectionProblem(url, error.cause)
      }
    }
    if (refusal === undefined) throw unreachable(urls, problem)
    if (performance.now() > deadline) throw refusal
    await sleep(100)
  }
}

/** Retries once with a newer token if the token expired while the request was in flight, as the SDK does. */
async function withCurrentToken<T>(target: ClusterTarget, make: (credentials: Credentials) => Promise<T>): Promise<T> {
  const sent = await currentCredentials(target)
  try {
    return await make(sent)
  } catch (error) {
    const isRefused =
      error instanceof MillraceError && error.code === 'UNAUTHENTICATED' && error.outcome === 'not_stored'
    const newer = isRefused ? await currentCredentials(target, sent) : sent
    if (newer.headers.authorization === sent.headers.authorization) throw error
    return await make(newer)
  }
}

function unreachable(urls: readonly string[], problem: string | undefined): MillraceError {
  const where = urls.length === 1 ? (urls[0] ?? '') : `any of ${urls.join(', ')}`
  return new MillraceError(
    'UNREACHABLE',
    `no node answers at ${where}${problem ?? '; is the cluster running? (--url)'}`,
  )
}

/** Explains a failed connection to a listening server. Undefined if possibly nothing listens at the address. */
function connectionProblem(url: string, cause: unknown): string | undefined {
  const problem = dialProblem(cause)
  if (problem !== undefined) return `: ${problem}`
  const isCutOff = cause instanceof Error && 'code' in cause && cause.code === 'ECONNRESET'
  return isCutOff && url.startsWith('http:')
    ? ': the server ended the connection without an answer. If it speaks TLS, use https://'
    : undefined
}

async function call<M extends DescMethodUnary>(
  { url, credentials }: NodeTarget,
  { parent, name, input, output }: M,
  request: MessageInitShape<M['input']>,
  timeoutMs: number,
): Promise<MessageShape<M['output']>> {
  // Send enums as numbers, because an older node may name the values differently.
  const body = toJsonString(input, create(input, request), { enumAsInteger: true })
  const { status, body: text } = await responseOf(url, {
    url: `${url}/${parent.typeName}/${name}`,
    credentials,
    body,
    timeoutMs,
  })
  const answer = jsonOf(text)
  if (isOk(status) && answer !== undefined)
    return fromJson(output, answer, { ignoreUnknownFields: true }) as MessageShape<M['output']>
  throw errorIn(url, status, answer)
}

function responseOf(url: string, request: HttpCall): Promise<HttpResponse> {
  return callHttp(request).catch((cause: unknown) => {
    throw new MillraceError('UNREACHABLE', `${url} does not answer`, { cause })
  })
}

function errorIn(url: string, status: number, answer: JsonValue | undefined): MillraceError {
  const refusal = refusalIn(answer)
  if (refusal === undefined)
    return new MillraceError('INTERNAL', `${url} is not a Millrace node: it answered with status ${status}`)
  const { code, message, outcome, details } = refusal
  const field = UNKNOWN_FIELD.exec(message)?.[1]
  if (field !== undefined)
    return new MillraceError('UNSUPPORTED', `${url} does not know ${field} yet; upgrade all nodes`)
  return new MillraceError(isErrorCode(code) ? code : 'INTERNAL', message, { outcome, details })
}

function isOk(status: number): boolean {
  return status >= 200 && status < 300
}

/** Returns undefined if the text is not JSON. */
function jsonOf(text: string): JsonValue | undefined {
  try {
    return JSON.parse(text) as JsonValue
  } catch {
    return undefined
  }
}

interface Refusal {
  readonly code: string
  readonly message: string
  readonly outcome: MillraceError['outcome']
  readonly details: MillraceError['details']
}

/** An error response: in Connect's format, or in the plain format of a node that is still starting. */
interface ErrorBody {
  readonly details?: readonly { readonly type: string; readonly value: string }[]
  readonly error?: Refusal
}

/** Extracts the Millrace error from a response body. Undefined if the server is not a Millrace node. */
function refusalIn(answer: JsonValue | undefined): Refusal | undefined {
  if (typeof answer !== 'object' || answer === null) return undefined
  const { details = [], error } = answer as ErrorBody
  if (error !== undefined) return error
  const detail = Array.isArray(details) && details.find(({ type }) => type === ErrorDetailSchema.typeName)
  if (!detail) return undefined
  const sent = fromBinary(ErrorDetailSchema, Buffer.from(detail.value, 'base64'))
  const outcome = sent.outcome === Outcome.NOT_STORED ? 'not_stored' : 'unknown'
  return { code: sent.code, message: sent.message, outcome, details: decodeDetails(sent) }
}
