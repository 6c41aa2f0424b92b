/**
 * `pnpm test [--slow | --night | SUITE…]`: runs the quick, the slow, the nightly or the named suites. It prints one line for
 * each suite and the output of those that fail, and ends with `N passed, N failed`. Tests that this machine cannot run are
 * listed as not run. The time that each file took is written to `node_modules/.cache/test-times/SUITE.txt`.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Progress } from './runner/progress.ts'
import { type Outcome, runSuite, type Suite } from './runner/run-suite.ts'
import { SUITES } from './runner/suites.ts'
import { scriptArguments } from './script-arguments.ts'

const TIMES_FOLDER = 'node_modules/.cache/test-times'

/** @throws TypeError for an unknown option or suite */
function chosenSuites(): readonly Suite[] {
  const options = { slow: { type: 'boolean' }, night: { type: 'boolean' } } as const
  const { values, positionals } = parseArgs({ args: scriptArguments, options, allowPositionals: true })
  const names = SUITES.map(suite => suite.name)
  const unknown = positionals.filter(name => !names.includes(name))
  if (unknown.length > 0) throw new TypeError(`no suite ${unknown.join(', ')}; there are: ${names.join(', ')}`)
  const chosen = SUITES.filter(({ name, run }) => positionals.includes(name) || (run !== 'quick' && values[run]))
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

async function main(): Promise<number> {
  let suites: readonly Suite[]
  try {
    suites = chosenSuites()
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    process.stderr.write(`${error.message}\n`)
    return 2
  }
  // Tests start hundreds of nodes and commands. With this cache, their sources are compiled once.
  const cache = mkdtempSync(join(tmpdir(), 'millrace-test-'))
  process.env.NODE_COMPILE_CACHE ??= cache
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
  rmSync(cache, { recursive: true })
  for (const failure of outcomes.flatMap(({ failures }) => failures)) progress.print(failure)
  const passed = outcomes.reduce((sum, outcome) => sum + outcome.passed, 0)
  const failed = outcomes.reduce((sum, outcome) => sum + outcome.failed, 0)
  progress.print(`${passed} passed, ${failed} failed`)
  return failed === 0 && passed > 0 ? 0 : 1
}

process.exitCode = await main()
