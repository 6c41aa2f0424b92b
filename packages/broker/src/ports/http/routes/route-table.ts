/** The plain HTTP routes of the client port, each with its required permission. */

import { Permission } from '@millrace/proto'
import { consoleFile, consolePage } from '../pages/console-page.ts'
import { frontPage } from '../pages/front-page.ts'
import type { RouteCall } from '../route-call.ts'
import { appendToStreamRoute, createStreamRoute, deleteStreamRoute } from '../streams/change-routes.ts'
import { describeStreamRoute, readStreamRoute } from '../streams/read-routes.ts'
import { STREAMS_PREFIX } from '../streams/stream-path.ts'
import { appendAllRoute } from './append-all-route.ts'
import { appendRoute } from './append-route.ts'
import { clusterRoute } from './cluster-route.ts'
import { describeErasureRoute, eraseRoute } from './erasure-routes.ts'
import { cancelFlowRoute, describeFlowRoute, finishFlowRoute, listFlowsRoute } from './flow-routes.ts'
import { blockedKeysRoute, pauseKeyRoute, resumeKeyRoute } from './group-key-routes.ts'
import {
  alterGroupRoute,
  createGroupRoute,
  deleteGroupRoute,
  describeGroupRoute,
  dropRoute,
  listGroupsRoute,
  openRecordsRoute,
  releaseRoute,
  retryNowRoute,
  retryRoute,
  seekRoute,
  takeBackRoute,
  takeRoute,
} from './group-routes.ts'
import { livezRoute, readyzRoute } from './health.ts'
import { cancelRoute, findRoute } from './job-routes.ts'
import { latestRoute } from './latest-route.ts'
import { readRoute } from './read-route.ts'
import { cancelScheduleRoute, cancelSchedulesRoute, listSchedulesRoute } from './schedule-routes.ts'
import { settleRoute } from './settle-route.ts'
import { signInRoute } from './sign-in-route.ts'
import { alterRoute, createRoute, deleteRoute, describeRoute, listRoute, trimRoute } from './topic-routes.ts'

export interface Route {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'POST' | 'PATCH' | 'DELETE' | 'OPTIONS'
  readonly path: string
  /** If set, the route matches only requests whose Accept header lists this media type. */
  readonly accepts?: string
  /** The required permission. Undefined for a public route. */
  readonly needs: Permission | undefined
  /** The handler reads the request's body. Without this, a body with content is refused, unless the route is public. */
  readonly hasBody?: true
  /** The topic or consumer group is named in the body, so the handler checks the permission. */
  readonly isNameInBody?: true
  /** Rate limiting is left to the RPC method that the route calls. */
  readonly isCountedByMethod?: true
  readonly handle: (call: RouteCall) => void | Promise<void>
}

const { APPEND, READ, CONSUME, MANAGE, ERASE, MONITOR, KNOWN, KNOW_TOPIC } = Permission

const TOPIC = '/v1/topics/{topic}'
const FLOW = `${TOPIC}/flows/{id}`
const GROUP = `${TOPIC}/groups/{group}`

const STREAM = `${STREAMS_PREFIX}{topic}/{stream}`

/** The Durable Streams protocol. The name of a stream is the whole rest of the path, and permissions are for that stream. */
export const STREAM_ROUTES: readonly Route[] = [
  { method: 'GET', path: STREAM, needs: READ, handle: readStreamRoute },
  { method: 'HEAD', path: STREAM, needs: READ, handle: describeStreamRoute },
  { method: 'PUT', path: STREAM, needs: APPEND, hasBody: true, handle: createStreamRoute },
  { method: 'POST', path: STREAM, needs: APPEND, hasBody: true, handle: appendToStreamRoute },
  { method: 'DELETE', path: STREAM, needs: APPEND, handle: deleteStreamRoute },
  { method: 'OPTIONS', path: STREAM, needs: undefined, handle: streamOptionsRoute },
]

export const STREAM_METHODS: readonly string[] = STREAM_ROUTES.map(({ method }) => method)

/** Answers a plain OPTIONS request. CORS preflights of allowed origins are answered earlier. */
function streamOptionsRoute({ response }: RouteCall): void {
  response.writeHead(204, { allow: STREAM_METHODS.join(', ') })
  response.end()
}

export const ROUTES: readonly Route[] = [
  { method: 'GET', path: '/', accepts: 'text/html', needs: undefined, handle: consolePage },
  { method: 'GET', path: '/', needs: KNOWN, handle: frontPage },
  { method: 'GET', path: '/console/{id}', needs: undefined, handle: consoleFile },
  { method: 'GET', path: '/livez', needs: undefined, handle: ({ response }) => livezRoute(response) },
  { method: 'GET', path: '/readyz', needs: undefined, handle: readyzRoute },
  { method: 'GET', path: '/v1/sign-in', needs: undefined, handle: signInRoute },
  { method: 'GET', path: '/v1/cluster', needs: MONITOR, handle: clusterRoute },
  { method: 'POST', path: '/v1/records', needs: APPEND, isNameInBody: true, hasBody: true, handle: appendAllRoute },
  { method: 'GET', path: '/v1/topics', needs: KNOWN, handle: listRoute },
  { method: 'POST', path: '/v1/topics', needs: MANAGE, isNameInBody: true, hasBody: true, handle: createRoute },
  { method: 'GET', path: TOPIC, needs: KNOW_TOPIC, handle: describeRoute },
  { method: 'PATCH', path: TOPIC, needs: MANAGE, hasBody: true, handle: alterRoute },
  { method: 'DELETE', path: TOPIC, needs: MANAGE, handle: deleteRoute },
  { method: 'GET', path: `${TOPIC}/records`, needs: READ, handle: readRoute },
  { method: 'POST', path: `${TOPIC}/records`, needs: APPEND, hasBody: true, handle: appendRoute },
  { method: 'DELETE', path: `${TOPIC}/records`, needs: MANAGE, handle: trimRoute },
  { method: 'GET', path: `${TOPIC}/latest`, needs: READ, handle: latestRoute },
  { method: 'POST', path: `${TOPIC}/erase`, needs: ERASE, handle: eraseRoute },
  { method: 'GET', path: `${TOPIC}/erasure`, needs: ERASE, handle: describeErasureRoute },
  { method: 'GET', path: `${TOPIC}/schedules`, needs: READ, handle: listSchedulesRoute },
  { method: 'DELETE', path: `${TOPIC}/schedules`, needs: MANAGE, handle: cancelSchedulesRoute },
  { method: 'DELETE', path: `${TOPIC}/schedules/{id}`, needs: APPEND, handle: cancelScheduleRoute },
  { method: 'GET', path: `${TOPIC}/flows`, needs: KNOW_TOPIC, handle: listFlowsRoute },
  { method: 'GET', path: FLOW, needs: KNOW_TOPIC, handle: describeFlowRoute },
  { method: 'POST', path: `${FLOW}/cancel`, needs: APPEND, handle: cancelFlowRoute },
  { method: 'POST', path: `${FLOW}/finish`, needs: APPEND, handle: finishFlowRoute },
  { method: 'GET', path: `${TOPIC}/groups`, needs: KNOW_TOPIC, handle: listGroupsRoute },
  {
    method: 'POST',
    path: `${TOPIC}/groups`,
    needs: CONSUME,
    isNameInBody: true,
    hasBody: true,
    handle: createGroupRoute,
  },
  { method: 'GET', path: GROUP, needs: KNOW_TOPIC, handle: describeGroupRoute },
  { method: 'PATCH', path: GROUP, needs: MANAGE, hasBody: true, handle: alterGroupRoute },
  { method: 'DELETE', path: GROUP, needs: MANAGE, handle: deleteGroupRoute },
  { method: 'GET', path: `${GROUP}/records`, needs: KNOW_TOPIC, handle: openRecordsRoute },
  { method: 'GET', path: `${GROUP}/record`, needs: KNOW_TOPIC, handle: findRoute },
  { method: 'GET', path: `${GROUP}/keys`, needs: KNOW_TOPIC, handle: blockedKeysRoute },
  { method: 'POST', path: `${GROUP}/pause`, needs: MANAGE, hasBody: true, handle: pauseKeyRoute },
  { method: 'POST', path: `${GROUP}/resume`, needs: MANAGE, hasBody: true, handle: resumeKeyRoute },
  { method: 'POST', path: `${GROUP}/cancel`, needs: CONSUME, hasBody: true, handle: cancelRoute },
  { method: 'POST', path: `${GROUP}/take`, needs: CONSUME, isCountedByMethod: true, handle: takeRoute },
  {
    method: 'POST',
    path: `${GROUP}/settle`,
    needs: CONSUME,
    isCountedByMethod: true,
    hasBody: true,
    handle: settleRoute,
  },
  { method: 'POST', path: `${GROUP}/seek`, needs: MANAGE, hasBody: true, handle: seekRoute },
  { method: 'POST', path: `${GROUP}/retry`, needs: MANAGE, hasBody: true, handle: retryRoute },
  { method: 'POST', path: `${GROUP}/retry-now`, needs: MANAGE, hasBody: true, handle: retryNowRoute },
  { method: 'POST', path: `${GROUP}/drop`, needs: MANAGE, hasBody: true, handle: dropRoute },
  { method: 'POST', path: `${GROUP}/take-back`, needs: MANAGE, hasBody: true, handle: takeBackRoute },
  { method: 'POST', path: `${GROUP}/release`, needs: MANAGE, hasBody: true, handle: call => releaseRoute(call) },
  ...STREAM_ROUTES,
]
