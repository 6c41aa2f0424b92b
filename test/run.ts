/**
 * `pnpm test`: runs the quick suites, each in a process of its own, and prints the duration and failures of each, then
 * `N passed, N failed`. `--slow` runs the slow suites, `--all` both, with each end-to-end test in each of its modes, and
 * `--night` what takes hours; names of suites run just these. A suite that ends without a report counts as one failure.
 * Tests that this machine does not allow are listed as not run.
 *
 * Suites run one after the other, except those that only need a processor: they run with low priority beside the
 * end-to-end tests, which mostly wait for elections and disks.
 */
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { constants, setPriority, tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { parseArgs } from 'node:util'
import { outOfTurn } from './long-tests.ts'
import type { Outcome, Suite } from './suite.ts'
import { SUITES } from './suites.ts'

interface Run extends Outcome {
  readonly name: string
  readonly seconds: number
}

async function runSuite(suite: Suite, folder: string, aside = false): Promise<Run> {
  const { name } = suite
  const about = suite.about === undefined ? '' : `${suite.about()}\n`
  const heading = `\n── ${name} ${'─'.repeat(60 - name.length)}\n${about}`
  if (!aside) process.stdout.write(heading)
  if (suite.needs !== undefined && !existsSync(suite.needs))
    return { name, passed: 0, failed: 0, notRun: [`${name}: ${suite.needs} is not there`], seconds: 0 }
  const report = join(folder, `${suite.name}.json`)
  const [file, ...args] = suite.command(report)
  const started = performance.now()
  // Tests start hundreds of nodes and commands: with this cache, their sources are compiled once.
  const env = { NODE_COMPILE_CACHE: join(folder, 'compile-cache'), ...process.env, ...suite.env?.() }
  const { exitCode, output } = await run(file ?? '', args, env, aside)
  if (aside) process.stdout.write(`${heading}${output}`)
  return { name, ...suite.outcome(report, exitCode, output), seconds: (performance.now() - started) / 1000 }
}

/** Runs a command and returns its output. Prints it, too, unless the command runs `aside`: then it has low priority. */
function run(
  file: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  aside: boolean,
): Promise<{ exitCode: number; output: string }> {
  return new Promise(resolve => {
    let output = ''
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    if (aside && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW)
    const show = (target: NodeJS.WriteStream) => (chunk: Buffer) => {
      // Keep all of it: for a suite that runs aside, failures are printed from here.
      output += chunk.toString()
      if (!aside) target.write(chunk)
    }
    child.stdout.on('data', show(process.stdout))
    child.stderr.on('data', show(process.stderr))
    child.on('error', error => resolve({ exitCode: 1, output: error.message }))
    child.on('close', (code, signal) => resolve({ exitCode: signal === null ? (code ?? 1) : 1, output }))
  })
}

/** @throws TypeError for an unknown option or suite */
function chosenSuites(): readonly Suite[] {
  const options = { all: { type: 'boolean' }, slow: { type: 'boolean' }, night: { type: 'boolean' } } as const
  // pnpm passes on the `--` that npm wants before the arguments of a script.
  const args = process.argv.slice(2).filter(word => word !== '--')
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true })
  const unknown = positionals.filter(name => !SUITES.some(suite => suite.name === name))
  if (unknown.length > 0)
    throw new TypeError(`no suite ${unknown.join(', ')}; there are: ${SUITES.map(suite => suite.name).join(', ')}`)
  const { all = false, slow = false, night = false } = values
  if (all || positionals.length > 0) process.env.LONG_TESTS = 'all'
  if (positionals.length > 0) return SUITES.filter(({ name }) => positionals.includes(name))
  // The suite `end-to-end-secure` is the other mode.
  if (all) process.env.SECURE ??= '0'
  const runs: readonly Suite['run'][] = all ? ['quick', 'slow', 'all'] : slow ? ['slow'] : night ? [] : ['quick']
  return SUITES.filter(({ run }) => runs.includes(run) || (night && run === 'night'))
}

async function main(): Promise<void> {
  let suites: readonly Suite[]
  try {
    suites = chosenSuites()
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    process.stderr.write(`${error.message}\n`)
    process.exitCode = 2
    return
  }
  print(`Suites: ${suites.map(({ name }) => name).join(', ')}`)
  const folder = mkdtempSync(join(tmpdir(), 'millrace-test-'))
  const quick = suites.filter(({ run }) => run === 'quick')
  const others = suites.filter(({ run }) => run !== 'quick')
  const runs = [...(await runAll(quick, folder)), ...(await runAll(others, folder))]
  rmSync(folder, { recursive: true })
  for (const run of runs) {
    const notRun = run.notRun.length === 0 ? '' : `, ${run.notRun.length} not run`
    print(`${run.name}: ${run.passed} passed, ${run.failed} failed${notRun} in ${run.seconds.toFixed(1)} s`)
    for (const failure of run.failures ?? []) print(`  failed: ${failure}`)
    for (const name of run.notRun) print(`  not run: ${name}`)
  }
  if (others.some(({ run }) => run === 'slow') && outOfTurn().length > 0)
    print(
      `not run today, but by --all: ${outOfTurn()
        .map(file => basename(file, '.test.ts'))
        .join(', ')}`,
    )
  const sum = (count: (run: Run) => number): number => runs.reduce((total, run) => total + count(run), 0)
  const [passed, failed] = [sum(run => run.passed), sum(run => run.failed)]
  print(`${passed} passed, ${failed} failed`)
  process.exitCode = failed === 0 && passed > 0 ? 0 : 1
}

async function runAll(suites: readonly Suite[], folder: string): Promise<Run[]> {
  const runs: Run[] = []
  const waiting = suites.filter(({ room }) => room === 'takes')
  for (const suite of suites.filter(({ room }) => room !== 'takes')) {
    const aside = suite.room === 'gives' ? runInTurn(waiting.splice(0), folder, true) : []
    runs.push(await runSuite(suite, folder), ...(await aside))
  }
  return [...runs, ...(await runInTurn(waiting, folder, false))]
}

async function runInTurn(suites: readonly Suite[], folder: string, aside: boolean): Promise<Run[]> {
  const runs: Run[] = []
  for (const suite of suites) runs.push(await runSuite(suite, folder, aside))
  return runs
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

await main()
