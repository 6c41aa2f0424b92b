/** POST /v1/topics/{topic}/erase and GET /v1/topics/{topic}/erasure. */
import { erasureStatus, LogService } from '@millrace/proto'
import { sendJson } from '../http-error.ts'
import { booleanParameter, keyParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

export async function eraseRoute({ topic, query, response, call }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['key', 'now'])
  const key = keyParameter(parameters)
  await call(LogService.method.erase, { topic, key: Buffer.from(key), now: booleanParameter(parameters, 'now') })
  sendJson(response, 202, { topic, key })
}

export async function describeErasureRoute({ topic, query, response, call }: RouteCall): Promise<void> {
  const key = Buffer.from(keyParameter(parseQuery(query, ['key'])))
  sendJson(response, 200, erasureStatus(await call(LogService.method.describeErasure, { topic, key })))
}
