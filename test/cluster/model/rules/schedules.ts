/** Rules for scheduled records. */
import type { Attempt, History } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { erasuresOf } from './keys.ts'
import { attemptsOf, isOk, livesOf, mayActBetween, recordText, type Sent, sentRecords } from './queries.ts'

interface Scheduled extends Sent {
  readonly attempt: Attempt<'schedule'>
}

function scheduledRecords(history: History): Scheduled[] {
  return sentRecords(history).filter((sent): sent is Scheduled => sent.attempt.request.op === 'schedule')
}

/** The calls that replace or cancel a scheduled record. */
function endersOf(history: History, { attempt, topic, drawn }: Scheduled): Attempt[] {
  const others = attemptsOf(history, 'schedule', 'cancel').filter(({ id, request }) => {
    const named = request.op === 'cancel' ? request : request.record
    return id !== attempt.id && request.topic === topic && named.id === drawn.id && named.key === drawn.key
  })
  return [...others, ...erasuresOf(history, topic, drawn.key)]
}

export function* releasesAreTimely(history: History): Iterable<Violation> {
  for (const { attempt, drawn, copies } of scheduledRecords(history)) {
    const { times, delayMs } = attempt.request
    const dueTimes = new Set(copies.map(({ record }) => record.scheduledFor))
    if (copies.length > Math.min(times ?? 1, dueTimes.size))
      yield violation('schedules', `record ${drawn.name} was released ${copies.length} times`, attempt.id)
    for (const { record } of copies) {
      const { scheduledFor, timestamp, appliedMs } = record
      const isEarly = timestamp < (scheduledFor ?? Number.POSITIVE_INFINITY) - history.skewMs
      // Due times are whole milliseconds.
      const waitedMs = appliedMs - attempt.beganMs + history.skewMs + 1
      const isAsConfirmed =
        times !== undefined || (waitedMs >= delayMs && scheduledFor === (attempt.answer.due ?? scheduledFor))
      if (!isEarly && isAsConfirmed) continue
      const text = `${recordText(record)} was due at ${attempt.answer.due}, and came for ${scheduledFor} at ${timestamp}`
      yield violation('schedules', text, attempt.id)
    }
  }
}

export function* cancelledRecordsStayAway(history: History): Iterable<Violation> {
  for (const scheduled of scheduledRecords(history).filter(({ attempt }) => isOk(attempt))) {
    const { attempt, copies } = scheduled
    for (const ender of endersOf(history, scheduled).filter(each => isOk(each) && each.beganMs > attempt.endedMs)) {
      const late = copies.find(({ record }) => record.appliedMs > ender.endedMs)
      if (late === undefined || livesOf(history, scheduled.topic, ender).length > 1) continue
      // The record of a moved key is released in one partition, and reaches the other one later.
      const hasGrown = attemptsOf(history, 'addPartitions').some(({ request }) => request.topic === scheduled.topic)
      if (hasGrown && ender.answer.isCancelled !== true) continue
      const text = `${recordText(late.record)} was released after a confirmed ${ender.request.op}`
      yield violation('schedules', text, attempt.id, ender.id)
    }
  }
}

/** This rule holds only at the end. */
export function* scheduledRecordsAreReleased(history: History): Iterable<Violation> {
  for (const scheduled of scheduledRecords(history)) {
    const { attempt, topic, drawn, copies } = scheduled
    if (!isOk(attempt) || copies.length >= (attempt.request.times ?? 1)) continue
    // A recurring record inherits the count of an earlier one.
    const fromMs = attempt.request.times === undefined ? attempt.beganMs : 0
    const mayHaveEnded = endersOf(history, scheduled).some(
      ender => mayActBetween(ender, fromMs, Number.POSITIVE_INFINITY) && !hasFoundNothing(ender),
    )
    if (mayHaveEnded || history.topics.some(({ name, deleted }) => name === topic && deleted !== undefined)) continue
    yield violation('schedules', `record ${drawn.name} was released ${copies.length} times`, attempt.id)
  }
}

/** The SDK repeats a call whose answer was lost, so its first attempt may have cancelled the record. */
function hasFoundNothing({ way, answer }: Attempt): boolean {
  return way === 'http' && answer.isCancelled === false
}
