/** Rules for the answers of appends: what is stored, where, how often, and in which order. */
import { valueIn } from '../base/calls.ts'
import type { History } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import {
  allRecords,
  attemptsOf,
  difference,
  type Located,
  livesOf,
  placeText,
  recordText,
  type Sent,
  senderOf,
  sentRecords,
} from './queries.ts'

export function* replicasAgree({ divergences }: History): Iterable<Violation> {
  for (const text of divergences) yield violation('durable', text)
}

export function* outcomesAreTrue(history: History): Iterable<Violation> {
  for (const sent of sentRecords(history)) {
    const { attempt, drawn, result, copies } = sent
    const places = copies.map(({ record }) => placeText(record))
    const says = (text: string): string => `record ${drawn.name} ${text}, and is stored at [${places.join(', ')}]`
    if (result.outcome === 'not_stored' && copies.length > 0)
      yield violation('outcome', says('was called not stored'), attempt.id)
    if (attempt.request.op === 'schedule') continue
    // A Kafka producer does not notice that its topic was created again.
    const counts = Map.groupBy(copies, ({ topic }) => (attempt.way === 'kafka' ? topic : undefined))
    if ([...counts.values()].some(({ length }) => length > 1))
      yield violation('once', says('was sent once'), attempt.id)
    if (result.outcome === 'ok' && !isAtItsPlace(history, sent)) {
      const told = `${result.isDuplicate ? 'called a duplicate of' : 'acknowledged at'} ${placeText(result.place!)}`
      yield violation(result.isDuplicate ? 'ids' : 'durable', says(`was ${told}`), attempt.id)
    }
  }
}

/**
 * The place of a duplicate has the first record of its id, which is younger than the window. That is the record itself if
 * the SDK has sent it twice.
 */
function isAtItsPlace(history: History, { attempt, topic, drawn, result, copies }: Sent): boolean {
  const { partition, offset } = result.place!
  return livesOf(history, topic, attempt).some(({ partitions }) => {
    const record = partitions[partition]?.records[offset]
    if (record === undefined || record.appliedMs > attempt.endedMs) return false
    if (record.name === drawn.name) return true
    const isKnown = attempt.beganMs <= record.appliedMs + history.idWindowMs + history.skewMs
    const isSame = record.id === drawn.id && record.key === drawn.key
    return result.isDuplicate === true && copies.length === 0 && isKnown && isSame
  })
}

export function* recordsAreAsSent(history: History): Iterable<Violation> {
  const sent = new Map(sentRecords(history).map(each => [each.drawn.name, each]))
  for (const { topic, record } of allRecords(history)) {
    // Tombstones without a name are those of erasures.
    if (record.name === undefined && record.value === null) continue
    const source = sent.get(record.name ?? '')
    if (source?.topic !== topic.name) {
      yield violation('durable', `nobody has sent ${recordText(record)} of ${topic.name}`, senderOf(record))
      continue
    }
    const { attempt, drawn } = source
    const id = attempt.request.op === 'schedule' ? undefined : (drawn.id ?? null)
    const fields = { key: drawn.key, value: valueIn(drawn), headers: drawn.headers, flow: drawn.flow ?? null }
    const changed = difference({ ...fields, ...(id !== undefined && { id }) }, record)
    if (changed !== undefined) yield violation('durable', `${recordText(record)} was sent with ${changed}`, attempt.id)
  }
}

/** The records of one call keep their order in a partition, and so do all appends of one client of the SDK. */
export function* producersKeepTheirOrder(history: History): Iterable<Violation> {
  const closings = attemptsOf(history, 'closeClient')
  const producerOf = ({ attempt }: Sent): string => {
    if (attempt.way !== 'sdk' || attempt.request.op !== 'append') return `call ${attempt.id}`
    const before = closings.filter(({ caller, beganMs }) => caller === attempt.caller && beganMs <= attempt.beganMs)
    return `client ${attempt.caller}/${before.length}`
  }
  // The SDK routes records again when their topic was replaced, and then keeps only the order of each key.
  const laneOf = ({ topic, log, record }: Located): string =>
    `${log.raftGroup} ${livesOf(history, topic.name, { endedMs: record.appliedMs }).length > 1 ? (record.key ?? record.name) : ''}`
  const appended = sentRecords(history).filter(({ attempt }) => attempt.request.op !== 'schedule')
  for (const ofProducer of Map.groupBy(appended, producerOf).values()) {
    const copies = ofProducer.flatMap(({ copies }) => copies.slice(0, 1))
    for (const inLog of Map.groupBy(copies, laneOf).values())
      for (const [at, { record }] of inLog.slice(1).entries()) {
        const before = inLog[at]!.record
        if (record.offset > before.offset) continue
        const text = `${recordText(record)} was sent after ${recordText(before)}`
        yield violation('once', text, senderOf(before), senderOf(record))
      }
  }
}

export function* idsAreStoredOnce({ topics, idWindowMs, skewMs }: History): Iterable<Violation> {
  for (const topic of topics) {
    const records = allRecords({ topics: [topic] }).flatMap(({ record }) =>
      record.id === null || record.scheduledFor !== null ? [] : record,
    )
    for (const ofId of Map.groupBy(records, ({ id, key }) => `${id} ${key}`).values()) {
      ofId.sort((a, b) => a.timestamp - b.timestamp)
      for (const [at, record] of ofId.slice(1).entries()) {
        const before = ofId[at]!
        if (record.timestamp - before.timestamp >= idWindowMs - skewMs) continue
        const text = `${recordText(before)} and ${recordText(record)} have the id ${record.id}`
        yield violation('ids', text, senderOf(before), senderOf(record))
      }
    }
  }
}

/** The records of an unanswered `appendAll` may arrive late, so this rule holds only at the end. */
export function* atomicAppendsAreWhole(history: History): Iterable<Violation> {
  const deleted = new Set(history.topics.flatMap(({ name, deleted }) => (deleted === undefined ? [] : name)))
  const atomic = sentRecords(history).filter(({ attempt }) => attempt.request.op === 'appendAll')
  for (const [{ id }, records] of Map.groupBy(atomic, ({ attempt }) => attempt)) {
    const stored = records.find(({ copies }) => copies.length > 0)
    const missing = records.find(({ copies }) => copies.length === 0)
    if (stored !== undefined && missing !== undefined && !records.some(({ topic }) => deleted.has(topic)))
      yield violation('atomic', `record ${stored.drawn.name} is stored without ${missing.drawn.name}`, id)
  }
}
