/** Calls the node that served this page, and no other. At most two calls run at a time: browsers have few connections. */
import { noteAccepted, replaceRefused } from '../auth/account.ts'
import { ProviderError, type ProviderSettings } from '../auth/provider.ts'
import { token } from '../auth/token.ts'
import type { Answer, Method, Name, Request } from './wire.ts'

const CALLS_MAX = 2
const TIMEOUT_MS = 15_000

/** Error codes that a retry cannot fix. */
const FINAL_CODES: readonly string[] = [
  'UNAUTHENTICATED',
  'PERMISSION_DENIED',
  'INVALID_ARGUMENT',
  'INVALID_NAME',
  'OFFSET_OUT_OF_RANGE',
  'UNKNOWN_TOPIC',
  'UNKNOWN_PARTITION',
  'TOPIC_REPLACED',
  'UNSUPPORTED',
]

export class CallError extends Error {
  /** The Millrace error code, such as `UNKNOWN_TOPIC`. */
  readonly code: string
  /** True if the outcome is unknown: the request may have taken effect despite the error. */
  readonly isUnknown: boolean

  constructor(code: string, message: string, isUnknown = false) {
    super(message)
    this.name = 'CallError'
    this.code = code
    this.isUnknown = isUnknown
  }

  /** Whether the same call may succeed when the cluster has recovered. */
  get isRetryable(): boolean {
    return !FINAL_CODES.includes(this.code)
  }
}

export async function call<S extends Name, M extends Method<S>>(
  service: S,
  method: M,
  request: Request<S, M>,
  signal?: AbortSignal,
): Promise<Answer<S, M>> {
  const path = `millrace.v1alpha1.${service}/${method.charAt(0).toUpperCase()}${method.slice(1)}`
  return (await send({ method: 'POST', path, body: request, signal })) as Answer<S, M>
}

/**
 * Calls a REST route below `/v1/`.
 * @throws CallError
 */
export function route<T>(method: string, path: string, body?: object, signal?: AbortSignal): Promise<T> {
  return send({ method, path: `v1/${path}`, body, signal }) as Promise<T>
}

/**
 * Calls a REST route that may block for up to `waitMs`.
 * @throws CallError
 */
export async function slowRoute(method: string, path: string, waitMs: number): Promise<void> {
  await send({ method, path: `v1/${path}`, timeoutMs: waitMs + TIMEOUT_MS })
}

/**
 * Fetches the cluster's OpenID provider settings. Undefined if it has no provider.
 * @throws CallError
 */
export async function providerSettings(signal: AbortSignal): Promise<ProviderSettings | undefined> {
  const { status, body } = await exchange({ method: 'GET', path: 'v1/sign-in', signal }, '')
  // Older nodes ask for a token before they look for the route.
  if (status === 404 || status === 401) return undefined
  if (status !== 200) throw errorOf(body, status)
  return body as ProviderSettings
}

/** Joins names into a URL path, escaping each one. */
export function pathOf(...names: readonly string[]): string {
  return names.map(encodeURIComponent).join('/')
}

interface HttpRequest {
  readonly method: string
  readonly path: string
  readonly body?: object | undefined
  readonly signal?: AbortSignal | undefined
  readonly timeoutMs?: number
}

interface HttpAnswer {
  readonly status: number
  readonly body: unknown
}

async function send(request: HttpRequest): Promise<unknown> {
  const { status, body } = await withCallSlot(async () => {
    const sent = token()
    const answer = await exchange(request, sent)
    // A request that got a 401 had no effect, so it is safe to retry.
    return answer.status === 401 && (await hasOtherToken(sent)) ? exchange(request, token()) : answer
  })
  if (status === 401) emit('signedout')
  if (status >= 300) throw errorOf(body, status)
  noteAccepted()
  return body
}

/** @throws CallError PROVIDER_UNREACHABLE, which is retryable: open views resume when the provider recovers */
async function hasOtherToken(refused: string): Promise<boolean> {
  try {
    return await replaceRefused(refused)
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error
    throw new CallError('PROVIDER_UNREACHABLE', `Your sign-in has to be renewed. ${error.message}`)
  }
}

async function exchange(request: HttpRequest, bearer: string): Promise<HttpAnswer> {
  const { method, path, body, signal, timeoutMs = TIMEOUT_MS } = request
  signal?.throwIfAborted()
  const limit = AbortSignal.timeout(timeoutMs)
  try {
    const response = await fetch(path, {
      method,
      headers: {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...(bearer !== '' && { authorization: `Bearer ${bearer}` }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
      signal: signal === undefined ? limit : AbortSignal.any([signal, limit]),
    })
    emit('reached')
    return { status: response.status, body: await response.json() }
  } catch (error) {
    if (signal?.aborted) throw error
    emit('unreached')
    const why = limit.aborted ? `no answer within ${timeoutMs / 1_000} s` : 'the node does not answer'
    throw new CallError('UNREACHABLE', why, method !== 'GET')
  }
}

type ConnectionEvent = 'reached' | 'unreached' | 'signedout'

/**
 * Subscribes to a page-wide connectivity or sign-out event.
 * @returns a function that unsubscribes
 */
export function onConnectionEvent(event: ConnectionEvent, listen: () => void): () => void {
  document.addEventListener(event, listen)
  return () => document.removeEventListener(event, listen)
}

function emit(event: ConnectionEvent): void {
  document.dispatchEvent(new Event(event))
}

let running = 0
const waiting: (() => void)[] = []

async function withCallSlot<T>(run: () => Promise<T>): Promise<T> {
  if (running >= CALLS_MAX) await new Promise<void>(resolve => waiting.push(resolve))
  else running++
  try {
    return await run()
  } finally {
    const next = waiting.shift()
    if (next === undefined) running--
    else next()
  }
}

interface ErrorBody {
  readonly error?: { readonly code: string; readonly message: string; readonly outcome?: string }
  readonly code?: string
  readonly message?: string
  readonly details?: readonly { readonly value: string }[]
}

/**
 * Parses an error response. REST routes have the error code in the body; Connect services have it in an ErrorDetail.
 */
function errorOf(body: unknown, status: number): CallError {
  const { error, code = `HTTP ${status}`, message = '', details = [] } = (body ?? {}) as ErrorBody
  if (error !== undefined) return new CallError(error.code, error.message, error.outcome === 'unknown')
  const [detail] = details
  if (detail === undefined) return new CallError(code.toUpperCase(), message)
  // A binary ErrorDetail starts with its code (tag, length, text). The outcome field follows, unless the outcome is
  // unknown.
  const bytes = atob(detail.value.replaceAll('-', '+').replaceAll('_', '/'))
  const end = 2 + bytes.charCodeAt(1)
  return new CallError(bytes.slice(2, end), message, bytes.charCodeAt(end) !== 0x10)
}
