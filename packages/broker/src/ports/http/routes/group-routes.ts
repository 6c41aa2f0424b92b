/** Routes under /v1/topics/{topic}/groups, for taking records and managing consumer groups. */
import {
  CONSUMER_ORDERS,
  ConsoleService,
  decodeHeaders,
  GroupService,
  groupChangeWarnings,
  plainSought,
  type ReadRecord,
  type StartPosition,
} from '@millrace/proto'
import {
  definedOnly,
  descriptionGap,
  fieldsIn,
  GROUP_FIELDS,
  MillraceError,
  numbersOf,
  pageGap,
} from '@millrace/record'
import * as v from 'valibot'
import { renderRecord } from '../../../base/text/record-line.ts'
import { parseTime } from '../../../base/text/time.ts'
import { wirePosition } from '../../../core/read/remote-read.ts'
import type { StartPosition as Position } from '../../../core/read/start-position.ts'
import { groupJson, kafkaMemberJson, openRecordsJson, partitionJson, STATES } from '../group-json.ts'
import { sendJson, sendJsonText, warningsJson } from '../http-error.ts'
import { closedObject, membersOf, numberOf, readObject } from '../json-body.ts'
import { KEY_MEMBERS, keyField, parameterBytes } from '../key-json.ts'
import { booleanParameter, numberParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const groups = GroupService.method

export async function takeRoute({ call, topic, query, response, group }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['max', 'waitMs', 'leaseMs', 'name'])
  const { records } = await call(groups.takeRecords, {
    topic,
    group,
    recordsMax: numberParameter(parameters, 'max') ?? 1,
    waitMs: numberParameter(parameters, 'waitMs') ?? 0,
    leaseMs: numberParameter(parameters, 'leaseMs') ?? 0,
    info: { name: parameters.name ?? '' },
  })
  const lines = records.map(({ receipt, attempt, isLastAttempt, fence, partition, record }) => {
    const line = renderRecord(placed(topic, partition, record!))
    const last = isLastAttempt === undefined ? '' : `"isLastAttempt":${isLastAttempt},`
    return `{"receipt":${JSON.stringify(receipt)},"attempt":${attempt},${last}"fence":${fence},${line.slice(1)}`
  })
  sendJsonText(response, 200, `{"records":[${lines.join(',')}]}`)
}

function placed(topic: string, partition: number, { offset, timestamp, key, value, ...rest }: ReadRecord) {
  const due = rest.scheduledFor === undefined ? {} : { scheduledFor: Number(rest.scheduledFor) }
  const record = {
    key: key ?? null,
    value: value ?? null,
    contentType: rest.contentType,
    headers: decodeHeaders(rest),
    ...due,
  }
  return { topic, partition, offset: Number(offset), timestamp: Number(timestamp), record }
}

export async function listGroupsRoute({ call, topic, query, response }: RouteCall): Promise<void> {
  parseQuery(query, [])
  const { groups: known } = await call(groups.listGroups, { topic })
  sendJson(response, 200, { groups: known.map(groupJson) })
}

const { order, paused, ...settings } = membersOf(GROUP_FIELDS)
const lettersSchema = closedObject(
  {
    topic: v.pipe(v.string('must be text'), v.nonEmpty('must not be empty')),
    drop: v.optional(v.boolean('must be true or false'), false),
  },
  '{"topic":"failed","drop":true}',
)
/** `null` removes the setting. */
const deadLetters = v.optional(
  v.pipe(
    v.nullable(lettersSchema),
    v.transform(given => given ?? { topic: '', drop: false }),
  ),
)
const createSchema = v.object({
  group: v.optional(v.string('must be text')),
  /** Deprecated alias of the JSON field `group`. */
  name: v.optional(v.string('must be text')),
  start: v.optional(v.string('must be text'), 'earliest'),
  order,
  ...settings,
  deadLetters,
})

/** Responds 201 if the consumer group was created, or 200 if it exists and the named settings count for it. */
export async function createGroupRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response } = route
  parseQuery(query, [])
  const body = await readObject(route, createSchema, '{"group":"billing","start":"latest"}')
  const groupName = body.group ?? body.name
  if (groupName === undefined) throw new MillraceError('INVALID_ARGUMENT', 'group: is missing in the request body')
  const options = {
    start: positionOf('start', body.start),
    order: CONSUMER_ORDERS[body.order ?? GROUP_FIELDS.order.fallback],
    namesOrder: body.order !== undefined,
    settings: {
      ...fieldsIn(numbersOf(GROUP_FIELDS), body),
      ...definedOnly({ deadLetters: body.deadLetters, passParked: body.passParked }),
    },
  }
  const { group, created } = await call(groups.createGroup, { topic, group: groupName, options })
  sendJson(response, created ? 201 : 200, { created, ...groupJson(group!) })
}

export async function describeGroupRoute({ call, topic, query, response, group }: RouteCall): Promise<void> {
  const isPartial = booleanParameter(parseQuery(query, ['partial']), 'partial')
  const described = await call(groups.describeGroup, { topic, group })
  const gap = descriptionGap({ topic, group }, described)
  if (gap !== undefined && !isPartial) throw gap
  sendJson(response, 200, {
    ...groupJson(described.group!),
    partitions: described.partitions.map(partitionJson),
    kafkaMembers: described.kafkaMembers.map(kafkaMemberJson),
  })
}

/** Lists a page of the records that are handed out, awaiting a retry, or parked. */
export async function openRecordsRoute({ call, topic, query, response, group }: RouteCall): Promise<void> {
  const parameters = parseQuery(query, ['state', 'reason', 'member', 'key', 'keyEncoding', 'after', 'max', 'partial'])
  const isPartial = booleanParameter(parameters, 'partial')
  const { state = 'all', reason = '', after = '', key } = parameters
  if (!Object.hasOwn(STATES, state)) {
    const known = Object.keys(STATES).join(', ')
    throw new MillraceError('INVALID_ARGUMENT', `parameter state: ${JSON.stringify(state)} is none of ${known}`)
  }
  const place = /^(\d{1,9})-(\d{1,15})$/.exec(after)
  if (after !== '' && place === null) {
    throw new MillraceError('INVALID_ARGUMENT', `parameter after: ${JSON.stringify(after)} is not what \`next\` said`)
  }
  const answer = await call(groups.listOpenRecords, {
    topic,
    group,
    state: STATES[state as keyof typeof STATES],
    error: reason,
    member: BigInt(numberParameter(parameters, 'member') ?? 0),
    ...(place !== null && { afterPartition: Number(place[1]), afterOffset: BigInt(place[2]!) }),
    size: numberParameter(parameters, 'max') ?? 0,
    ...(key !== undefined && { key: parameterBytes(parameters, 'key', key) }),
  })
  const gap = pageGap({ topic, group }, answer)
  if (gap !== undefined && !isPartial) throw gap
  sendJson(response, 200, openRecordsJson(answer))
}

const alterSchema = v.object({ paused, ...settings, deadLetters })

export async function alterGroupRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const body = await readObject(route, alterSchema, '{"paused":true}')
  const altered = await call(groups.alterGroup, { topic, group, settings: definedOnly(body) })
  sendJson(response, 200, groupJson(altered.group!))
}

export async function deleteGroupRoute({ call, topic, query, response, group }: RouteCall): Promise<void> {
  parseQuery(query, [])
  await call(groups.deleteGroup, { topic, group })
  sendJson(response, 200, { deleted: group })
}

const seekSchema = v.object({
  to: v.union([v.string(), numberOf('offset')], 'must be "earliest", "latest", a time or an offset'),
  partitions: v.optional(v.array(numberOf('partition'))),
  skip: v.optional(v.boolean('must be true or false'), false),
  dryRun: v.optional(v.boolean('must be true or false'), false),
})

export async function seekRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const { to, partitions, skip, dryRun } = await readObject(
    route,
    seekSchema,
    '{"to":"earliest"}',
    groups.seekGroup.input.field.partitions,
  )
  const request = { topic, group, to: positionOf('to', String(to)), partitions: partitions ?? [], skip, dryRun }
  // Skip the call for an empty list, which SeekGroup would read as all partitions.
  const sought =
    partitions?.length === 0 ? { partitions: [], unreadTombstones: 0 } : await call(groups.seekGroup, request)
  sendJson(response, 200, {
    dryRun,
    partitions: sought.partitions.map(plainSought),
    ...warningsJson(groupChangeWarnings(request, sought)),
  })
}

const some = { partition: v.optional(numberOf('partition')), offsets: v.optional(v.array(numberOf('offset'))) }
const parked = {
  ...some,
  ...KEY_MEMBERS,
  reason: v.optional(v.string('must be text')),
  parkedBefore: v.optional(numberOf('time')),
  max: v.optional(numberOf('releaseMax')),
}
const parkedSchema = v.object(parked)

/**
 * Runs an action on the records at these offsets, and returns how many it affected. Skips the action for an empty list,
 * which the RPC would read as all records.
 */
async function countOf(
  offsets: readonly number[] | undefined,
  act: (offsets: bigint[]) => Promise<number>,
): Promise<number> {
  return offsets?.length === 0 ? 0 : await act(offsets?.map(BigInt) ?? [])
}

/** Hands out parked records again. */
export const retryRoute = (call: RouteCall): Promise<void> => releaseRoute(call, false)

/** Drops parked records. */
export const dropRoute = (call: RouteCall): Promise<void> => releaseRoute(call, true)

const eitherSchema = v.object({ ...parked, drop: v.optional(v.boolean('must be true or false'), false) })

/** Retries or drops parked records. The legacy /release route passes no `drop` and takes it from the body. */
export async function releaseRoute(route: RouteCall, drop?: boolean): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const example = '{"partition":0,"offsets":[42]}'
  const list = groups.releaseParked.input.field.offsets
  const { offsets, key, keyEncoding, reason, parkedBefore, max, ...release } =
    drop === undefined
      ? await readObject(route, eitherSchema, example, list)
      : { ...(await readObject(route, parkedSchema, example, list)), drop }
  const ofKey = keyField({ key, keyEncoding })
  if (key === undefined && reason === undefined && parkedBefore === undefined && max === undefined) {
    const request = { topic, group, offsets: offsets?.map(BigInt) ?? [], ...release }
    // Skip the call for an empty list, which ReleaseParked would read as all records.
    const answer =
      offsets?.length === 0 ? { released: 0, unreadTombstones: 0 } : await call(groups.releaseParked, request)
    sendJson(response, 200, { released: answer.released, ...warningsJson(groupChangeWarnings(request, answer)) })
    return
  }
  if (offsets !== undefined && (offsets.length > 0 || key !== undefined)) {
    const remedy = 'leave out key, reason, parkedBefore and max'
    throw new MillraceError('INVALID_ARGUMENT', `offsets: they name the records; ${remedy}`)
  }
  if (release.drop && reason === '')
    throw new MillraceError('INVALID_ARGUMENT', 'reason: is empty; leave it out to drop all')
  const matching = { error: reason ?? '', recordsMax: max ?? 0 }
  const before = parkedBefore === undefined ? {} : { parkedBefore: BigInt(parkedBefore) }
  const request = { topic, group, ...matching, ...before, ...release }
  const answer = await (key === undefined
    ? call(groups.releaseMatching, request)
    : call(groups.releaseKey, { ...request, ...ofKey }))
  const { released, more } = answer
  sendJson(response, 200, { released, more, ...warningsJson(groupChangeWarnings({ topic, group }, answer)) })
}

const takeBackSchema = v.object({ ...some, member: v.optional(numberOf('member'), 0) })

/** Takes records back from members that have held them too long. */
export async function takeBackRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const body = await readObject(route, takeBackSchema, '{"member":4242}', groups.takeBack.input.field.offsets)
  const wanted = { topic, group, ...body, member: BigInt(body.member) }
  const taken = await countOf(
    body.offsets,
    async offsets => (await call(groups.takeBack, { ...wanted, offsets })).taken,
  )
  sendJson(response, 200, { taken })
}

const retryNowSchema = v.object({ ...some, ...KEY_MEMBERS })

/** Redelivers delayed records immediately. */
export async function retryNowRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  const { retryNow } = ConsoleService.method
  parseQuery(query, [])
  const example = '{"partition":0,"offsets":[42]}'
  const { key, keyEncoding, ...body } = await readObject(route, retryNowSchema, example, retryNow.input.field.offsets)
  const ofKey = keyField({ key, keyEncoding })
  if (key !== undefined) {
    if (body.offsets !== undefined)
      throw new MillraceError('INVALID_ARGUMENT', 'offsets: they name the records; leave out key')
    const { released } = await call(groups.releaseKey, {
      topic,
      group,
      partition: body.partition,
      waiting: true,
      ...ofKey,
    })
    return sendJson(response, 200, { retried: released })
  }
  const retried = await countOf(
    body.offsets,
    async offsets => (await call(retryNow, { topic, group, ...body, offsets })).retried,
  )
  sendJson(response, 200, { retried })
}

/** @throws MillraceError INVALID_ARGUMENT */
function positionOf(name: string, text: string): StartPosition {
  const position = parsePosition(text)
  if (position !== undefined) return wirePosition(position)
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `${name}: ${JSON.stringify(text)} is none of earliest, latest, an offset, a time such as 2026-01-31T12:00:00Z`,
  )
}

function parsePosition(text: string): Position | undefined {
  if (text === 'earliest' || text === 'latest') return { type: text }
  if (/^\d{1,15}$/.test(text)) return { type: 'offset', offset: Number(text) }
  const timeMs = parseTime(text)
  return timeMs === undefined || timeMs < 0 ? undefined : { type: 'time', timeMs }
}
