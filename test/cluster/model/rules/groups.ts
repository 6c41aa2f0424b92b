/** Rules for consumer groups. */
import type { Ending } from '../base/calls.ts'
import type { History, StoredRecord } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { type GroupPartition, groupPartitions, type Job, recordOf } from './jobs.ts'
import { erasuresOf } from './keys.ts'
import { attemptsOf, difference, isOk, livesOf, placeText, recordText, senderOf } from './queries.ts'
import { erasedMs, removableMs } from './removal.ts'

const DONE: readonly (Ending | undefined)[] = ['return', 'ack']
const FAILED: readonly (Ending | undefined)[] = ['throw', 'nack']
/** Others get the records of a worker this long after its connection has closed. */
const CLOSED_MS = 5_000
/** No run loses so many workers. */
const DEATHS_NEVER = 100

export function* jobsAreAsStored({ topics, handlings }: History): Iterable<Violation> {
  for (const handling of handlings.filter(({ isUncertain }) => !isUncertain)) {
    const { record, worker } = handling
    const [stored] = topics.flatMap(topic => topic.partitions.flatMap(log => recordOf(handling, topic, log) ?? []))
    const changed = stored && difference(record, stored)
    if (stored === undefined) yield violation('groups', `a worker got ${placeText(record)} without a hand-out`, worker)
    else if (changed !== undefined)
      yield violation('gaps', `a worker got ${recordText(stored)} with ${changed}`, senderOf(stored), worker)
  }
}

/** Only a seek brings back a job that was acknowledged or cancelled. */
export function* endedJobsStayEnded(history: History): Iterable<Violation> {
  for (const part of groupPartitions(history))
    for (const job of part.certainJobs) {
      const { stored, fence, beganMs, handedOutMs, worker } = job
      const isSought = (sinceMs: number): boolean => part.calls('seek', sinceMs, beganMs).length > 0
      const acked = part.certainJobs.find(
        other =>
          other.stored === stored &&
          DONE.includes(other.ending) &&
          other.confirmedMs < beganMs &&
          other.fence <= fence &&
          !isSought(other.beganMs),
      )
      if (acked !== undefined)
        yield violation(
          'acknowledged',
          `${recordText(stored)} ran again after its ack`,
          senderOf(stored),
          acked.worker,
          worker,
        )
      const cancel = part
        .calls('cancelJob', 0, handedOutMs)
        .find(
          call =>
            call.answer.isCancelled &&
            call.request.offset === stored.offset &&
            call.endedMs < handedOutMs &&
            !isSought(call.beganMs),
        )
      if (cancel !== undefined && livesOf(history, part.topic.name, { endedMs: beganMs }).length === 1)
        yield violation(
          'groups',
          `${recordText(stored)} was handed out after its cancel`,
          senderOf(stored),
          cancel.id,
          worker,
        )
    }
}

/** A list of parked and waiting jobs has each once, and none whose `ack` was confirmed before the call. */
export function* listedJobsAreOpen(history: History): Iterable<Violation> {
  for (const part of groupPartitions(history))
    for (const { list, records } of listsOf(history, part))
      for (const [at, record] of records.entries()) {
        if (records.indexOf(record) < at)
          yield violation('groups', `${recordText(record)} is listed twice`, senderOf(record), list.id)
        const acked = part.certainJobs.find(
          ({ stored, ending, confirmedMs, beganMs }) =>
            stored === record &&
            DONE.includes(ending) &&
            confirmedMs < list.beganMs &&
            part.calls('seek', beganMs, list.endedMs).length === 0,
        )
        if (acked === undefined) continue
        const text = `${recordText(record)} is listed after its ack`
        yield violation('acknowledged', text, senderOf(record), acked.worker, list.id)
      }
}

/** The calls that have listed the group's parked and waiting jobs, each with those of this partition. */
function* listsOf(history: History, { topic, log, group }: GroupPartition) {
  for (const list of attemptsOf(history, 'openRecords')) {
    const lives = livesOf(history, list.request.topic, list)
    if (list.request.group !== group || lives.length > 1 || lives[0] !== topic) continue
    const places = list.answer.failed?.filter(({ partition }) => partition === log.partition) ?? []
    yield { list, records: places.map(({ offset }) => log.records[offset]!) }
  }
}

/** After a confirmed erasure, the key's earlier jobs are neither handed out nor listed as parked or waiting. */
export function* erasedJobsAreCancelled(history: History): Iterable<Violation> {
  for (const part of groupPartitions(history)) {
    const { topic, log } = part
    const erasureBefore = (record: StoredRecord, timeMs: number): number | undefined =>
      erasuresOf(history, topic.name, record.key).find(
        call =>
          isOk(call) &&
          !record.isErasure &&
          call.endedMs < timeMs &&
          record.appliedMs < call.beganMs &&
          erasedMs(log, record) <= call.endedMs,
      )?.id
    for (const { stored, handedOutMs, worker } of part.certainJobs) {
      const erasure = erasureBefore(stored, handedOutMs)
      if (erasure !== undefined)
        yield violation(
          'erasedKey',
          `${recordText(stored)} was handed out after its erasure`,
          senderOf(stored),
          erasure,
          worker,
        )
    }
    for (const { list, records } of listsOf(history, part)) {
      for (const record of records) {
        // A group that reaches an erased record hands it out, and cancels it unsent. A new leader repeats that.
        const handOut = [...log.handOuts.values()].findLast(
          ({ offsets, appliedMs }) => offsets.includes(record.offset) && appliedMs < list.endedMs,
        )
        if (handOut !== undefined && handOut.appliedMs > erasedMs(log, record)) continue
        const erasure = erasureBefore(record, list.beganMs)
        if (erasure !== undefined)
          yield violation(
            'erasedKey',
            `${recordText(record)} is still a job after its erasure`,
            senderOf(record),
            erasure,
            list.id,
          )
      }
    }
  }
}

/** The handlers of one lock do not overlap, and their fences do not fall, unless the cluster has taken a record back. */
export function* locksAreExclusive(history: History): Iterable<Violation> {
  for (const part of groupPartitions(history))
    for (const [lock, jobs] of Map.groupBy(part.certainJobs, ({ stored }) => part.lockOf(stored)))
      for (const [at, job] of lock === undefined ? [] : jobs.entries()) {
        const other = jobs.slice(0, at).find(({ endedMs, fence }) => endedMs > job.beganMs || fence > job.fence)
        if (
          other === undefined ||
          mayHaveLost(part, other.fence <= job.fence ? other : job, job.beganMs, history.skewMs)
        )
          continue
        const how = other.endedMs > job.beganMs ? 'beside' : 'with a lower fence than'
        const text = `${recordText(job.stored)} began ${how} ${recordText(other.stored)}, of ${lock}`
        yield violation('groups', text, senderOf(other.stored), senderOf(job.stored), other.worker, job.worker)
      }
}

/** Whether an operator may have taken the job back, or the cluster may have taken its worker for dead. */
function mayHaveLost(part: GroupPartition, job: Job, untilMs: number, skewMs: number): boolean {
  const proposedMs = ({ fence }: Job): number => part.log.handOuts.get(fence)!.proposedMs
  const fromMs = proposedMs(job)
  if ([...part.calls('seek', fromMs - skewMs, untilMs), ...part.calls('takeBack', fromMs - skewMs, untilMs)].length > 0)
    return true
  // Each later hand-out shows that a member was still connected.
  const own = job.leaseMs === undefined ? part.jobs.filter(({ worker }) => worker === job.worker) : []
  const contacts = [fromMs, ...own.map(proposedMs).filter(ms => ms > fromMs && ms < untilMs), untilMs].sort(
    (a, b) => a - b,
  )
  return contacts.slice(1).some((ms, at) => ms - contacts[at]! + skewMs >= (job.leaseMs ?? CLOSED_MS))
}

/** In an ordered group, a job begins when the earlier records of its lock are done or gone, or parked if they may be passed. */
export function* jobsKeepTheirOrder(history: History): Iterable<Violation> {
  for (const part of groupPartitions(history)) {
    if (part.settings.order === 'none' || (passesParked(part) && part.settings.deathsMax < DEATHS_NEVER)) continue
    for (const { stored, beganMs, worker } of part.certainJobs) {
      const lock = part.lockOf(stored)
      const earlier =
        lock === undefined
          ? []
          : part.log.records.slice(0, stored.offset).filter(record => part.lockOf(record) === lock)
      const open = earlier.find(record => !hasEnded(part, record, beganMs) && !maySkip(part, record, 0, beganMs))
      if (open !== undefined)
        yield violation(
          'groups',
          `${recordText(stored)} began before ${recordText(open)}`,
          senderOf(open),
          senderOf(stored),
          worker,
        )
    }
  }
}

function passesParked({ settings }: GroupPartition): boolean {
  return settings.passParked === true || settings.deadLetters?.drop === true
}

function hasEnded(part: GroupPartition, record: StoredRecord, timeMs: number): boolean {
  const runs = part.jobs.filter(({ stored, endedMs }) => stored === record && endedMs <= timeMs)
  if (runs.some(({ ending }) => DONE.includes(ending))) return true
  if (!passesParked(part)) return false
  const failures = runs.filter(({ ending, isAborted }) => isAborted === true || FAILED.includes(ending)).length
  return failures >= part.settings.attemptsMax || runs.some(({ ending }) => ending === 'park')
}

export function* seeksEndNoParkedJob(history: History): Iterable<Violation> {
  for (const { log, group } of groupPartitions(history))
    for (const { offset } of log.parkings.filter(parking => parking.group === group && parking.ended?.isSkipped)) {
      const record = log.records[offset]!
      yield violation('groups', `a seek has ended the parked ${recordText(record)}`, senderOf(record))
    }
}

/** Whether a removal, a letter's drop, or a call between the two times, may have ended the record without a handler. */
function maySkip(part: GroupPartition, record: StoredRecord, fromMs: number, toMs: number): boolean {
  const removedMs = removableMs({ topic: part.topic, log: part.log, record })
  return (
    (removedMs <= toMs && Number.isFinite(removedMs)) ||
    part.log.parkings.some(
      ({ group, offset, ended }) =>
        group === part.group && offset === record.offset && ended?.isDropped && ended.appliedMs <= toMs,
    ) ||
    part.calls('seek', fromMs, toMs).some(({ request }) => request.offset > record.offset) ||
    part.calls('cancelJob', fromMs, toMs).some(({ request }) => request.offset === record.offset)
  )
}

/** HTTP also reports a receipt as lost that a former leader has settled during the same call. */
function mayBeDone({ ending, lostMs, leaseMs }: Job): boolean {
  return DONE.includes(ending) && (lostMs === undefined || leaseMs !== undefined)
}

/** This rule holds only at the end, when all parked records were retried. @param isExcused for keys that may be paused */
export function* noJobIsSkipped(
  history: History,
  isExcused: (topic: string, group: string, key: string | null) => boolean = () => false,
): Iterable<Violation> {
  const never = Number.POSITIVE_INFINITY
  for (const part of groupPartitions(history).filter(({ topic }) => topic.deleted === undefined)) {
    const isOnlyLife = livesOf(history, part.topic.name, { endedMs: never }).length === 1
    const skipped = part.log.records.find(record => {
      const seek = part
        .calls('seek', 0, never)
        .findLast(call => isOnlyLife && isOk(call) && call.request.offset <= record.offset)
      const sinceMs = seek?.beganMs ?? 0
      const isDone = part.jobs.some(job => job.stored === record && mayBeDone(job) && job.endedMs >= sinceMs)
      return !isDone && !maySkip(part, record, sinceMs, never) && !isExcused(part.topic.name, part.group, record.key)
    })
    if (skipped !== undefined)
      yield violation(
        'groups',
        `the group ${part.group} has not done ${recordText(skipped)} of ${part.topic.name}`,
        senderOf(skipped),
      )
  }
}
