/** `pnpm test --night`: continues the interrupted night or begins a new one, runs it, and prints its report. */
import { constants } from 'node:os'
import { Progress } from '../progress.ts'
import { durationText } from './duration.ts'
import { canContinue, type Night, nextNight, totalsOf } from './night.ts'
import { NightFolder } from './night-folder.ts'
import { NightRunner } from './night-runner.ts'
import type { NightSuite } from './night-suite.ts'
import { failuresOf, reportOf } from './report.ts'

const DEFAULT_BUDGET_MS = 2 * 3_600_000
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

export interface NightOptions {
  readonly suites: readonly NightSuite[]
  /** The folder for the state and the logs. */
  readonly path: string
  readonly commit: string
  /** The time of the whole night, including what it has spent. Default: that of the interrupted night, or two hours. */
  readonly budgetMs: number | undefined
}

/** @returns the exit code, which is 0 only if the night has ended, something has passed, and nothing has failed */
export async function runNight(options: NightOptions): Promise<number> {
  const folder = new NightFolder(options.path)
  const owner = folder.otherOwner()
  if (owner !== undefined) {
    process.stderr.write(`process ${owner} is already running a night in this checkout\n`)
    return 2
  }
  const interruption = new AbortController()
  for (const signal of SIGNALS) process.on(signal, () => interruption.abort(signal))
  // The terminal, or the reader of a pipe, has gone.
  process.stdout.on('error', () => interruption.abort('SIGPIPE'))

  using progress = new Progress(process.stdout)
  const start = openNight(folder, options, line => progress.print(line))
  progress.print(`The output of each suite is in ${folder.logsPath}.`)
  const night = await new NightRunner(start, options.suites, folder, progress).run(interruption.signal)
  folder.release()
  for (const line of reportOf(night, options.suites)) progress.print(line)
  if (!night.isFinished) return 128 + constants.signals[interruption.signal.reason as NodeJS.Signals]
  const { passed, failed } = totalsOf(night)
  return failed === 0 && passed > 0 ? 0 : 1
}

function openNight(folder: NightFolder, { commit, budgetMs }: NightOptions, print: (line: string) => void): Night {
  const saved = folder.load()
  if (saved === 'damaged')
    print(`${folder.statePath} is damaged or has another format. Its results and its turns are lost.`)
  const last = saved === 'damaged' ? undefined : saved
  if (last !== undefined && canContinue(last, commit)) {
    const night = { ...last, budgetMs: budgetMs ?? last.budgetMs }
    const time = `${durationText(night.elapsedMs)} of ${durationText(night.budgetMs)}`
    print(`The interrupted night continues after ${time}, with ${totalsOf(night).failed} failed so far.`)
    return night
  }
  if (last !== undefined && !last.isFinished) {
    const { passed, failed } = totalsOf(last)
    print(
      `The interrupted night ran on commit ${last.commit}. Its ${passed} passed and ${failed} failed do not count here.`,
    )
    for (const failure of failuresOf(last)) print(failure)
  }
  folder.rotateLogs()
  if (saved !== undefined) print(`The output of the last night is in ${folder.earlierLogsPath}.`)
  const night = nextNight(last, commit, budgetMs ?? DEFAULT_BUDGET_MS, Math.random())
  print(`A night of ${durationText(night.budgetMs)} begins on commit ${commit}, with seeds from ${night.firstSeed}.`)
  return night
}
