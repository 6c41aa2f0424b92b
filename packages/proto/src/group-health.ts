/**
 * Decides the health of a consumer group. Nodes filter the list of groups by it and the console colours them by it, so
 * that the two agree. Pure, and imports nothing, because the console's page includes it.
 */

/** A consumer group's counts across all partitions. Times are Unix milliseconds. */
export interface GroupCounts {
  readonly isPaused: boolean
  /** Number of records that have not been handed out yet. */
  readonly open: number
  readonly oldestTime: number | undefined
  readonly handedOut: number
  readonly heldSince: number | undefined
  /** Number of records that wait for a retry. */
  readonly waiting: number
  /**
   * Number of records that cannot be handed out yet: in backoff, behind a record of their key that is in backoff, or
   * held by a key limit.
   */
  readonly delayed: number
  /** Records done per second. */
  readonly rate: number
  readonly parked: number
  readonly members: number
  /** Numbers of partitions: with too many open records, stopped until a seek, and without a leader that answers. */
  readonly heldBack: number
  readonly stopped: number
  readonly missing: number
}

const TONES = {
  noLeader: 'bad',
  stopped: 'bad',
  paused: 'warn',
  upToDate: 'ok',
  noWorkers: 'bad',
  heldBack: 'bad',
  stuck: 'warn',
  keepsUp: 'ok',
  behind: 'warn',
  parked: 'bad',
} as const

export interface GroupHealth {
  readonly condition: keyof typeof TONES
  /** A consumer group needs attention unless this is `ok`. */
  readonly tone: 'ok' | 'warn' | 'bad'
}

/** A worker that holds a record for this long may be stuck. */
export const LONG_MS = 45_000
/** A consumer group keeps up if its oldest open record is younger than this. */
const BEHIND_MS = 10_000

export function groupHealth(counts: GroupCounts, nowMs: number): GroupHealth {
  const condition = progressOf(counts, nowMs)
  if (counts.parked === 0) return { condition, tone: TONES[condition] }
  return { condition: TONES[condition] === 'ok' ? 'parked' : condition, tone: TONES.parked }
}

/** The number of records that a worker could take now. */
export function readyRecords({ open, waiting, delayed }: GroupCounts): number {
  return Math.max(0, open + waiting - delayed)
}

function progressOf(counts: GroupCounts, nowMs: number): GroupHealth['condition'] {
  const { open, handedOut, waiting, delayed, heldSince = nowMs, oldestTime = nowMs } = counts
  const ready = readyRecords(counts)
  if (counts.missing > 0) return 'noLeader'
  if (counts.stopped > 0) return 'stopped'
  if (counts.isPaused) return 'paused'
  if (open + handedOut + waiting === 0) return 'upToDate'
  // A caller of `take` is no member while it works on its records.
  if (counts.members + handedOut === 0 && ready > 0) return 'noWorkers'
  if (counts.heldBack > 0) return 'heldBack'
  if (nowMs - heldSince > LONG_MS) return 'stuck'
  // The oldest record's age does not show that a consumer group lags if records are delayed on purpose. In that case,
  // also require that the ready records take long to drain.
  const readyMax = delayed > 0 ? (counts.rate * BEHIND_MS) / 1_000 : 0
  return ready <= readyMax || nowMs - oldestTime < BEHIND_MS ? 'keepsUp' : 'behind'
}
