/** POST /v1/topics/{topic}/records: one request is one batch in one partition, stored as a whole or not at all. */
import { LIMITS, MillraceError, storedPositions } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { FEW_VALUES, reserveForValues, VALUE_BYTES } from '../../../access/reserve-for-values.ts'
import { mapped, runSliced } from '../../../base/slicing/run-sliced.ts'
import { closedSignal, header, type NodeResponse } from '../../../base/support/node-http.ts'
import { conditionMessage } from '../../../core/append/key-conditions.ts'
import { appendPlain } from '../../../core/append/plain-append.ts'
import { checkPartition, findTopic } from '../../../core/catalogue/topic-lookup.ts'
import { FORWARDED_HEADER } from '../../../core/cluster/node-directory.ts'
import { schedulePlain } from '../../../features/schedules/plain-schedule.ts'
import { sendJson, sendJsonText } from '../http-error.ts'
import { numberParameter, parseQuery } from '../query.ts'
import { topicToAppendTo } from '../records/addressed-records.ts'
import { expectedOffset } from '../records/expected-offset.ts'
import { FLOW_PARAMETERS, flowOfJobs, lastRecordOf } from '../records/flow-parameters.ts'
import { recordsAtMost, requestRecords } from '../records/request-records.ts'
import { ID_PARAMETERS, identified, SCHEDULE_PARAMETERS, scheduled } from '../records/scheduled-append.ts'
import { checkEncoding, readBody } from '../request-body.ts'
import type { RouteCall } from '../route-call.ts'
import { startFlow } from './flow-routes.ts'

const PARAMETERS = ['partition', 'key', 'expect', ...ID_PARAMETERS, ...SCHEDULE_PARAMETERS, ...FLOW_PARAMETERS]

export async function appendRoute(route: RouteCall): Promise<void> {
  const { context, roundRobin, access, topic: topicName, query, request, response } = route
  const parameters = parseQuery(query, PARAMETERS)
  const flow = flowOfJobs(parameters)
  const last = lastRecordOf(parameters)
  const partition = numberParameter(parameters, 'partition')
  const after = expectedOffset(parameters)
  checkEncoding(request)
  const topic = await findTopic(context, topicName, 0n, partition)
  if (partition !== undefined) checkPartition(topic, partition)
  const body = await readBody(request, LIMITS.recordSetBytesMax, 'recordSetBytesMax')
  // Recheck the permission, since receiving the body may have taken a long time.
  access.recheck()
  const key = parameters.key === undefined ? null : Buffer.from(parameters.key)
  const [type, signal] = [header(request, 'content-type'), closedSignal(response)]
  await access.paceAppend(body.length, signal)
  const atMost = recordsAtMost(type, body)
  const hold = atMost > FEW_VALUES ? await reserveForValues(access.held, atMost, signal) : undefined
  const { records: given, many } = await runSliced(requestRecords(type, body, key, Date.now()), signal)
  hold?.resize(given.length * VALUE_BYTES)
  if (flow !== undefined) await topicToAppendTo(route, flow.topic)
  const records = flow === undefined ? given : await runSliced(mapped(given, record => ({ ...record, partOf: flow })))
  if (last !== undefined) return startFlow(route, topic, last, records)
  const call = {
    forwarded: header(request, FORWARDED_HEADER) !== undefined,
    deadline: performance.now() + context.settings.appendTimeoutMs,
    signal,
  }
  const later = await runSliced(scheduled(parameters, records), signal)
  if (later !== undefined) {
    const waiting = await schedulePlain(context, topic, later, call)
    return sendAnswer(response, waiting, many, result => result)
  }
  const keyConditions = after === undefined ? [] : [conditionMessage({ record: 0, count: records.length, after })]
  const plain = { records: identified(parameters, records), partition, keyConditions }
  const [appended] = await appendPlain(context, roundRobin, topic, plain, call)
  if (appended === undefined) throw new MillraceError('INTERNAL', 'an append gave no result')
  const { partition: chosen } = appended
  await sendAnswer(response, storedPositions(appended, records.length), many, place => ({
    partition: chosen,
    ...place,
  }))
}

/** @param many whether to respond with a list instead of a single object */
async function sendAnswer<T>(
  response: NodeResponse,
  results: readonly T[],
  many: boolean,
  shown: (result: T) => object,
): Promise<void> {
  if (!many) return sendJson(response, 200, shown(results[0]!))
  const items = await runSliced(mapped(results, result => JSON.stringify(shown(result))))
  sendJsonText(response, 200, `{"records":[${items.join(',')}]}`)
}
