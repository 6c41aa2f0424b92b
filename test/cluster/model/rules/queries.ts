/** The questions that several rules ask of a history. */
import { type DrawnRecord, FIRST_AUDIT_ID, type Op } from '../base/calls.ts'
import type {
  Attempt,
  History,
  PartitionLog,
  Place,
  RecordResult,
  SeenRecord,
  StoredRecord,
  TopicLog,
} from '../base/history.ts'

export function attemptsOf<O extends Op>({ attempts }: History, ...ops: readonly O[]): Attempt<O>[] {
  return attempts.filter(({ request }) => ops.some(op => op === request.op)) as Attempt<O>[]
}

export function isOk({ outcome }: Pick<Attempt, 'outcome'>): boolean {
  return outcome === 'ok'
}

/** A call with an unknown outcome may take effect at any later time. */
export function effectEndMs({ outcome, endedMs }: Pick<Attempt, 'outcome' | 'endedMs'>): number {
  return outcome === 'unknown' ? Number.POSITIVE_INFINITY : endedMs
}

/** Whether the call may have taken effect between the two times. */
export function mayActBetween(attempt: Omit<Attempt, 'request'>, fromMs: number, toMs: number): boolean {
  return attempt.outcome !== 'not_stored' && attempt.beganMs <= toMs && effectEndMs(attempt) >= fromMs
}

/**
 * The lives of a topic that a call may have reached. A node that is cut off serves a deleted topic until it hears of the
 * deletion, so the deleted ones are among them.
 */
export function livesOf({ topics }: History, name: string, { endedMs }: Pick<Attempt, 'endedMs'>): TopicLog[] {
  return topics.filter(topic => topic.name === name && topic.created.appliedMs <= endedMs)
}

/** The lives that a read may show. After the last fault, no node serves a topic that was created again. */
export function shownLives(history: History, read: Attempt<'read' | 'latest'>): TopicLog[] {
  const lives = livesOf(history, read.request.topic, read)
  const current = lives.findLastIndex(({ created }) => created.appliedMs < read.beganMs)
  return read.id < FIRST_AUDIT_ID ? lives : lives.slice(Math.max(0, current))
}

/** The faults of the life that explains the call best. The newest life wins a tie. */
export function fewestFaults(
  lives: readonly TopicLog[],
  faultsIn: (topic: TopicLog) => readonly string[],
): readonly string[] {
  if (lives.length === 0) return ['has succeeded before its topic was created']
  return lives.map(faultsIn).reduce((fewest, faults) => (faults.length <= fewest.length ? faults : fewest))
}

/** Whether the log had fewer than `offset` records just before that time. */
export function endsBefore(log: PartitionLog | undefined, offset: number, timeMs: number): boolean {
  return offset > 0 && (log?.records[offset - 1]?.appliedMs ?? Number.POSITIVE_INFINITY) >= timeMs
}

export interface Located {
  readonly topic: TopicLog
  readonly log: PartitionLog
  readonly record: StoredRecord
}

export function allRecords({ topics }: Pick<History, 'topics'>): Located[] {
  return topics.flatMap(topic => topic.partitions.flatMap(log => log.records.map(record => ({ topic, log, record }))))
}

/** A record that a call has sent, with all its copies in the logs. */
export interface Sent {
  readonly attempt: Attempt<'append' | 'appendAll' | 'schedule'>
  readonly topic: string
  readonly drawn: DrawnRecord
  readonly result: RecordResult
  readonly copies: readonly Located[]
}

/** In the order of the calls. */
export function sentRecords(history: History): Sent[] {
  const byName = Map.groupBy(allRecords(history), ({ record }) => record.name)
  return attemptsOf(history, 'append', 'appendAll', 'schedule').flatMap(attempt =>
    recordsOf(attempt).map(({ topic, ...drawn }, at) => ({
      attempt,
      topic,
      drawn,
      result: attempt.answer.results?.[at] ?? { outcome: attempt.outcome },
      copies: byName.get(drawn.name) ?? [],
    })),
  )
}

function recordsOf({ request }: Sent['attempt']): readonly (DrawnRecord & { readonly topic: string })[] {
  if (request.op === 'appendAll') return request.records
  const records = request.op === 'append' ? request.records : [request.record]
  return records.map(record => ({ ...record, topic: request.topic }))
}

/** The id of the call that has sent a record. */
export function senderOf({ name }: StoredRecord): number | undefined {
  return name === undefined ? undefined : Number.parseInt(name, 10)
}

export function placeText({ partition, offset }: Place): string {
  return `${partition}/${offset}`
}

export function recordText(record: StoredRecord): string {
  return `${record.name === undefined ? 'the tombstone' : `record ${record.name}`} at ${placeText(record)}`
}

const FIELDS = ['key', 'value', 'headers', 'timestamp', 'id', 'flow', 'scheduledFor'] as const

/** Describes the first field that `seen` shows and that differs from the stored one. */
export function difference(seen: Partial<SeenRecord>, stored: StoredRecord): string | undefined {
  const shown = (value: unknown): string => JSON.stringify(value).slice(0, 60)
  const field = FIELDS.find(
    name => seen[name] !== undefined && JSON.stringify(seen[name]) !== JSON.stringify(stored[name]),
  )
  return field && `the ${field} ${shown(seen[field])} instead of ${shown(stored[field])}`
}
