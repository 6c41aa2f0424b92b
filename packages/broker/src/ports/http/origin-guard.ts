/**
 * Protects a broker without authentication from web pages: checks Host, Origin and Sec-Fetch-Site of every request
 * before routing. Pure.
 *
 * Prevents two attacks. Cross-origin requests that need no preflight are rejected by Origin and Sec-Fetch-Site, which
 * pages cannot forge. DNS rebinding, where an attacker's host name resolves to 127.0.0.1, fails because loopback
 * listeners accept only loopback names in Host.
 *
 * Behind a proxy, the node cannot see the browser's scheme and may not see its host, so Sec-Fetch-Site takes
 * precedence. Browsers omit that header for non-TLS addresses other than localhost.
 */
import { isIP } from 'node:net'
import { isLoopbackHost } from '../../base/config/address.ts'
import { STREAM_ANSWER_HEADERS, STREAM_REQUEST_HEADERS } from './streams/stream-headers.ts'

export interface OriginRules {
  /** The listener's own address is a loopback address. */
  readonly loopback: boolean
  /** The host name that this node advertises to clients. */
  readonly advertisedHost?: string
  /** `http.allowedHosts`: more names of this node, without port. */
  readonly allowedHosts: readonly string[]
  /** Origins allowed to make cross-origin requests (`http.allowedOrigins`). */
  readonly allowedOrigins: readonly string[]
}

export interface OriginFacts {
  readonly method: string
  /** The request path, without the query. */
  readonly path: string
  readonly host: string | undefined
  readonly origin: string | undefined
  readonly secFetchSite: string | undefined
  readonly secFetchMode: string | undefined
}

export type OriginVerdict =
  /** An allowed request's `corsOrigin`, if set, is the origin for which the response carries CORS headers. */
  { readonly type: 'allowed'; readonly corsOrigin?: string } | { readonly type: 'refused'; readonly message: string }

export function judgeOrigin(rules: OriginRules, facts: OriginFacts): OriginVerdict {
  const hostName = nameOf(facts.host)
  if (hostName === undefined) return refused(`Host ${JSON.stringify(facts.host ?? '')} is not a host name`)
  if (!hostIsKnown(rules, hostName, facts)) {
    return refused(
      `Host ${JSON.stringify(facts.host)} is not a name of this node; use localhost or add it to http.allowedHosts`,
    )
  }
  const { origin, secFetchSite: site } = facts
  if (origin !== undefined && rules.allowedOrigins.includes(origin)) return { type: 'allowed', corsOrigin: origin }
  if (site === 'same-origin' || isLink(facts)) return { type: 'allowed' }
  if (site !== undefined && site !== 'none') {
    const who = origin === undefined ? 'a page of another site asks' : `Origin ${JSON.stringify(origin)} is not allowed`
    return refused(`${who} (Sec-Fetch-Site: ${site}); add its origin to http.allowedOrigins`)
  }
  if (origin === undefined || isOwnOrigin(rules, facts.host, origin)) return { type: 'allowed' }
  return refused(`Origin ${JSON.stringify(origin)} is not allowed; add it to http.allowedOrigins`)
}

/**
 * Whether the request is a navigation to the front page. That is safe cross-site: the linking site cannot read the
 * response.
 */
function isLink({ method, path, origin, secFetchMode }: OriginFacts): boolean {
  return method === 'GET' && path === '/' && secFetchMode === 'navigate' && origin === undefined
}

/**
 * Whether a web page came from this node, judging by its origin's host. TLS may have ended at a proxy, so http and
 * https both match.
 */
function isOwnOrigin({ allowedHosts }: OriginRules, host: string | undefined, origin: string): boolean {
  const page = URL.parse(origin)
  if (page === null || !/^https?:$/.test(page.protocol)) return false
  // Parse both as URLs, so that default ports are normalised away.
  if (page.host === URL.parse(`${page.protocol}//${host}`)?.host) return true
  return isNamed(allowedHosts, page.hostname)
}

function isNamed(names: readonly string[], hostName: string): boolean {
  return names.some(name => name.toLowerCase() === hostName)
}

/**
 * Loopback listeners accept loopback names only. Other listeners may be addressed by names that the node does not know,
 * except by browsers, which send Origin or Sec-Fetch-Site.
 */
function hostIsKnown(rules: OriginRules, hostName: string, facts: OriginFacts): boolean {
  const { advertisedHost = '', allowedHosts } = rules
  if (advertisedHost.toLowerCase() === hostName || isNamed(allowedHosts, hostName)) return true
  if (isLoopbackHost(hostName)) return true
  if (rules.loopback) return false
  const fromBrowser = facts.origin !== undefined || facts.secFetchSite !== undefined
  return !fromBrowser || isIP(hostName) !== 0
}

/** Host without port and brackets, in lower case; undefined if it is absent or malformed. */
function nameOf(host: string | undefined): string | undefined {
  const match = /^(?:\[([0-9a-f:.]+)\]|([a-z0-9._-]+))(?::\d{1,5})?$/i.exec(host ?? '')
  return (match?.[1] ?? match?.[2])?.toLowerCase()
}

function refused(message: string): OriginVerdict {
  return { type: 'refused', message }
}

/**
 * Response headers for a refused origin. The allowed-origin value is really advice: the browser quotes the mismatching
 * value in its console, where the page's developer sees it.
 */
export const REFUSED_ORIGIN_HEADERS: Readonly<Record<string, string>> = {
  'access-control-allow-origin': 'add-the-origin-to-http.allowedOrigins-or-start-millrace-dev-with--allow-origin',
}

/** Headers of answers to an allowed origin, including preflights. */
export function corsHeaders(origin: string): Record<string, string> {
  return {
    'access-control-allow-origin': origin,
    'access-control-expose-headers': `grpc-status, grpc-message, grpc-status-details-bin, content-range, retry-after, connect-content-encoding, ${STREAM_ANSWER_HEADERS}`,
    vary: 'origin',
  }
}

/** Headers of answers to preflights, in addition to {@link corsHeaders}. */
export const PREFLIGHT_HEADERS: Readonly<Record<string, string>> = {
  'access-control-allow-headers': `authorization, content-type, accept, last-event-id, connect-protocol-version, connect-timeout-ms, grpc-timeout, x-grpc-web, x-user-agent, ${STREAM_REQUEST_HEADERS}`,
  'access-control-max-age': '7200',
}
