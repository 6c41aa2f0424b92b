/** The rule for the commits of Kafka's groups: the position of a partition is a linearizable register. */
import type { Attempt, History } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { attemptsOf, effectEndMs, isOk, livesOf, mayActBetween } from './queries.ts'

export function* commitsAreReturned(history: History): Iterable<Violation> {
  for (const fetch of attemptsOf(history, 'committed').filter(isOk)) {
    const { topic, group, partition } = fetch.request
    const lives = livesOf(history, topic, fetch)
    if (lives.length > 1 || lives[0]?.deleted !== undefined) continue
    const commits = attemptsOf(history, 'commit').filter(
      ({ request }) => request.topic === topic && request.group === group && request.partition === partition,
    )
    const { commit } = fetch.answer
    const source = commits.find(({ id, request }) => `${id}` === commit?.metadata && request.offset === commit.offset)
    const returned = `the group stands at ${JSON.stringify(commit)}`
    if (commit !== null && (source === undefined || !mayActBetween(source, 0, fetch.endedMs))) {
      yield violation('commits', `${returned}, which nobody has committed`, fetch.id)
      continue
    }
    const isLater = ({ beganMs }: Attempt): boolean => source === undefined || beganMs > effectEndMs(source)
    const newer = commits.findLast(other => isOk(other) && other.endedMs < fetch.beganMs && isLater(other))
    if (newer !== undefined)
      yield violation('commits', `${returned}, after the commit of call ${newer.id}`, source?.id, newer.id, fetch.id)
  }
}
