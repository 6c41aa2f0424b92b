/** The rule for the cut of a backup, and the history that remains after its restore. */
import type { Applied, Attempt, Handling, History, TopicLog } from '../base/history.ts'
import { type Violation, violation } from './guarantees.ts'
import { allRecords, attemptsOf, isOk, type Located, recordText, senderOf } from './queries.ts'

type Backup = Attempt<'backup'>

const CATALOGUE = 0

function isInCut({ answer }: Backup, { log, record }: Located): boolean {
  return record.index <= (answer.cut?.get(log.raftGroup) ?? 0)
}

/** The backup, or the call that began last among those whose records it has. The cut was taken after that call began. */
function lastBegun(history: History, backup: Backup): Attempt {
  const senders = new Set(allRecords(history).flatMap(each => (isInCut(backup, each) ? [senderOf(each.record)] : [])))
  return history.attempts.findLast(({ id }) => id === backup.id || senders.has(id))!
}

/** A backup has every record that was committed before a call that it contains began. */
export function* backupsShowOneMoment(history: History): Iterable<Violation> {
  for (const backup of attemptsOf(history, 'backup').filter(isOk)) {
    const last = lastBegun(history, backup)
    const missing = allRecords(history).find(
      each =>
        !isInCut(backup, each) &&
        each.record.appliedMs < last.beganMs &&
        (each.topic.deleted?.index ?? Number.POSITIVE_INFINITY) > backup.answer.cut!.get(CATALOGUE)!,
    )
    if (missing === undefined) continue
    const text = `the backup lacks ${recordText(missing.record)} of ${missing.topic.name}, which was committed before call ${last.id} began`
    yield violation('backup', text, senderOf(missing.record), last.id, backup.id)
  }
}

/** A copy of the history up to now, in which the calls that still run stay unanswered. */
export function frozen(history: History): History {
  const attempts = history.attempts.map(attempt => (Number.isFinite(attempt.endedMs) ? attempt : unanswered(attempt)))
  return { ...history, attempts, handlings: history.handlings.map(handling => ({ ...handling })) }
}

/**
 * Cuts a history back to a backup. The logs end at its indexes. Each call that was answered before the cut keeps its
 * answer, so all rules go on to demand its effect. The later ones may or may not have had one.
 */
export function cutBack(history: History, backup: Backup): History {
  const cutMs = lastBegun(history, backup).beganMs
  const attempts = history.attempts.map(attempt => (attempt.endedMs < cutMs ? attempt : unanswered(attempt)))
  const handlings = history.handlings.flatMap((handling): Handling | [] => {
    if (handling.beganMs > backup.endedMs) return []
    if (handling.endedMs >= cutMs) return { ...handling, isUncertain: true, lostMs: undefined }
    if ((handling.lostMs ?? handling.confirmedMs) < cutMs) return { ...handling }
    // A settlement in the backup may have been repeated, and refused because of a seek that is not in it.
    return { ...handling, confirmedMs: Number.POSITIVE_INFINITY, lostMs: undefined }
  })
  const cut = backup.answer.cut!
  const letters = history.letters.filter(({ raftGroup, index }) => index <= cut.get(raftGroup)!)
  return { ...history, topics: topicsIn(history.topics, cut), attempts, handlings, letters, divergences: [] }
}

function unanswered({ error: _, ...attempt }: Attempt): Attempt {
  const outcome = attempt.outcome === 'not_stored' ? attempt.outcome : 'unknown'
  return { ...attempt, endedMs: Number.POSITIVE_INFINITY, outcome, answer: {} }
}

function topicsIn(topics: readonly TopicLog[], cut: ReadonlyMap<number, number>): TopicLog[] {
  const isIn = (raftGroup: number) => (entry: Applied | undefined) =>
    entry !== undefined && entry.index <= cut.get(raftGroup)!
  return topics
    .filter(({ created }) => isIn(CATALOGUE)(created))
    .map(topic => {
      if (isIn(CATALOGUE)(topic.deleted)) return topic
      const partitions = topic.partitions
        .filter(({ raftGroup }) => cut.has(raftGroup))
        .map(log => ({
          ...log,
          records: log.records.filter(isIn(log.raftGroup)),
          starts: log.starts.filter(isIn(log.raftGroup)),
          handOuts: new Map([...log.handOuts].filter(([, handOut]) => isIn(log.raftGroup)(handOut))),
          parkings: log.parkings
            .filter(isIn(log.raftGroup))
            .map(parking => ({ ...parking, ended: isIn(log.raftGroup)(parking.ended) ? parking.ended : undefined })),
        }))
      return { ...topic, deleted: undefined, groups: new Map(topic.groups), partitions }
    })
}
