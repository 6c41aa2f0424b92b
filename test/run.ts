/**
 * `pnpm test [--slow | SUITE…]`: runs the quick, the slow or the named suites. It prints one line for each suite and the
 * output of those that fail, and ends with `N passed, N failed`. Tests that this machine cannot run are listed as not run.
 * The time that each file took is written to `node_modules/.cache/test-times/SUITE.txt`.
 *
 * `pnpm test --night [--budget 30m]`: shares a budget among the long suites, or continues an interrupted night.
 */
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { commitHash } from './runner/commit-choices.ts'
import { parseBudget } from './runner/night/duration.ts'
import { nightSuites } from './runner/night/night-suites.ts'
import { runNight } from './runner/night/run-night.ts'
import { Progress } from './runner/progress.ts'
import { type Outcome, runSuite, type Suite } from './runner/run-suite.ts'
import { scriptArguments } from './runner/script-arguments.ts'
import { SUITES } from './runner/suites.ts'

const TIMES_FOLDER = 'node_modules/.cache/test-times'
const NIGHT_FOLDER = 'node_modules/.cache/test-night'

/** @throws TypeError, RangeError for a wrong command line */
function chosenRun(): () => Promise<number> {
  const options = { slow: { type: 'boolean' }, night: { type: 'boolean' }, budget: { type: 'string' } } as const
  const { values, positionals } = parseArgs({ args: scriptArguments, options, allowPositionals: true })
  if (!values.night) {
    if (values.budget !== undefined) throw new TypeError('--budget needs --night')
    const suites = chosenSuites(positionals, values.slow ?? false)
    return () => runSuites(suites)
  }
  if (values.slow || positionals.length > 0)
    throw new TypeError('--night chooses its own suites; run other suites with a separate command')
  const budgetMs = values.budget === undefined ? undefined : parseBudget(values.budget)
  return async () => runNight({ suites: await nightSuites(), path: NIGHT_FOLDER, commit: commitHash(), budgetMs })
}

/** @throws TypeError for an unknown suite */
function chosenSuites(named: readonly string[], isSlow: boolean): readonly Suite[] {
  const names = SUITES.map(suite => suite.name)
  const unknown = named.filter(name => !names.includes(name))
  if (unknown.length > 0) throw new TypeError(`no suite ${unknown.join(', ')}; there are: ${names.join(', ')}`)
  const chosen = SUITES.filter(({ name, run }) => named.includes(name) || (isSlow && run === 'slow'))
  return chosen.length > 0 ? chosen : SUITES.filter(({ run }) => run === 'quick')
}

function saveDurations({ name }: Suite, { durations }: Outcome): void {
  if (durations.length === 0) return
  mkdirSync(TIMES_FOLDER, { recursive: true })
  const lines = durations.map(({ file, ms }) => `${(ms / 1000).toFixed(1).padStart(6)} s  ${file}\n`)
  writeFileSync(join(TIMES_FOLDER, `${name}.txt`), lines.join(''))
}

async function runInOrder(suites: Iterable<Suite>, progress: Progress): Promise<Outcome[]> {
  const outcomes: Outcome[] = []
  for (const suite of suites) {
    const started = performance.now()
    progress.update(suite.name)
    const outcome = await runSuite(suite, detail => progress.update(suite.name, detail))
    progress.end(suite.name)
    const { passed, failed, notRun, output } = outcome
    const seconds = Math.round((performance.now() - started) / 1000)
    const counts = `${passed} passed, ${failed} failed${notRun.length > 0 ? `, ${notRun.length} not run` : ''}`
    if (failed > 0) progress.print(`\n── output of ${suite.name} ──\n${output}\n`)
    progress.print(`${suite.name}: ${counts} in ${seconds} s`)
    if (suite.repeat !== undefined) progress.print(`  repeat: ${suite.repeat}`)
    for (const name of notRun) progress.print(`  not run: ${name}`)
    saveDurations(suite, outcome)
    outcomes.push(outcome)
  }
  return outcomes
}

async function runSuites(suites: readonly Suite[]): Promise<number> {
  using progress = new Progress(process.stdout)
  progress.print(`Suites: ${suites.map(({ name }) => name).join(', ')}`)
  const foreground = suites.filter(suite => !suite.background)
  const background = suites.filter(suite => suite.background).values()
  // After its own suites, the first lane shares the remaining ones with the second, so that no core is idle.
  const first = runInOrder(foreground, progress).then(async own => [
    ...own,
    ...(await runInOrder(background, progress)),
  ])
  const outcomes = (await Promise.all([first, runInOrder(background, progress)])).flat()
  for (const failure of outcomes.flatMap(({ failures }) => failures)) progress.print(failure)
  const passed = outcomes.reduce((sum, outcome) => sum + outcome.passed, 0)
  const failed = outcomes.reduce((sum, outcome) => sum + outcome.failed, 0)
  progress.print(`${passed} passed, ${failed} failed`)
  return failed === 0 && passed > 0 ? 0 : 1
}

async function main(): Promise<number> {
  let run: () => Promise<number>
  try {
    run = chosenRun()
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error
    process.stderr.write(`${error.message}\n`)
    return 2
  }
  // Tests start hundreds of nodes and commands. With this cache, their sources are compiled once.
  using cache = mkdtempDisposableSync(join(tmpdir(), 'millrace-test-'))
  process.env.NODE_COMPILE_CACHE ??= cache.path
  return await run()
}

process.exitCode = await main()
