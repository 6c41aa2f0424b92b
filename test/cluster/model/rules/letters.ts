/** Rules for dead letters, and for calls that wait for a job. No drawn call drops a record, so each drop is that of a letter. */
import type { History, Letter, Parking } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { groupPartitions } from './jobs.ts'
import { attemptsOf, difference, type Located, placeText, recordText, senderOf } from './queries.ts'
import { erasedMs, laterOfKey, removableMs } from './removal.ts'

const FAILURE = 'millrace-failure'

type ParkedJob = Located & { readonly parking: Parking }

/** The parkings of groups that send letters, by the fields with which a letter names them. */
function parkingsByName({ topics }: History): Map<string, ParkedJob[]> {
  const all = topics.flatMap(topic =>
    topic.partitions.flatMap(log =>
      log.parkings
        .filter(({ group }) => topic.groups.get(group)?.deadLetters !== undefined)
        .map(parking => ({ topic, log, parking, record: log.records[parking.offset]! })),
    ),
  )
  return Map.groupBy(all, ({ topic, log, parking: { group, offset, time } }) =>
    JSON.stringify([topic.name, group, log.partition, offset, time]),
  )
}

function lettersByName({ letters }: History): Map<string, Letter[]> {
  return Map.groupBy(letters, ({ headers }) => {
    const { topic, group, partition, offset, time } = JSON.parse(
      headers.find(([name]) => name === FAILURE)?.[1] ?? '{}',
    )
    return JSON.stringify([topic, group, partition, offset, time])
  })
}

/** Each letter is a copy of a record that was parked and not erased, and no parking has two. */
export function* lettersFollowParkings(history: History): Iterable<Violation> {
  const parkings = parkingsByName(history)
  for (const [name, letters] of lettersByName(history)) {
    const jobs = parkings.get(name) ?? []
    if (letters.length > jobs.length) {
      const text = `${jobs.length} parkings ${name} have the letters [${letters.map(placeText).join(', ')}]`
      yield violation('letters', text, senderOf(letters[0]!))
      continue
    }
    const { log, record, parking } = jobs[0]!
    if (erasedMs(log, record) < parking.appliedMs || record.value === null)
      yield violation('erasedKey', `${recordText(record)} has a letter, although it has no value`, senderOf(record))
    for (const letter of letters) {
      const headers = letter.headers.filter(([header]) => header !== FAILURE)
      const copy = {
        key: record.key,
        value: record.value,
        headers: record.headers,
        id: null,
        flow: null,
        scheduledFor: null,
      }
      const changed = difference(copy, { ...letter, headers })
      if (changed !== undefined)
        yield violation('letters', `the letter of ${recordText(record)} should have ${changed}`, senderOf(record))
    }
  }
}

/** This rule holds only after the last fault. */
export function* parkingsGetLetters(history: History): Iterable<Violation> {
  const letters = lettersByName(history)
  for (const [name, jobs] of parkingsByName(history)) {
    const owed = jobs.filter(job => {
      const { topic, record, parking } = job
      if (topic.deleted !== undefined) return false
      return parking.ended?.isDropped ?? (record.value !== null && !Number.isFinite(removableMs(job)))
    })
    if (owed.length > (letters.get(name)?.length ?? 0))
      yield violation(
        'letters',
        `the parking ${name} of ${recordText(owed[0]!.record)} has no letter`,
        senderOf(owed[0]!.record),
      )
  }
}

/** A handler has completed the job before its wait ends. The newest record of a key is not older than the call. */
export function* waitsEndWithTheirJobs(history: History): Iterable<Violation> {
  const waits = attemptsOf(history, 'wait').filter(({ answer }) => answer.isDone === true)
  const parts = waits.length === 0 ? [] : groupPartitions(history)
  for (const { id, request, beganMs, endedMs } of waits) {
    const isDone = parts
      .filter(({ topic, group }) => topic.name === request.topic && group === request.group)
      .some(({ log, jobs }) =>
        jobs.some(({ stored, ending, endedMs: doneMs }) => {
          const isNamed =
            request.latestOf === undefined
              ? stored.partition === request.partition && stored.offset === request.offset
              : stored.key === request.latestOf && !isReplaced(history, laterOfKey(log, stored)[0]?.name, beganMs)
          return isNamed && doneMs <= endedMs && (ending === 'return' || ending === 'ack')
        }),
      )
    if (!isDone) yield violation('wait', 'a wait has succeeded before a handler completed its job', id)
  }
}

/** Whether the append of the record with this name was confirmed before that time. */
function isReplaced(history: History, name: string | undefined, timeMs: number): boolean {
  const append = attemptsOf(history, 'append').find(({ id }) => name?.startsWith(`${id}.`))
  return append?.outcome === 'ok' && append.endedMs < timeMs
}
