/** POST /v1/records: appends to several topics and partitions atomically. */
import { type KeyCondition, ResultService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Appended } from '@millrace/topics'
import * as v from 'valibot'
import { runSliced } from '../../../base/slicing/run-sliced.ts'
import { closedSignal } from '../../../base/support/node-http.ts'
import { appendedOf } from '../../../core/append/appended-message.ts'
import { conditionMessage, NO_RECORD } from '../../../core/append/key-conditions.ts'
import { appendPlain, encodeRecords } from '../../../core/append/plain-append.ts'
import { sendJson } from '../http-error.ts'
import { readObject } from '../json-body.ts'
import { parseQuery } from '../query.ts'
import { addressedRecords, type PartitionRecords, placeRecords } from '../records/addressed-records.ts'
import { conditionalSchema, type JsonRecord } from '../records/json-records.ts'
import { checkEncoding } from '../request-body.ts'
import type { RouteCall } from '../route-call.ts'

const bodySchema = v.object({
  records: v.pipe(v.array(conditionalSchema, 'must be a list of records'), v.nonEmpty('there is none to append')),
})
/** JSON nesting depth of a record's fields in the request body: `{"records":[{`. */
const RECORD_DEPTH = 3

export async function appendAllRoute(route: RouteCall): Promise<void> {
  parseQuery(route.query, [])
  checkEncoding(route.request)
  const example = '{"records":[{"topic":"orders","value":1},{"topic":"audit","value":2}]}'
  const { records } = await readObject(route, bodySchema, example, undefined, RECORD_DEPTH)
  const parts = await placeRecords(route, records, 'records')
  const [first, ...others] = parts as [PartitionRecords, ...PartitionRecords[]]
  const keyConditions = conditionsOf(records, first)
  const appended = await (others.length === 0
    ? appendToOne(route, first, keyConditions)
    : appendToSeveral(route, first, others, keyConditions))
  const places = new Array<object>(records.length)
  for (const [at, { topic, partition, indexes }] of parts.entries()) {
    const { baseOffset, timestamp } = appended[at]!
    for (const [i, index] of indexes.entries())
      places[index] = { topic: topic.name, partition, offset: baseOffset + i, timestamp }
  }
  sendJson(route.response, 200, { records: places })
}

/**
 * Collects key conditions, which only the first record's partition can check.
 * @throws MillraceError INVALID_ARGUMENT
 */
function conditionsOf(records: readonly JsonRecord[], first: PartitionRecords): KeyCondition[] {
  const positions = new Map(first.indexes.map((index, position) => [index, position]))
  return records.flatMap(({ key, expect }, index) => {
    if (expect === undefined) return []
    const invalid = (problem: string) => new MillraceError('INVALID_ARGUMENT', `records.${index}.expect: ${problem}`)
    const record = positions.get(index)
    if (key == null) throw invalid('needs a key; add "key"')
    if (record === undefined) throw invalid('only records in the partition of the first record can have a condition')
    return [conditionMessage({ record, count: 1, after: expect === 'none' ? NO_RECORD : expect })]
  })
}

/** Appends to a single partition: one batch is already atomic, and needs no feature level. */
async function appendToOne(
  { context, roundRobin, access, response }: RouteCall,
  { topic, partition, records }: PartitionRecords,
  keyConditions: readonly KeyCondition[],
): Promise<readonly Appended[]> {
  const signal = closedSignal(response)
  const bytes = records.reduce((sum, record) => sum + bytesOf(record), 0)
  await access.paceAppend(bytes, signal)
  const deadline = performance.now() + context.settings.appendTimeoutMs
  const call = { forwarded: false, deadline, signal }
  return appendPlain(context, roundRobin, topic, { records, partition, keyConditions }, call)
}

function bytesOf({ key, value, headers = [] }: PartitionRecords['records'][number]): number {
  const headerBytes = headers.reduce((sum, header) => sum + header.name.length + header.value.length, 0)
  return (key?.length ?? 0) + Buffer.byteLength(value ?? '') + headerBytes
}

async function appendToSeveral(
  { call }: RouteCall,
  { topic, partition, records }: PartitionRecords,
  others: readonly PartitionRecords[],
  keyConditions: KeyCondition[],
): Promise<readonly Appended[]> {
  const { appended } = await call(ResultService.method.appendAll, {
    topic: topic.name,
    topicId: BigInt(topic.id),
    partition,
    recordSet: await runSliced(encodeRecords(records)),
    keyConditions,
    others: await addressedRecords(others),
  })
  return appended.map(appendedOf)
}
