/** Handles requests to the client port: checks their origin, then passes them to Connect or to the plain routes. */
import type { IncomingMessage } from 'node:http'
import { LIMITS, MillraceError } from '@millrace/record'
import type { AccessControl } from '../../access/access-control.ts'
import type { UnauthenticatedConnections } from '../../access/unauthenticated-connections.ts'
import type { CallerLog } from '../../base/support/caller-log.ts'
import { header, hostOf, type NodeRequest, type NodeResponse } from '../../base/support/node-http.ts'
import { RoundRobin } from '../../core/append/plain-append.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { connectHandler, SERVICE_PREFIX } from '../connect/connect-handler.ts'
import { directStreams } from '../connect/direct-streams.ts'
import { sendError } from '../http/http-error.ts'
import {
  corsHeaders,
  judgeOrigin,
  type OriginFacts,
  type OriginRules,
  PREFLIGHT_HEADERS,
  REFUSED_ORIGIN_HEADERS,
} from '../http/origin-guard.ts'
import { isNavigation, sendErrorPage } from '../http/pages/error-page.ts'
import { splitUrl } from '../http/query.ts'
import { ROUTES } from '../http/routes/route-table.ts'
import { routeHandler } from '../http/routes/routes.ts'
import { OpenCalls } from './open-calls.ts'
import { PortEntrance } from './port-entrance.ts'
import { refuseCall } from './refused-call.ts'

/** HTTP methods allowed in CORS preflights. RPC services use POST, which is among them. */
const METHODS = [...new Set(ROUTES.map(({ method }) => method))].join(', ')

export function clientPortHandler(
  context: BrokerContext,
  control: AccessControl,
  rules: OriginRules,
  unauthenticated?: UnauthenticatedConnections,
): (request: NodeRequest, response: NodeResponse) => void {
  const roundRobin = new RoundRobin()
  const direct = directStreams(context)
  const connect = connectHandler(context, roundRobin)
  const routes = routeHandler(context, roundRobin)
  const entrance = new PortEntrance(control, unauthenticated)
  const calls = new OpenCalls(context.settings)
  return (request, response) => {
    if (
      !admit(context, control.log, rules, request, response) ||
      !checkCallHost(request, response) ||
      !checkExpected(request, response)
    ) {
      entrance.dismiss(request, response)
      return
    }
    const { path } = splitUrl(request.url ?? '/')
    entrance.enter(request, response, (access, hasBody) => {
      const { holds } = access
      const isKept = hasBody && calls.add(request, response, access)
      // A client can leave rejected calls open too, so bound them like unauthenticated calls.
      if (hasBody && !isKept) entrance.dismiss(request, response)
      // Unauthenticated calls have their own limits and must not use the memory budget of authenticated callers.
      if (!isKept) holds.end()
      // Reject even empty requests once the memory budget is overdrawn: small unread responses add up too.
      if (!holds.hasSpareRoom('request', 0)) access.refuse(holds.refusal())
      if (isKept && expectsContinue(request) && 'writeContinue' in response && isHttp1(request))
        response.writeContinue()
      const isCall = path.startsWith(SERVICE_PREFIX)
      if (isCall && (direct(request, response, path, access) || connect(request, response, path, access))) return
      // The route handler never rejects, so it need not be awaited.
      void routes(request, response, access)
    })
  }
}

/** Applies the origin rules. Returns false if the request has been answered, as a rejection or a preflight. */
export function admit(
  context: Pick<BrokerContext, 'counters'>,
  log: CallerLog,
  rules: OriginRules,
  request: NodeRequest,
  response: NodeResponse,
): boolean {
  const facts: OriginFacts = {
    method: request.method ?? 'GET',
    path: splitUrl(request.url ?? '/').path,
    host: hostOf(request),
    origin: header(request, 'origin'),
    secFetchSite: header(request, 'sec-fetch-site'),
    secFetchMode: header(request, 'sec-fetch-mode'),
  }
  if (isHealthCheck(facts)) return true
  const verdict = judgeOrigin(rules, facts)
  if (verdict.type === 'refused') {
    context.counters.refusedOrigins++
    log.warn({ ...facts }, 'a request was refused for its origin')
    const error = new MillraceError('FORBIDDEN_ORIGIN', verdict.message)
    refuseEarly(request, response, error, facts.origin === undefined ? {} : REFUSED_ORIGIN_HEADERS)
    return false
  }
  if (verdict.corsOrigin === undefined) return true
  for (const [name, value] of Object.entries(corsHeaders(verdict.corsOrigin))) response.setHeader(name, value)
  if (request.method !== 'OPTIONS') return true
  response.writeHead(204, { ...PREFLIGHT_HEADERS, 'access-control-allow-methods': METHODS })
  response.end()
  return false
}

/**
 * Load balancers send health checks in HTTP/1.0, without Host. Browsers never do, so the request is not from a page.
 */
function isHealthCheck({ path, host, origin, secFetchSite }: OriginFacts): boolean {
  if (path !== '/livez' && path !== '/readyz') return false
  return (host ?? '') === '' && origin === undefined && secFetchSite === undefined
}

/** Refuses a request whose body was not read. */
function refuseEarly(
  request: NodeRequest,
  response: NodeResponse,
  error: MillraceError,
  more: Readonly<Record<string, string>> = {},
): void {
  // Closes the connection after the answer, since the rest of the body is not read.
  const headers = request.httpVersionMajor === 1 ? { ...more, connection: 'close' } : more
  if ((request.url ?? '').startsWith(SERVICE_PREFIX)) refuseCall(response, error, headers)
  else if (isNavigation(request)) sendErrorPage(response, error, headers)
  else sendError(response, error, headers)
}

/**
 * Rejects an RPC whose Host is not valid in a URL, on which connect-node would throw. Returns false if the request was
 * rejected.
 */
function checkCallHost(request: NodeRequest, response: NodeResponse): boolean {
  const host = hostOf(request) ?? ''
  if (!splitUrl(request.url ?? '/').path.startsWith(SERVICE_PREFIX) || URL.canParse(`http://${host}`)) return true
  const message = `Host ${JSON.stringify(host)} is not a valid host and port`
  refuseEarly(request, response, new MillraceError('INVALID_ARGUMENT', message))
  return false
}

function expectsContinue(request: NodeRequest): boolean {
  return header(request, 'expect')?.toLowerCase() === '100-continue'
}

/** Rejects `Expect: 100-continue` for an oversized body. Returns false if the request was rejected. */
function checkExpected(request: NodeRequest, response: NodeResponse): boolean {
  if (!expectsContinue(request)) return true
  const size = Number(header(request, 'content-length') ?? 0)
  // Allow twice the record set limit, to cover base64 in Connect's JSON encoding.
  const max = LIMITS.recordSetBytesMax * 2
  if (size > max) {
    const message = `body bytes: ${size} is above the limit of ${LIMITS.recordSetBytesMax} (recordSetBytesMax)`
    const details = { limit: 'recordSetBytesMax', size, max: LIMITS.recordSetBytesMax }
    refuseEarly(request, response, new MillraceError('RECORD_TOO_LARGE', message, { details }))
    return false
  }
  return true
}

function isHttp1(request: NodeRequest): request is IncomingMessage {
  return request.httpVersionMajor === 1
}
