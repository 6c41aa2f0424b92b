/**
 * What one node says about itself and its cluster: unary Connect calls as JSON over HTTP/1.1. For the commands that
 * show or watch each node by itself, and for changes by an operator; records go through the SDK.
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
  ErrorDetailSchema,
  type NodeStatusResponse,
  Outcome,
} from '@millrace/proto'
import { isErrorCode, MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import { type ClusterTarget, currentCredentials, nodeUrl } from './cluster-target.ts'
import { callHttp, type HttpAnswer, type HttpCall } from './http-call.ts'

const { describeCluster: DESCRIBE, nodeStatus: STATUS } = ClusterService.method

const QUESTION_MS = 5_000
/** A node may pass a change on to the leader of the catalogue, and waits 10 s for it. */
export const CHANGE_MS = 12_000
/** How long a call may be refused for the moment: two elections. */
const PATIENCE_MS = 6_000

/**
 * @param credentials default: none
 * @throws MillraceError UNREACHABLE or the node's own error
 */
export function nodeStatus(url: string, credentials: Credentials = new Credentials()): Promise<NodeStatusResponse> {
  return call({ url, credentials }, STATUS, {}, QUESTION_MS)
}

/**
 * The status of a node that the cluster named; undefined if it does not answer.
 *
 * @param node whose status the node at `url` is to fetch, which an older one refuses. Default: its own
 * @throws MillraceError PERMISSION_DENIED
 */
export async function statusOf(target: ClusterTarget, url: string, node = 0): Promise<NodeStatusResponse | undefined> {
  const credentials = await currentCredentials(target)
  return await call({ url: nodeUrl(target, url), credentials }, STATUS, { node }, QUESTION_MS).catch(
    (error: unknown) => {
      if (error instanceof MillraceError && error.code === 'PERMISSION_DENIED') throw error
      return undefined
    },
  )
}

/** @throws as {@link ask} */
export function describeCluster(target: ClusterTarget): Promise<DescribeClusterResponse> {
  return ask(target, DESCRIBE, {})
}

/** With which provider the users of a cluster log in. */
export interface SignInOffer {
  readonly issuer: string
  readonly clientId: string
  readonly scopes: readonly string[]
  readonly redirectUri?: string | undefined
  readonly parameters?: Readonly<Record<string, string>> | undefined
}

/** @returns undefined if the cluster offers no login. @throws as {@link ask} */
export function signInOffer(target: ClusterTarget): Promise<SignInOffer | undefined> {
  return onAny(target, async ({ url, credentials }) => {
    const { status, body } = await answerOf(url, { url: `${url}/v1/sign-in`, credentials, timeoutMs: QUESTION_MS })
    // A node of an older version may ask for a token before it looks at the path.
    if (status === 404 || status === 401) return undefined
    const answer = jsonOf(body)
    const { issuer, clientId, scopes, redirectUri, parameters } = (answer ?? {}) as Partial<SignInOffer>
    if (isOk(status) && typeof issuer === 'string' && typeof clientId === 'string' && Array.isArray(scopes))
      return { issuer, clientId, scopes, redirectUri, parameters }
    throw errorIn(url, status, answer)
  })
}

/** Whether the node serves: /readyz of its admin port. */
export async function isReady(adminUrl: string, credentials: Credentials): Promise<boolean> {
  const { status } = await callHttp({ url: `${adminUrl}/readyz`, credentials, timeoutMs: QUESTION_MS })
  return isOk(status)
}

/**
 * Makes a call that changes nothing, on the first node that answers.
 *
 * @throws MillraceError UNREACHABLE when no node answers, or the last refusal
 */
export function ask<M extends DescMethodUnary>(
  target: ClusterTarget,
  method: M,
  request: MessageInitShape<M['input']>,
): Promise<MessageShape<M['output']>> {
  return onAny(target, node => call(node, method, request, QUESTION_MS))
}

/**
 * Makes a call that must not be made twice, on the first node that answers a question. Another one gets it only where that
 * node refuses it.
 *
 * @throws as {@link ask}; CONNECTION_LOST where nobody can tell whether it was done
 */
export function change<M extends DescMethodUnary>(
  target: ClusterTarget,
  method: M,
  request: MessageInitShape<M['input']>,
  timeoutMs: number = CHANGE_MS,
): Promise<MessageShape<M['output']>> {
  return onAny(target, async node => {
    await call(node, DESCRIBE, {}, QUESTION_MS)
    return await call(node, method, request, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof MillraceError && error.code === 'UNREACHABLE')) throw error
      const message = `${error.message}, and may have done what it was asked for: look before you try again`
      throw new MillraceError('CONNECTION_LOST', message, { cause: error })
    })
  })
}

/** One node of a {@link ClusterTarget}. */
interface NodeTarget {
  readonly url: string
  readonly credentials: Credentials
}

/** What is refused for the moment only, such as while a leader is elected, is tried again for a few seconds. */
async function onAny<T>(target: ClusterTarget, make: (node: NodeTarget) => Promise<T>): Promise<T> {
  const { urls } = target
  const deadline = performance.now() + PATIENCE_MS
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

/** A token may end on its way. If there is a newer one by then, the call is made again with that, as in the SDK. */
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

/** Why something that listens there does not answer; undefined if there may be nothing. */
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
  // An older node may have other names.
  const body = toJsonString(input, create(input, request), { enumAsInteger: true })
  const { status, body: text } = await answerOf(url, {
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

/** @throws MillraceError UNREACHABLE */
function answerOf(url: string, request: HttpCall): Promise<HttpAnswer> {
  return callHttp(request).catch((cause: unknown) => {
    throw new MillraceError('UNREACHABLE', `${url} does not answer`, { cause })
  })
}

function errorIn(url: string, status: number, answer: JsonValue | undefined): MillraceError {
  const refusal = refusalIn(answer)
  if (refusal === undefined)
    return new MillraceError('INTERNAL', `${url} is not a Millrace node: it answered with status ${status}`)
  const { code, message, outcome, details } = refusal
  return new MillraceError(isErrorCode(code) ? code : 'INTERNAL', message, { outcome, details })
}

function isOk(status: number): boolean {
  return status >= 200 && status < 300
}

/** Undefined: it is something else. */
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

/** As Connect answers, or as a node that starts does, which has no services yet. */
interface ErrorBody {
  readonly details?: readonly { readonly type: string; readonly value: string }[]
  readonly error?: Refusal
}

/** The error of a node, which everything that a node refuses carries; undefined: something else answers there. */
function refusalIn(answer: JsonValue | undefined): Refusal | undefined {
  if (typeof answer !== 'object' || answer === null) return undefined
  const { details = [], error } = answer as ErrorBody
  if (error !== undefined) return error
  const detail = Array.isArray(details) && details.find(({ type }) => type === ErrorDetailSchema.typeName)
  if (!detail) return undefined
  const { outcome, ...rest } = fromBinary(ErrorDetailSchema, Buffer.from(detail.value, 'base64'))
  return { ...rest, outcome: outcome === Outcome.NOT_STORED ? 'not_stored' : 'unknown' }
}
