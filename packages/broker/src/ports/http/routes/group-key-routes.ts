/** Routes for single keys of a consumer group: pausing, resuming and listing them. */
import { GroupService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import * as v from 'valibot'
import { blockedKeyJson } from '../group-json.ts'
import { sendJson } from '../http-error.ts'
import { readObject } from '../json-body.ts'
import { KEY_MEMBERS, keyField } from '../key-json.ts'
import { numberParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const groups = GroupService.method
const EXAMPLE = '{"key":"c-42"}'
const pauseSchema = v.object(KEY_MEMBERS)
const resumeSchema = v.object({ ...KEY_MEMBERS, id: v.optional(v.string('must be text'), '') })

export async function pauseKeyRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const body = await readObject(route, pauseSchema, EXAMPLE)
  const { changed } = await call(groups.pauseKey, { topic, group, ...keyField(body) })
  sendJson(response, 200, { changed })
}

export async function resumeKeyRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const body = await readObject(route, resumeSchema, EXAMPLE)
  const { changed } = await call(groups.resumeKey, { topic, group, id: body.id, ...keyField(body) })
  sendJson(response, 200, { changed })
}

/** Lists the keys that have waited longest, or a page of the paused ones. */
export async function blockedKeysRoute({ call, topic, query, response, group }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['reason', 'after', 'max'])
  const { reason, after = '' } = parameters
  const onlyPaused = reason === 'paused'
  if (!onlyPaused && (reason !== undefined || after !== ''))
    throw new MillraceError('INVALID_ARGUMENT', 'parameter reason: can only be "paused", which `after` needs')
  const size = numberParameter(parameters, 'max') ?? 0
  const { keys, more } = await call(groups.listBlockedKeys, { topic, group, onlyPaused, after, size })
  const next = onlyPaused && more ? keys.at(-1)!.id : ''
  sendJson(response, 200, { keys: keys.map(blockedKeyJson), more, ...(next !== '' && { next }) })
}
