/** Rules for reads by any way, and for the removal of records. */
import type { Attempt, History, PartitionLog, SeenRecord, TopicLog } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import {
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
  shownLives,
} from './queries.ts'
import { erasedMs, foldedMs, trimmedMs } from './removal.ts'

/** A read is a slice of each log. It has all that was committed before it began, and nothing that was removed by then. */
export function* readsAreSlices(history: History): Iterable<Violation> {
  for (const read of attemptsOf(history, 'read')) {
    const { records = [] } = read.answer
    if (!isOk(read) && records.length === 0) continue
    const [fault] = fewestFaults(shownLives(history, read), topic => {
      const { from } = read.request
      const logs = topic.partitions.filter(({ partition }) => partition === (from?.partition ?? partition))
      const strays = records.filter(({ partition }) => !logs.some(log => log.partition === partition))
      return [
        ...strays.map(stray => `returns ${placeText(stray)}, of a partition that it did not ask for`),
        ...logs.flatMap(log => [...wrongRecords(history, read, log), ...missingRecords(read, topic, log)]),
      ]
    })
    if (fault !== undefined)
      yield violation(fault.includes('instead of') ? 'gaps' : 'reads', `the read ${fault}`, read.id)
  }
}

/** A read is out of range only if it begins beyond the end, or if a trim has passed the offset at which it began. */
export function* offsetsInRangeAreRead(history: History): Iterable<Violation> {
  for (const read of attemptsOf(history, 'read').filter(({ error }) => error?.code === 'OFFSET_OUT_OF_RANGE')) {
    const { topic, from } = read.request
    const offset = from?.offset ?? 0
    const hasReason = livesOf(history, topic, read)
      .flatMap(({ partitions }) => partitions.filter(({ partition }) => partition === (from?.partition ?? partition)))
      .some(
        log =>
          endsBefore(log, offset, read.beganMs) ||
          log.starts.some(start => start.offset > offset && start.appliedMs <= read.endedMs),
      )
    if (!hasReason) yield violation('reads', `the offset ${offset} was in the log, and called out of range`, read.id)
  }
}

/** The records of a partition that a read has asked for, and those that it got. */
function sliceOf({ request: { from, key }, answer }: Attempt<'read'>, log: PartitionLog) {
  return {
    wanted: log.records.slice(from?.offset ?? 0).filter(record => key === undefined || record.key === key),
    seen: answer.records?.filter(({ partition }) => partition === log.partition) ?? [],
  }
}

function* wrongRecords(history: History, read: Attempt<'read'>, log: PartitionLog): Iterable<string> {
  const { wanted, seen } = sliceOf(read, log)
  const hiddenBeforeMs = read.request.key === undefined ? purgedBeforeMs(history, read) : read.beganMs
  let previous: SeenRecord | undefined
  for (const each of seen) {
    const record = wanted.find(({ offset }) => offset === each.offset)
    const changed = record && difference(each, record)
    if (record === undefined) yield `returns ${placeText(each)}, which is not among the records that it asked for`
    else if (changed !== undefined) yield `returns ${recordText(record)} with ${changed}`
    else if (each.offset <= (previous?.offset ?? -1)) yield `returns ${placeText(each)} after ${placeText(previous!)}`
    else if (erasedMs(log, record) < hiddenBeforeMs) yield `returns ${recordText(record)}, which was erased`
    else if (trimmedMs(log, record) < read.beganMs && isTrimConfirmed(history, read, record))
      yield `returns ${recordText(record)}, which was trimmed`
    previous = each
  }
}

function* missingRecords(read: Attempt<'read'>, topic: TopicLog, log: PartitionLog): Iterable<string> {
  const { wanted, seen } = sliceOf(read, log)
  const offsets = new Set(seen.map(({ offset }) => offset))
  for (const record of wanted) {
    const isDue = record.offset < (seen.at(-1)?.offset ?? -1) || (isOk(read) && record.appliedMs < read.beganMs)
    if (!isDue || offsets.has(record.offset) || foldedMs({ topic, log, record }) <= read.endedMs) continue
    // A read that a trim overtakes fails instead of skipping records.
    const isBeforeStart =
      read.request.from === undefined && record.offset < (seen[0]?.offset ?? Number.POSITIVE_INFINITY)
    if (!isBeforeStart || trimmedMs(log, record) > read.endedMs) yield `lacks ${recordText(record)}`
  }
}

/** The erasures from before this time were purged when the read began. */
function purgedBeforeMs(history: History, { request, beganMs }: Attempt<'read'>): number {
  const purges = attemptsOf(history, 'purge').filter(purge => isOk(purge) && purge.request.topic === request.topic)
  return purges.findLast(({ endedMs }) => endedMs < beganMs)?.beganMs ?? Number.NEGATIVE_INFINITY
}

function isTrimConfirmed(history: History, read: Attempt<'read'>, { partition, offset }: SeenRecord): boolean {
  return attemptsOf(history, 'trim').some(
    ({ request, outcome, endedMs }) =>
      outcome === 'ok' &&
      endedMs < read.beganMs &&
      request.topic === read.request.topic &&
      request.partition === partition &&
      request.offset > offset,
  )
}

/** A log loses its first records only to a trim, or at the age of a limit that somebody has chosen. */
export function* nothingIsRemovedEarly(history: History): Iterable<Violation> {
  const beginnings = new Map(history.attempts.map(({ id, beganMs }) => [id as number | undefined, beganMs]))
  for (const topic of history.topics)
    for (const log of topic.partitions) {
      const trims = attemptsOf(history, 'trim').filter(
        ({ request }) => request.topic === topic.name && request.partition === log.partition,
      )
      const early = log.records.find(record => {
        const removedMs = trimmedMs(log, record)
        const ageMs = removedMs - (beginnings.get(senderOf(record)) ?? topic.created.appliedMs)
        if (removedMs === Number.POSITIVE_INFINITY || ageMs >= topic.retentionMs - history.skewMs) return false
        // The start of a log moves past the gaps that follow it.
        if (foldedMs({ topic, log, record }) <= removedMs) return false
        return !trims.some(trim => trim.request.offset > record.offset && mayActBetween(trim, 0, removedMs))
      })
      const guarantee = Number.isFinite(topic.retentionMs) ? 'retention' : 'unlimited'
      if (early !== undefined)
        yield violation(guarantee, `${recordText(early)} of ${topic.name} was removed`, senderOf(early))
    }
}
