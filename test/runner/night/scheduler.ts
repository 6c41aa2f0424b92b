/**
 * Decides which stretch a free core runs next. The suite that has used the least of its share goes first, so the time that a
 * finished suite does not need goes to the others. The scheduler reads no clock and starts nothing.
 */
import { type Night, SEEDS_PER_NIGHT, tallyOf } from './night.ts'
import type { ListSuite, NightSuite, Stretch } from './night-suite.ts'

/** This many stretches run at once. */
export const CORES = 2
/** A shorter stretch of seeds would spend most of its time loading the sources. */
const STRETCH_MS_MIN = 10_000

/** @returns undefined if the budget is used up, or if no suite with work left may run beside the running ones */
export function nextStretch(
  night: Night,
  suites: readonly NightSuite[],
  running: readonly NightSuite[],
): Stretch | undefined {
  const leftMs = night.budgetMs - night.elapsedMs
  if (leftMs <= 0) return undefined
  const open = suites.filter(suite => hasWork(night, suite))
  const usage = ({ name, share }: NightSuite): number => tallyOf(night, name).spentMs / share
  const [suite] = open
    .filter(suite => !running.some(other => other === suite || (other.exclusive && suite.exclusive)))
    .filter(suite => suite.kind === 'list' || leftMs >= STRETCH_MS_MIN)
    .sort((a, b) => usage(a) - usage(b) || b.share - a.share)
  if (suite === undefined) return undefined
  if (suite.kind === 'list')
    return { suite, items: waitingItems(night, suite).slice(0, suite.stretchItemsMax), seed: night.firstSeed }
  const { seeds } = tallyOf(night, suite.name)
  const ms = Math.min(leftMs, suite.stretchMsMax, Math.max(STRETCH_MS_MIN, owedMs(night, suite, open)))
  return {
    suite,
    firstSeed: night.firstSeed + seeds,
    seedsMax: SEEDS_PER_NIGHT - seeds,
    seconds: Math.ceil(ms / 1_000),
  }
}

/** Lists the items without a turn in this night: first those that never had one, then those that have waited longest. */
export function waitingItems(night: Night, { name, items }: ListSuite): string[] {
  const { ended, skipped } = tallyOf(night, name)
  const done = new Set([...ended, ...skipped])
  const lastTurn = new Map((night.earlierTurns[name] ?? []).map((item, at) => [item, at]))
  return items.filter(item => !done.has(item)).sort((a, b) => (lastTurn.get(a) ?? -1) - (lastTurn.get(b) ?? -1))
}

function hasWork(night: Night, suite: NightSuite): boolean {
  if (suite.kind === 'list') return waitingItems(night, suite).length > 0
  const { isAbandoned, seeds } = tallyOf(night, suite.name)
  return !isAbandoned && seeds < SEEDS_PER_NIGHT
}

/** Returns the rest of a suite's share. The open suites divide what they have spent, and the time that the cores have left. */
function owedMs(night: Night, suite: NightSuite, open: readonly NightSuite[]): number {
  const spentMs = open.reduce((sum, { name }) => sum + tallyOf(night, name).spentMs, 0)
  const shares = open.reduce((sum, { share }) => sum + share, 0)
  const totalMs = spentMs + CORES * (night.budgetMs - night.elapsedMs)
  return (totalMs * suite.share) / shares - tallyOf(night, suite.name).spentMs
}
