/**
 * HTTP requests to an OpenID provider; `fetch` is not used because it accepts no custom CA. They follow no redirects,
 * and never carry the cluster's credentials.
 */
import { type IncomingMessage, request as plainRequest } from 'node:http'
import { request as secureRequest } from 'node:https'
import { getCACertificates } from 'node:tls'
import { dialProblem } from '@millrace/credentials'
import { CliError, describeError, errorCodeOf } from '../terminal/cli-error.ts'
import type { ExitCode } from '../terminal/exit-code.ts'
import { printable } from '../terminal/printable.ts'
import type { ProviderTrust } from './login-file.ts'

const REQUEST_MS = 10_000
const ANSWER_BYTES_MAX = 1 << 20
const LOOPBACK = /^(?:localhost|\[::1\]|127(?:\.\d+){3})$/

/** The provider has not answered, or has failed. It may work again later. */
export class ProviderUnavailable extends CliError {}

export interface ProviderRequest {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly body?: URLSearchParams | undefined
}

export interface Cancellation {
  /** Aborts the request at any time. */
  readonly signal?: AbortSignal | undefined
  /** Aborts the request only if it has not been sent, so that no response is lost. */
  readonly unlessSent?: AbortSignal | undefined
}

/**
 * Parses a URL supplied by the cluster or provider.
 *
 * @throws CliError if the URL is not safe to call or open
 */
export function providerUrl(text: string, trust: ProviderTrust): URL {
  const url = URL.parse(text)
  if (url?.protocol !== 'https:' && url?.protocol !== 'http:')
    throw new CliError(`the provider's address "${printable(text)}" is not an http:// or https:// URL`)
  requireTls('provider', url, trust)
  return url
}

/** @throws CliError for http:// beyond this machine, unless the user has accepted that */
export function requireTls(
  what: 'provider' | 'node',
  url: URL,
  { plaintext }: ProviderTrust,
  exitCode?: ExitCode,
): void {
  if (url.protocol === 'https:' || plaintext || LOOPBACK.test(url.hostname)) return
  const risk = `others on the network could read your ${what === 'provider' ? 'password and tokens' : 'token'}`
  throw new CliError(`the ${what} at ${url.origin} does not use TLS, so ${risk}; --plaintext accepts that`, exitCode)
}

/** @throws ProviderUnavailable; CliError for an address that is not allowed */
export async function callProvider(
  address: string,
  { method, headers, body }: ProviderRequest,
  trust: ProviderTrust,
  { signal, unlessSent }: Cancellation,
): Promise<Response> {
  const url = providerUrl(address, trust)
  const timeout = AbortSignal.timeout(REQUEST_MS)
  const request = (url.protocol === 'https:' ? secureRequest : plainRequest)(url, {
    method,
    headers: { ...headers, connection: 'close' },
    signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
    ...(trust.ca !== undefined && { ca: [...getCACertificates(), trust.ca] }),
  })
  const abortUnsent = (): void => void request.destroy(new Error('there is no connection yet'))
  unlessSent?.addEventListener('abort', abortUnsent)
  request.once('finish', () => unlessSent?.removeEventListener('abort', abortUnsent))
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once('response', resolve).on('error', reject).end(body?.toString())
      if (unlessSent?.aborted) abortUnsent()
    })
    return await wholeResponse(response)
  } catch (cause) {
    const reason = timeout.aborted ? `no answer within ${REQUEST_MS / 1000} s` : reasonOf(cause)
    throw new ProviderUnavailable(`the provider at ${url.origin} cannot be reached: ${reason}`, undefined, { cause })
  } finally {
    unlessSent?.removeEventListener('abort', abortUnsent)
    request.destroy()
  }
}

async function wholeResponse(response: IncomingMessage): Promise<Response> {
  const { statusCode: status = 0, headers } = response
  if (status >= 500 || status === 429) throw new Error(`it answers with status ${status}`)
  const pieces: Buffer[] = []
  let bytes = 0
  for await (const piece of response as AsyncIterable<Buffer>) {
    bytes += piece.length
    if (bytes > ANSWER_BYTES_MAX) throw new Error('its answer has more than 1 MiB')
    pieces.push(piece)
  }
  const body = bytes === 0 ? null : Buffer.concat(pieces)
  return new Response(body, { status, headers: { 'content-type': headers['content-type'] ?? '' } })
}

function reasonOf(error: unknown): string {
  const problem = dialProblem(error)?.replace('tls.ca, --ca', 'millrace login --provider-ca FILE')
  // Show the TLS advice only if it is about the CA. The other advice concerns Millrace nodes, not OpenID providers.
  if (problem?.includes('--provider-ca')) return problem
  // A host with several addresses fails with a code and no message.
  return error instanceof AggregateError ? String(errorCodeOf(error)) : describeError(error)
}
