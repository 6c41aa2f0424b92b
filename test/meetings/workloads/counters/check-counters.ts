/** Judges a run of counters by the calls of the writers and by the log. Pure. */
import { isDeepStrictEqual } from 'node:util'
import { ERRORS, type ErrorCode } from '@millrace/record'
import { checkLinearizable } from '../../../linearizability/check-linearizable.ts'
import type { RegisterOperation, RegisterValue } from '../../../linearizability/register-history.ts'
import type { Call, Counter, Raise, Read, StoredCounter } from './counters.ts'

export interface CountersHistory {
  readonly calls: readonly Call[]
  /** One for each counter, after all writers have ended. */
  readonly lastReads: readonly Read[]
  /** The records of the counters, from a read of the whole topic, which does not use the index. */
  readonly log: readonly StoredCounter[]
  /** The same from reads by key. */
  readonly byKey: readonly StoredCounter[]
}

/** With less than this, a run shows nothing. */
const RAISES_PER_COUNTER_MIN = 10

/** What a killed node may cause, beside the errors that are retryable. */
const EXPECTED_CODES: readonly ErrorCode[] = ['APPEND_TIMEOUT', 'PRODUCER_UNKNOWN']

/** No value comes twice, so the search needs about one configuration for each raise. */
const CONFIGURATIONS_PER_OPERATION_MAX = 20

export function checkCounters(history: CountersHistory): string[] {
  const { calls, lastReads, log } = history
  const stored = new Map(log.map(record => [record.attempt, record]))
  const attempts = calls.filter(call => call.type === 'raise')
  const raises = attempts.filter(({ result }) => result.outcome === 'stored').length
  const unknown = attempts.filter(({ result }) => result.outcome === 'unknown')
  const unknownStored = unknown.filter(({ value }) => stored.has(value.attempt)).length
  const refusals = attempts.filter(isRefused).length
  const sum = lastReads.reduce((total, { found }) => total + (found?.count ?? 0), 0)

  const violations = [
    ...linearizabilityViolations([...calls, ...lastReads], stored),
    ...logViolations(history),
    ...attempts.flatMap(raise => outcomeViolations(raise, stored.get(raise.value.attempt))),
  ]
  if (sum !== raises + unknownStored)
    violations.unshift(`the counters add up to ${sum}, but ${raises + unknownStored} raises were stored`)
  for (const raise of attempts) {
    const { result } = raise
    if (result.outcome === 'stored' || isRefused(raise) || ERRORS[result.code].retryable) continue
    if (!EXPECTED_CODES.includes(result.code)) violations.push(`unexpected ${result.code}: ${result.message}`)
  }
  const raisesMin = RAISES_PER_COUNTER_MIN * lastReads.length
  if (raises < raisesMin) violations.push(`too little happened: ${raises} of at least ${raisesMin} raises`)
  if (refusals === 0) violations.push('too little happened: no condition was refused')
  return violations
}

function isRefused({ result }: Raise): boolean {
  return result.outcome === 'not_stored' && result.code === 'EXPECTATION_FAILED'
}

/** What a writer was told must be true. */
function outcomeViolations({ key, value, result }: Raise, record: StoredCounter | undefined): string[] {
  const place = record === undefined ? 'is not in the log' : `is at ${record.partition}/${record.offset}`
  if (result.outcome === 'not_stored' && record !== undefined)
    return [`${key}: ${value.attempt} was refused with ${result.code}, and ${place}`]
  if (result.outcome === 'stored' && (record?.partition !== result.partition || record.offset !== result.offset))
    return [`${key}: ${value.attempt} was acknowledged at ${result.partition}/${result.offset}, and ${place}`]
  return []
}

/** Each counter counts 1, 2, 3 … in the log, and a read by key finds the same records. */
function logViolations({ log, byKey, lastReads }: CountersHistory): string[] {
  const inLog = Map.groupBy(log, ({ key }) => key)
  const inIndex = Map.groupBy(byKey, ({ key }) => key)
  return lastReads.flatMap(({ key }) => {
    const [records = [], found = []] = [inLog.get(key), inIndex.get(key)]
    const wrong = records.findIndex(({ count }, at) => count !== at + 1)
    if (wrong >= 0) return [`${key}: record number ${wrong + 1} in the log is ${registerValue(records[wrong]!)}`]
    if (isDeepStrictEqual(found, records)) return []
    return [`${key}: the ${found.length} records of a read by key differ from the ${records.length} in the log`]
  })
}

/** Ends at the first counter that fails, since making a violation small takes many searches. */
function linearizabilityViolations(calls: readonly Call[], stored: ReadonlyMap<string, StoredCounter>): string[] {
  for (const ofCounter of Map.groupBy(calls, ({ key }) => key).values()) {
    const operations = ofCounter.flatMap(call => operationOf(call, stored))
    const configurationsMax = CONFIGURATIONS_PER_OPERATION_MAX * operations.length
    const verdict = checkLinearizable(operations, { configurationsMax })
    if (verdict.type !== 'linearizable') return [verdict.message]
  }
  return []
}

/** Leaves out failed calls that had no effect. For those of unknown outcome, the log says whether they had one. */
function operationOf(call: Call, stored: ReadonlyMap<string, StoredCounter>): RegisterOperation[] {
  const { key, writer: client, calledAt, returnedAt } = call
  if (call.type === 'read')
    return [{ key, client, calledAt, returnedAt, action: { type: 'read', value: registerValue(call.found) } }]
  const { outcome } = call.result
  const [expected, value] = [registerValue(call.expected), registerValue(call.value)]
  const action = { type: 'cas', expected, value, done: outcome !== 'not_stored' } as const
  if (outcome === 'stored' || isRefused(call)) return [{ key, client, calledAt, returnedAt, action }]
  return outcome === 'unknown' && stored.has(call.value.attempt) ? [{ key, client, calledAt, action }] : []
}

function registerValue(counter: Counter | null): RegisterValue {
  return counter === null ? null : `${counter.count} by ${counter.attempt}`
}
