/** Rules for `latest`, conditions and erasures. */
import type { Attempt, History, TopicLog } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import {
  allRecords,
  attemptsOf,
  difference,
  endsBefore,
  fewestFaults,
  isOk,
  livesOf,
  mayActBetween,
  placeText,
  recordText,
  senderOf,
  sentRecords,
  shownLives,
} from './queries.ts'
import { erasedMs, laterOfKey, removableMs } from './removal.ts'

export type Erasure = Attempt<'erase' | 'eraseAll'>

export function erasuresOf(history: History, topic: string, key: string | null): Erasure[] {
  return attemptsOf(history, 'erase', 'eraseAll').filter(
    ({ request }) =>
      request.topic === topic && (request.op === 'erase' ? key === request.key : key?.startsWith(request.prefix)),
  )
}

/** The answer was the key's newest record in its partition at a moment of the call. */
export function* latestIsNewest(history: History): Iterable<Violation> {
  for (const call of attemptsOf(history, 'latest').filter(isOk)) {
    const [fault] = fewestFaults(shownLives(history, call), topic => latestFaults(call, topic))
    if (fault !== undefined) yield violation('keys', `latest ${fault}`, call.id)
  }
}

function latestFaults({ request, answer, beganMs, endedMs }: Attempt<'latest'>, topic: TopicLog): string[] {
  const [seen] = answer.records ?? []
  const ofKey = allRecords({ topics: [topic] }).filter(({ record }) => record.key === request.key)
  if (seen === undefined) {
    const present = ofKey.filter(each => each.record.appliedMs < beganMs && removableMs(each) > endedMs)
    return present.map(({ record }) => `misses ${recordText(record)}`)
  }
  const found = ofKey.find(({ record }) => placeText(record) === placeText(seen))
  if (found === undefined) return [`returns ${placeText(seen)}, which is no record of the key`]
  const { log, record } = found
  const changed = difference(seen, record)
  if (changed !== undefined) return [`returns ${recordText(record)} with ${changed}`]
  const newer = laterOfKey(log, record).filter(({ appliedMs }) => appliedMs < beganMs)
  return newer.map(each => `returns ${recordText(record)}, and not ${recordText(each)}`)
}

export function* storedRecordsMeetTheirConditions(history: History): Iterable<Violation> {
  for (const { attempt, drawn, copies } of sentRecords(history)) {
    const { request, id } = attempt
    if (request.op !== 'append' || drawn.name !== request.records[0]!.name) continue
    const { keyOffset, partitionOffset } = request
    for (const { topic, log, record } of copies) {
      if (partitionOffset !== undefined && record.offset !== partitionOffset)
        yield violation('keys', `${recordText(record)} expected the offset ${partitionOffset}`, id)
      if (keyOffset === undefined) continue
      const between = laterOfKey(log, { key: record.key, offset: keyOffset }).filter(
        ({ offset }) => offset < record.offset,
      )
      const obstacle = between.find(other => removableMs({ topic, log, record: other }) > record.appliedMs)
      if (obstacle === undefined) continue
      const text = `${recordText(record)} expected nothing after offset ${keyOffset}, and follows ${recordText(obstacle)}`
      yield violation('keys', text, id, senderOf(obstacle))
    }
  }
}

/**
 * A condition on a key fails for a newer record, a record in another partition, or an offset beyond the end. A condition on
 * a partition fails if the log has ended at another offset during the call.
 */
export function* refusalsHaveAReason(history: History): Iterable<Violation> {
  for (const call of attemptsOf(history, 'append').filter(({ error }) => error?.code === 'EXPECTATION_FAILED')) {
    const { topic, keyOffset, partitionOffset, records, partition } = call.request
    const hasReason = livesOf(history, topic, call).some(({ partitions }) => {
      const log = partitions[partition!]
      if (keyOffset === undefined)
        return endsBefore(log, partitionOffset!, call.beganMs) || !endsBefore(log, partitionOffset! + 1, call.endedMs)
      const ofKey = partitions.flatMap(each =>
        each.records.filter(({ key, appliedMs }) => key === records[0]!.key && appliedMs <= call.endedMs),
      )
      return (
        endsBefore(log, keyOffset + 1, call.beganMs) ||
        ofKey.some(record => record.offset > keyOffset || record.partition !== partition)
      )
    })
    if (hasReason) continue
    const state =
      keyOffset === undefined
        ? `the partition ends at offset ${partitionOffset}`
        : `the key has no record after offset ${keyOffset}`
    yield violation('keys', `${state}, and the append was refused`, call.id)
  }
}

/** A confirmed erasure covers each record that was acknowledged before it began. No other tombstone erases. */
export function* erasuresCoverTheirKeys(history: History): Iterable<Violation> {
  const acknowledged = new Map(
    attemptsOf(history, 'append', 'appendAll')
      .filter(isOk)
      .map(({ id, endedMs }) => [id, endedMs]),
  )
  for (const located of allRecords(history)) {
    const { topic, record } = located
    const erasures = erasuresOf(history, topic.name, record.key)
    if (record.name === undefined) {
      if (!erasures.some(erasure => mayActBetween(erasure, 0, record.appliedMs)))
        yield violation('gaps', `nobody has erased the key of ${recordText(record)} of ${topic.name}`)
      continue
    }
    const missed = erasures.find(
      erasure =>
        isOk(erasure) &&
        (acknowledged.get(senderOf(record)!) ?? Number.POSITIVE_INFINITY) < erasure.beganMs &&
        removableMs(located) > erasure.endedMs &&
        livesOf(history, topic.name, erasure).length === 1,
    )
    if (missed !== undefined)
      yield violation('erasedKey', `${recordText(record)} has outlived its erasure`, senderOf(record), missed.id)
  }
}

export function* purgesRemoveTheBytes(history: History): Iterable<Violation> {
  // The first partition of an `appendAll` keeps a copy of all its records. A deleted topic keeps its files for a while,
  // also with records that were never committed there. A dead letter is a record of another topic.
  const deleted = new Set(history.topics.flatMap(({ name, deleted }) => (deleted === undefined ? [] : name)))
  const copied = sentRecords(history).filter(
    ({ attempt, topic }) => attempt.request.op === 'appendAll' || deleted.has(topic),
  )
  const names = new Set<string | undefined>(
    [...copied.map(({ drawn }) => drawn), ...history.letters].map(({ name }) => name),
  )
  for (const { id, request, answer, beganMs } of attemptsOf(history, 'purge').filter(isOk))
    for (const { topic, log, record } of allRecords(history)) {
      if (topic.name !== request.topic || names.has(record.name)) continue
      if (answer.names?.has(record.name ?? '') && erasedMs(log, record) < beganMs)
        yield violation(
          'erasure',
          `a file has the value of ${recordText(record)} after its purge`,
          senderOf(record),
          id,
        )
    }
}
