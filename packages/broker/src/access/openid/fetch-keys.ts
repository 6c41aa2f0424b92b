/**
 * Fetches a provider's signing keys from `keysUrl`, or through its discovery document (OpenID Connect Discovery 1.0).
 */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { get as httpGet, type IncomingMessage } from 'node:http'
import { get as httpsGet, type RequestOptions } from 'node:https'
import { dialProblem, plainToken, readMaterial } from '@millrace/credentials'
import type { ProviderConfig } from '../../base/config/node-config.ts'
import { isExposed } from '../../base/config/openid-settings.ts'
import { httpUrl } from '../../base/config/setting-rules.ts'
import { type SigningKey, signingKeysIn } from './signing-key.ts'
import { shown } from './token-checks.ts'

export interface Published {
  readonly keys: readonly SigningKey[]
  /** Origins of the provider endpoints that the console calls. */
  readonly origins: readonly string[]
}

const ANSWER_BYTES_MAX = 1_048_576

/**
 * Re-reads the CA and bearer token files on each fetch, since they are rotated.
 * @throws Error naming the URL and the cause
 */
export async function fetchKeys(provider: ProviderConfig, signal: AbortSignal): Promise<Published> {
  const { keysUrl, bearerFile } = provider
  const options = { ...trustOf(provider), signal }
  if (keysUrl !== undefined) {
    const token = bearerFile === undefined ? undefined : plainToken(await readFile(bearerFile, 'utf8'))
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` }
    return { keys: await get(keysUrl, { ...options, headers }, signingKeysIn), origins: [] }
  }
  const discovery = `${provider.issuer.replace(/\/$/, '')}/.well-known/openid-configuration`
  const { url, origins } = await get(discovery, options, answer => endpointsIn(provider, answer))
  return { keys: await get(url, options, signingKeysIn), origins }
}

/** @throws Error if the file of `ca` cannot be used */
export function trustOf({ ca }: ProviderConfig): { readonly ca?: string } {
  return ca === undefined ? {} : readMaterial({ ca }, 'auth.openid.')
}

function endpointsIn(
  { issuer, plaintext }: ProviderConfig,
  answer: unknown,
): { readonly url: string; readonly origins: readonly string[] } {
  const document: Readonly<Record<string, unknown>> = { ...(typeof answer === 'object' && answer) }
  if (document.issuer !== issuer)
    throw new Error(`the issuer there is ${shown(document.issuer)}, and auth.openid must have exactly that`)
  const url = document.jwks_uri
  if (!isUrl(url)) throw new Error(`jwks_uri is ${shown(url)}, and must be a URL`)
  const isWeaker = isExposed(url) || (new URL(issuer).protocol === 'https:' && new URL(url).protocol !== 'https:')
  if (isWeaker && !plaintext) throw new Error(`jwks_uri is ${shown(url)}, and must begin with https://`)
  const origins = [document.token_endpoint, document.revocation_endpoint].filter(isUrl).map(one => new URL(one).origin)
  return { url, origins }
}

function isUrl(value: unknown): value is string {
  return typeof value === 'string' && httpUrl(value)
}

/** Kubernetes responds with 406 unless the Accept header lists the JWK Set media type (RFC 7517, section 8.5). */
const ACCEPT = 'application/json, application/jwk-set+json'

/** Fetches JSON without following redirects, which could lead to a URL without TLS. */
async function get<T>(url: string, options: RequestOptions, read: (answer: unknown) => T): Promise<T> {
  try {
    const target = new URL(url)
    // Disable keep-alive: the provider may close a long-idle connection just as it is reused.
    const headers = { ...options.headers, accept: ACCEPT, connection: 'close', 'user-agent': 'millrace' }
    const request = (target.protocol === 'https:' ? httpsGet : httpGet)(target, { ...options, headers })
    // Ignore later request errors: they also fail the response stream, which reports them.
    request.on('error', () => undefined)
    // The wait needs its own signal: after status 101, a request emits neither `response` nor `error`, even when
    // aborted.
    const [response] = (await once(request, 'response', { signal: options.signal })) as [IncomingMessage]
    return read(await jsonOf(response))
  } catch (error) {
    throw new Error(`${url}: ${options.signal?.aborted === true ? 'no answer in time' : reasonOf(error)}`)
  }
}

async function jsonOf(response: IncomingMessage): Promise<unknown> {
  if (response.statusCode !== 200) {
    response.destroy()
    const { location } = response.headers
    const redirect = location === undefined ? '' : `, and the redirect to ${shown(location)} is not followed`
    throw new Error(`the answer has status ${response.statusCode}${redirect}`)
  }
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > ANSWER_BYTES_MAX) throw new Error(`the answer has more than ${ANSWER_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  try {
    return JSON.parse(new TextDecoder().decode(Buffer.concat(chunks)))
  } catch {
    throw new Error(`the answer is not JSON; its content-type is ${shown(response.headers['content-type'])}`)
  }
}

function reasonOf(error: unknown): string {
  const ofTls = dialProblem(error)
  if (ofTls !== undefined)
    return ofTls.replace('(tls.ca, --ca)', '(ca in auth.openid)').replace(', or set tls.cert there', '')
  // Where a host has several addresses, the error has no message of its own.
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join('; ')
  return error instanceof Error ? error.message : String(error)
}
