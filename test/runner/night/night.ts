/**
 * The state of a night, and the pure functions that change it. The state is plain data, so that a later process can continue
 * from it. Only a result that a suite has printed may count as passed.
 */

/** Each night owns this many consecutive seeds. */
export const SEEDS_PER_NIGHT = 100_000
/** `TEST_SEED` has at most nine digits. The first block is left to the fixed seeds of other runs. */
const SEED_BLOCKS = 9_999
/** The seeds of this many nights are not drawn again. */
const REMEMBERED_NIGHTS_MAX = 5_000
/** A suite's further failures are only counted. Its log has all of them. */
const FAILURES_MAX = 50

/** What one suite has done in one night. */
export interface Tally {
  readonly spentMs: number
  readonly passed: number
  readonly failed: number
  readonly failures: readonly string[]
  readonly notRun: readonly string[]
  /** The number of seeds that have ended, counted from the night's first seed. */
  readonly seeds: number
  /** The items that have ended with a verdict. */
  readonly ended: readonly string[]
  /** The items that have had their turn without a verdict. */
  readonly skipped: readonly string[]
  /** Whether a simulation has crashed or hung. It gets no further time in this night. */
  readonly isAbandoned: boolean
}

export interface Night {
  readonly commit: string
  readonly firstSeed: number
  readonly budgetMs: number
  /** The time for which the night has run, without its interruptions. */
  readonly elapsedMs: number
  readonly isFinished: boolean
  readonly tallies: Readonly<Record<string, Tally>>
  /** The first seeds of earlier nights. */
  readonly earlierSeeds: readonly number[]
  /** For each suite, the items that had a turn in earlier nights. The most recent turn comes last. */
  readonly earlierTurns: Readonly<Record<string, readonly string[]>>
}

const EMPTY_TALLY: Tally = {
  spentMs: 0,
  passed: 0,
  failed: 0,
  failures: [],
  notRun: [],
  seeds: 0,
  ended: [],
  skipped: [],
  isAbandoned: false,
}

export function tallyOf(night: Night, suite: string): Tally {
  return night.tallies[suite] ?? EMPTY_TALLY
}

/** A night continues only on its own commit, because its results say nothing about another one. */
export function canContinue(night: Night, commit: string): boolean {
  return !night.isFinished && night.commit === commit
}

/**
 * Begins the night after `last`, with seeds that no remembered night has used.
 *
 * @param random a number in [0, 1). It chooses the seeds, so that checkouts without a common history differ too.
 */
export function nextNight(last: Night | undefined, commit: string, budgetMs: number, random: number): Night {
  const earlierSeeds = last === undefined ? [] : [...last.earlierSeeds, last.firstSeed].slice(-REMEMBERED_NIGHTS_MAX)
  const used = new Set(earlierSeeds)
  const all = Array.from({ length: SEED_BLOCKS }, (_, block) => (block + 1) * SEEDS_PER_NIGHT + 1)
  const unused = all.filter(seed => !used.has(seed))
  return {
    commit,
    firstSeed: unused[Math.floor(random * unused.length)]!,
    budgetMs,
    elapsedMs: 0,
    isFinished: false,
    tallies: {},
    earlierSeeds,
    earlierTurns: last === undefined ? {} : turnsAfter(last),
  }
}

function turnsAfter(night: Night): Night['earlierTurns'] {
  const turns = { ...night.earlierTurns }
  for (const [suite, { ended, skipped }] of Object.entries(night.tallies)) {
    const recent = new Set([...ended, ...skipped])
    turns[suite] = [...(turns[suite] ?? []).filter(item => !recent.has(item)), ...recent]
  }
  return turns
}

/** Adds the numbers and lists of `addition` to the suite's tally. */
export function withAddition(night: Night, suite: string, addition: Partial<Tally>): Night {
  const [old, added] = [tallyOf(night, suite), { ...EMPTY_TALLY, ...addition }]
  const tally: Tally = {
    spentMs: old.spentMs + added.spentMs,
    passed: old.passed + added.passed,
    failed: old.failed + added.failed,
    failures: [...old.failures, ...added.failures].slice(0, FAILURES_MAX),
    notRun: [...old.notRun, ...added.notRun],
    seeds: old.seeds + added.seeds,
    ended: [...old.ended, ...added.ended],
    skipped: [...old.skipped, ...added.skipped],
    isAbandoned: old.isAbandoned || added.isAbandoned,
  }
  return { ...night, tallies: { ...night.tallies, [suite]: tally } }
}

/** Charges time to the night, and to each suite that was running. */
export function withTime(night: Night, running: readonly string[], ms: number): Night {
  const later: Night = { ...night, elapsedMs: night.elapsedMs + ms }
  return running.reduce((sum, suite) => withAddition(sum, suite, { spentMs: ms }), later)
}

export function totalsOf({ tallies }: Night): { passed: number; failed: number } {
  const sumOf = (count: 'passed' | 'failed'): number =>
    Object.values(tallies).reduce((sum, tally) => sum + tally[count], 0)
  return { passed: sumOf('passed'), failed: sumOf('failed') }
}
