/** GET and HEAD of a stream. */
import type { RouteCall } from '../route-call.ts'
import { answerCatchUp } from './catch-up.ts'
import { answerEvents, answerLongPoll } from './live-routes.ts'
import { contentHeaders, positionHeaders } from './stream-headers.ts'
import { streamQuery } from './stream-request.ts'

export async function readStreamRoute(call: RouteCall): Promise<void> {
  const query = streamQuery(call.query)
  using _read = call.access.openRead()
  const stream = await call.context.features.streams.find(call.topic, call.id)
  const answer = query.live === undefined ? answerCatchUp : query.live === 'sse' ? answerEvents : answerLongPoll
  await answer({ ...query, call, stream })
}

export async function describeStreamRoute({ context, topic, id: name, response }: RouteCall): Promise<void> {
  const { streams } = context.features
  const info = await streams.describe(await streams.find(topic, name))
  const { ttlSeconds, expireTimeMs } = info
  response.writeHead(200, {
    ...positionHeaders(info),
    ...contentHeaders(info.contentType),
    ...(ttlSeconds !== undefined && { 'stream-ttl': String(ttlSeconds) }),
    ...(expireTimeMs !== undefined && { 'stream-expires-at': new Date(expireTimeMs).toISOString() }),
    'cache-control': 'no-store',
  })
  response.end()
}
