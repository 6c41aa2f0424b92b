/** The routes for one job of a consumer group, which is named by its position or as the newest record of a key. */
import {
  type FindRecordResponse,
  GroupService,
  groupChangeWarnings,
  LogService,
  OpenRecordState,
  RecordPlace,
} from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import * as v from 'valibot'
import { foundJson } from '../group-json.ts'
import { sendJson, warningsJson } from '../http-error.ts'
import { numberOf, readObject } from '../json-body.ts'
import { KEY_MEMBERS, parameterBytes } from '../key-json.ts'
import { numberParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const groups = GroupService.method

const POLL_MIN_MS = 20
const POLL_MAX_MS = 500

interface JobName {
  readonly partition?: number | undefined
  readonly offset?: number | undefined
  readonly latestOf?: string | undefined
  readonly keyEncoding?: string | undefined
}

interface Position {
  readonly partition: number
  readonly offset: number
  /** Distinguishes the record from one that has its position after a restore. */
  readonly timestamp?: bigint
}

const jobSchema = v.object({
  partition: v.optional(numberOf('partition')),
  offset: v.optional(numberOf('offset')),
  latestOf: KEY_MEMBERS.key,
  keyEncoding: KEY_MEMBERS.keyEncoding,
})

/** Cancels one record for the consumer group, whatever its state. */
export async function cancelRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const job = await locate(route, await readObject(route, jobSchema, '{"partition":0,"offset":42}'), '')
  if (job === undefined) return sendJson(response, 200, { cancelled: false })
  const { partition, offset } = job
  const answer = await call(groups.cancelRecord, { topic, group, partition, offset: BigInt(offset) })
  const warnings = groupChangeWarnings({ topic, group }, answer)
  sendJson(response, 200, { partition, offset, cancelled: answer.cancelled, ...warningsJson(warnings) })
}

/** Reports one record's state in the consumer group, after waiting up to `waitMs` for its end. */
export async function findRoute(route: RouteCall): Promise<void> {
  const { context, call, topic, query, response, group } = route
  const parameters = parseQuery(query, ['partition', 'offset', 'latestOf', 'keyEncoding', 'waitMs'])
  const endMs =
    performance.now() + checkNumber('waitMs', numberParameter(parameters, 'waitMs') ?? 0, 'parameter waitMs')
  const position = {
    partition: numberParameter(parameters, 'partition'),
    offset: numberParameter(parameters, 'offset'),
  }
  const job = await locate(route, { ...parameters, ...position }, 'parameter ')
  if (job === undefined) throw new MillraceError('UNKNOWN_KEY', `${topic} has no job with this key`)
  const { partition, offset, timestamp = 0n } = job
  const request = { topic, group, partition, offset: BigInt(offset), timestamp }
  const first = await call(groups.findRecord, request)
  let found = first
  for (let pollMs = POLL_MIN_MS; !hasEnded(found) && !context.stopping.aborted; pollMs *= 2) {
    const leftMs = endMs - performance.now()
    if (leftMs <= 0) break
    await sleep(Math.min(pollMs, POLL_MAX_MS, leftMs))
    found = await call(groups.findRecord, request)
    if (first.topicId !== 0n && found.topicId !== 0n && found.topicId !== first.topicId)
      throw new MillraceError('TOPIC_REPLACED', `${topic} was deleted and created again`)
  }
  sendJson(response, 200, { partition, offset, ...foundJson(found) })
}

function hasEnded({ place, record }: FindRecordResponse): boolean {
  return record === undefined ? place !== RecordPlace.AHEAD : record.state === OpenRecordState.PARKED
}

/**
 * @param prefix precedes a name in error messages
 * @returns undefined if the key has no record, or its newest one is a tombstone
 */
async function locate({ call, topic }: RouteCall, name: JobName, prefix: string): Promise<Position | undefined> {
  const { partition, offset, latestOf, keyEncoding } = name
  if (latestOf === undefined) {
    if (keyEncoding !== undefined) throw new MillraceError('INVALID_ARGUMENT', `${prefix}keyEncoding: needs latestOf`)
    return {
      partition: checkNumber('partition', partition, `${prefix}partition`),
      offset: checkNumber('offset', offset, `${prefix}offset`),
    }
  }
  if ((partition ?? offset) !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', `${prefix}latestOf: it names the job; leave out partition and offset`)
  const found = await call(LogService.method.latest, { topic, key: parameterBytes(name, 'latestOf', latestOf) })
  const { record } = found
  return record?.value && { partition: found.partition, offset: Number(record.offset), timestamp: record.timestamp }
}
