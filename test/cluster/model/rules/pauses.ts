/** Rules for paused keys. `jobsKeepTheirOrder` and `noJobIsSkipped` hold through pauses as they are. */
import type { Attempt, History } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { groupPartitions } from './jobs.ts'
import { erasuresOf } from './keys.ts'
import { attemptsOf, isOk, livesOf, mayActBetween, recordText, senderOf } from './queries.ts'

/** After a confirmed pause, a key gets no hand-out until a resume or an erasure. A group without order knows no new partition's pause. */
export function* pausedKeysWait(history: History): Iterable<Violation> {
  const calls = attemptsOf(history, 'pauseKey', 'resumeKey')
  for (const { topic, group, certainJobs } of calls.length === 0 ? [] : groupPartitions(history))
    for (const { stored, handedOutMs, worker } of certainJobs) {
      if (livesOf(history, topic.name, { endedMs: handedOutMs }).length > 1) continue
      const own = calls.filter(
        ({ request }) => request.topic === topic.name && request.group === group && request.key === stored.key,
      )
      const ends: readonly Attempt[] = [
        ...own.filter(({ request }) => request.op === 'resumeKey'),
        ...erasuresOf(history, topic.name, stored.key),
        ...attemptsOf(history, 'addPartitions').filter(({ request }) => request.topic === topic.name),
      ]
      const pause = own.find(
        call =>
          call.request.op === 'pauseKey' &&
          isOk(call) &&
          call.endedMs < handedOutMs &&
          !ends.some(end => mayActBetween(end, call.beganMs, handedOutMs)),
      )
      if (pause !== undefined)
        yield violation(
          'paused',
          `${recordText(stored)} was handed out while its key was paused`,
          senderOf(stored),
          pause.id,
          worker,
        )
    }
}

/** The keys that an operator or a handler may have paused, each once. */
export function maybePaused(history: History): { topic: string; group: string; key: string }[] {
  const keys = [
    ...attemptsOf(history, 'pauseKey').map(({ request: { topic, group, key } }) => ({ topic, group, key })),
    ...history.handlings.flatMap(({ topic, group, record, ending }) =>
      ending === 'pauseKey' ? { topic, group, key: record.key! } : [],
    ),
  ]
  return [...new Map(keys.map(key => [JSON.stringify(key), key])).values()]
}
