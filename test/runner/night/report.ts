/** Says how far each suite of a night has come, and which commands repeat it. */
import { durationText } from './duration.ts'
import { type Night, tallyOf, totalsOf } from './night.ts'
import type { NightSuite } from './night-suite.ts'
import { waitingItems } from './scheduler.ts'

/** Returns a text such as `412 seeds from 5300001` or `37 of 290 mutants`. */
export function reachOf(night: Night, suite: NightSuite): string {
  const { seeds, ended } = tallyOf(night, suite.name)
  if (suite.kind === 'list') return `${ended.length} of ${suite.items.length} ${suite.noun}`
  return `${seeds} ${seeds === 1 ? 'seed' : 'seeds'} from ${night.firstSeed}`
}

export function failuresOf({ tallies }: Night): string[] {
  return Object.values(tallies).flatMap(({ failures }) => failures)
}

/** The last line is `N passed, N failed`. */
export function reportOf(night: Night, suites: readonly NightSuite[]): string[] {
  const { passed, failed } = totalsOf(night)
  const time = `${durationText(night.elapsedMs)} of ${durationText(night.budgetMs)}`
  return [
    ...suites.flatMap(suite => linesOf(night, suite)),
    ...failuresOf(night),
    night.isFinished
      ? `The night has ended after ${time}.`
      : `The night was interrupted after ${time}; \`pnpm test --night\` continues it.`,
    `${passed} passed, ${failed} failed`,
  ]
}

function linesOf(night: Night, suite: NightSuite): string[] {
  const { passed, failed, spentMs, seeds, ended, notRun } = tallyOf(night, suite.name)
  const lines = [
    `${suite.name}: ${reachOf(night, suite)}, ${passed} passed, ${failed} failed in ${durationText(spentMs)}`,
  ]
  if (suite.kind === 'seeds' && seeds > 0) lines.push(`  repeat: ${suite.repeat(night.firstSeed, seeds)}`)
  if (suite.kind === 'list') {
    if (ended.length > 0) lines.push(`  repeat: ${suite.repeat([suite.placeholder], night.firstSeed)}`)
    const waiting = waitingItems(night, suite)
    if (waiting.length > 0) lines.push(`  not run: ${waiting.length} of the ${suite.noun}; next is ${waiting[0]}`)
  }
  return [...lines, ...notRun.map(name => `  not run: ${name}`)]
}
