/** The admin port: /metrics, /livez, /readyz. It has the same rules for Host and Origin as the client port. */
import { Permission } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { AccessControl } from '../../access/access-control.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { releaseOn } from '../../access/release-on.ts'
import type { UnauthenticatedConnections } from '../../access/unauthenticated-connections.ts'
import { closedSignal, type NodeRequest, type NodeResponse } from '../../base/support/node-http.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { RouteError, sendError } from '../http/http-error.ts'
import type { OriginRules } from '../http/origin-guard.ts'
import { splitUrl } from '../http/query.ts'
import { livezRoute, readyzRoute } from '../http/routes/health.ts'
import type { Metrics } from '../metrics/metrics.ts'
import { admit } from './client-port.ts'
import { type Listener, type ListenerOptions, listenHttp } from './http-listener.ts'
import { PortEntrance } from './port-entrance.ts'
import type { PortHandler } from './port-handler.ts'

const CONNECTIONS_MAX = 64

/** @throws StartError PORT_IN_USE, ADDRESS_UNAVAILABLE */
export function listenAdmin(
  options: Pick<ListenerOptions, 'address' | 'tls' | 'unauthenticated' | 'handle' | 'log'>,
): Promise<Listener> {
  const limits = { connectionsMax: CONNECTIONS_MAX, streamsPerConnectionMax: CONNECTIONS_MAX }
  return listenHttp({ ...options, ...limits, name: 'admin' })
}

export function adminPortHandler(
  context: BrokerContext,
  control: AccessControl,
  metrics: Metrics,
  rules: OriginRules,
  unauthenticated?: UnauthenticatedConnections,
): PortHandler {
  const entrance = new PortEntrance(control, unauthenticated)
  return (request, response) => {
    // Discard any request body: no admin route reads one.
    request.resume()
    if (!admit(context, control.log, rules, request, response)) {
      entrance.dismiss(request, response)
      return
    }
    entrance.enter(request, response, access => {
      answer(context, control, access, metrics, request, response).catch((error: unknown) => {
        if (!(error instanceof MillraceError)) context.log.error({ err: error }, 'a route of the admin port failed')
        sendError(response, error)
      })
    })
  }
}

async function answer(
  context: BrokerContext,
  control: AccessControl,
  access: CallAccess,
  metrics: Metrics,
  request: NodeRequest,
  response: NodeResponse,
): Promise<void> {
  const { path } = splitUrl(request.url ?? '/')
  switch (path) {
    case '/metrics': {
      access.require(Permission.MONITOR)
      const text = await metrics.render()
      // Use a separate memory budget, so that a caller that has exhausted its client port budget can still read the
      // metrics.
      const held = control.held.of(`${access.identity || access.address} at the admin port`)
      releaseOn(closedSignal(response), held.hold('answer', text.length))
      response.writeHead(200, { 'content-type': metrics.contentType })
      response.end(text)
      return
    }
    case '/livez':
      livezRoute(response)
      return
    case '/readyz':
      readyzRoute({ context, access, response })
      return
    default:
      sendError(response, new RouteError(404, `no route ${path}; there are /metrics, /livez and /readyz`))
  }
}
