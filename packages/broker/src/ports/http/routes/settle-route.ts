/** POST /v1/topics/{topic}/groups/{group}/settle: reports the outcome of records leased with `take`. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { GroupService, type ReceiptSettlementSchema, SettledAs } from '@millrace/proto'
import * as v from 'valibot'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { sendJson } from '../http-error.ts'
import { closedObject, numberOf, readObject } from '../json-body.ts'
import { parseQuery } from '../query.ts'
import { addressedRecords, placeRecords } from '../records/addressed-records.ts'
import { resultSchema } from '../records/json-records.ts'
import type { RouteCall } from '../route-call.ts'

const { settleRecords } = GroupService.method

const receipt = v.string('must be a receipt, the text that came with a record')
const failureObject = v.object(
  {
    receipt,
    delayMs: v.optional(v.pipe(numberOf('delayMs'), v.transform(Math.round))),
    reason: v.optional(v.string('must be text'), ''),
    // Reject the option `key: true`, which is valid only for a release. Tolerate other values: callers may send back
    // whole records, including the record's `key`.
    key: v.optional(v.custom(key => key !== true, 'can be true only in the list "release"')),
  },
  'must be a receipt, or {"receipt":…,"delayMs":5000,"reason":"…"}',
)
/** Avoids valibot's `union` schema, whose error message would not say what is wrong inside the object. */
const failure = v.lazy(entry => (typeof entry === 'string' ? receipt : failureObject))
const releaseObject = v.object({ ...failureObject.entries, key: v.optional(v.unknown()) }, failureObject.message)
const released = v.lazy(entry => (typeof entry === 'string' ? receipt : releaseObject))
const doneObject = closedObject(
  { receipt, append: v.optional(v.array(resultSchema, 'must be a list of records'), []) },
  '{"receipt":…,"append":[{"topic":"mails","value":…}]}, or a receipt',
)
const done = v.lazy(entry => (typeof entry === 'string' ? receipt : doneObject))
const reportObject = closedObject(
  { receipt, percent: v.optional(numberOf('percent')), note: v.optional(v.string('must be text'), '') },
  '{"receipt":…,"percent":40,"note":"…"}',
)
/** JSON nesting depth of a job result's fields in the request body: `{"ack":[{"append":[{`. */
const RESULT_DEPTH = 5
const settleSchema = v.object({
  ack: v.optional(v.array(done), []),
  extend: v.optional(v.array(receipt), []),
  nack: v.optional(v.array(failure), []),
  park: v.optional(v.array(failure), []),
  pauseKey: v.optional(v.array(receipt), []),
  release: v.optional(v.array(released), []),
  report: v.optional(v.array(reportObject), []),
})

/** Default delay for a released record, which would otherwise be redelivered immediately. */
const LATER_MS = 1_000

export async function settleRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response, group } = route
  parseQuery(query, [])
  const { ack, nack, park, pauseKey, release, extend, report } = await readObject(
    route,
    settleSchema,
    '{"ack":["RECEIPT"],"nack":["RECEIPT"]}',
    settleRecords.input.field.settlements,
    RESULT_DEPTH,
  )
  const failed = (entries: typeof nack, outcome: SettledAs) =>
    entries.map(entry => {
      const { receipt: text, delayMs, reason, key } = typeof entry === 'string' ? { receipt: entry, reason: '' } : entry
      return {
        receipt: text,
        outcome,
        error: reason,
        holdsKey: key === true,
        ...(delayMs !== undefined && { delayMs }),
      }
    })
  const settlements = [
    ...(await acknowledgements(route, ack)),
    ...failed(nack, SettledAs.FAILED),
    ...failed(park, SettledAs.PARKED),
    ...failed(release, SettledAs.RETURNED).map(entry => ({ delayMs: LATER_MS, ...entry })),
    ...pauseKey.map(text => ({ receipt: text, outcome: SettledAs.RETURNED, pausesKey: true })),
    ...extend.map(text => ({ receipt: text, outcome: SettledAs.UNSPECIFIED, error: '' })),
    ...report.map(({ receipt: text, percent, note }) => ({
      receipt: text,
      report: { ...(percent !== undefined && { percent }), note },
    })),
  ]
  const { lost, inDoubt } = await call(settleRecords, { topic, group, settlements })
  const settled = settlements.length - lost.length - inDoubt.length
  sendJson(response, 200, { settled, lost, ...(inDoubt.length > 0 && { inDoubt }) })
}

type Settlement = MessageInitShape<typeof ReceiptSettlementSchema>

/** @throws MillraceError for a result that cannot be appended, before anything is settled */
async function acknowledgements(route: RouteCall, ack: readonly v.InferOutput<typeof done>[]): Promise<Settlement[]> {
  const settlements: Settlement[] = []
  for (const [at, entry] of ack.entries()) {
    const { receipt: text, append } = typeof entry === 'string' ? { receipt: entry, append: [] } : entry
    if (append.length === 0) {
      settlements.push({ receipt: text, outcome: SettledAs.DONE })
      continue
    }
    await yieldIfDue()
    const results = await addressedRecords(await placeRecords(route, append, `ack.${at}.append`))
    settlements.push({ receipt: text, outcome: SettledAs.DONE_WITH_RESULTS, results })
  }
  return settlements
}
