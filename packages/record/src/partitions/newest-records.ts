/**
 * Finds where the newest `count` records of several partitions begin, ordered by the time of their append. No records
 * are read: it searches over time, because brokers can tell at which offset of each partition a time begins.
 */

/** The range of offsets in one partition. */
export interface OffsetRange {
  readonly partition: number
  /** Offset of the oldest record. */
  readonly first: number
  /** Offset after the newest committed record. */
  readonly end: number
}

/**
 * For each partition, returns the offset of the first record that was appended at `timeMs` (milliseconds since 1970) or
 * later.
 */
export type OffsetsAt = (timeMs: number) => Promise<readonly number[]>

/**
 * How far back in time the search for the newest records first probes. Each further jump is `STEP_FACTOR` times longer.
 */
const STEP_MS = 1_000
const STEP_FACTOR = 8

/**
 * Returns, for each partition's offset range, where the newest `count` records of all partitions begin. Records of the
 * same millisecond are equally new; if only some of them fit, those in later partitions are kept.
 */
export async function newestRecords(
  ranges: readonly OffsetRange[],
  count: number,
  offsetsAt: OffsetsAt,
  nowMs: number,
): Promise<readonly number[]> {
  const inRange = async (timeMs: number): Promise<readonly number[]> => {
    const offsets = await offsetsAt(timeMs)
    return ranges.map(({ first, end }, i) => Math.min(Math.max(offsets[i]!, first), end))
  }
  const countFrom = (offsets: readonly number[]): number =>
    ranges.reduce((sum, { end }, i) => sum + end - offsets[i]!, 0)

  // Search invariant: at least `count` records were appended since the early time bound, and fewer since the late one.
  let early: Bound = { timeMs: 0, offsets: ranges.map(({ first }) => first) }
  let late: Bound = { timeMs: Number.MAX_SAFE_INTEGER, offsets: ranges.map(({ end }) => end) }
  if (countFrom(early.offsets) <= count) return early.offsets
  for (let tries = 0; !isDecided(early, late); tries++) {
    const timeMs = nextTime(early.timeMs, late.timeMs, nowMs, tries)
    const bound = { timeMs, offsets: await inRange(timeMs) }
    if (countFrom(bound.offsets) >= count) early = bound
    else late = bound
  }
  let surplus = countFrom(early.offsets) - count
  return early.offsets.map((offset, i) => {
    const left = Math.min(surplus, late.offsets[i]! - offset)
    surplus -= left
    return offset + left
  })
}

interface Bound {
  readonly timeMs: number
  readonly offsets: readonly number[]
}

/**
 * Whether the search by time can stop: the records between its two bounds share one millisecond, or lie in one
 * partition, where offsets order them.
 */
function isDecided(early: Bound, late: Bound): boolean {
  const differing = early.offsets.filter((offset, i) => offset < late.offsets[i]!).length
  return differing <= 1 || late.timeMs - early.timeMs <= 1
}

/** The next timestamp to probe: first now, then exponentially further back, then by bisection. */
function nextTime(earlyMs: number, lateMs: number, nowMs: number, tries: number): number {
  const step = tries === 0 ? 0 : STEP_MS * STEP_FACTOR ** (tries - 1)
  const timeMs = Math.floor(nowMs - step)
  if (timeMs > earlyMs && timeMs < lateMs && earlyMs === 0) return timeMs
  return earlyMs + Math.floor((lateMs - earlyMs) / 2)
}
