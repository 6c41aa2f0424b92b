/**
 * `pnpm world`: runs the whole system in one process, by seed. Ends with `N passed, N failed`.
 *
 *     pnpm world [NAME…]     the runs whose names contain one of these texts; default: the table
 *       --seed N, --seeds N  the first seed, and how many
 *       --twice              repeats each run in a new process, and compares the digests
 *       --log                prints the logs of all nodes and programs
 *       --trace FILE         writes all that the digest covers, to find where two runs part
 */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect, parseArgs } from 'node:util'
import { watchInvariants } from '@millrace/record'
import { isExhaustive } from '../../packages/log-store/src/testing/sample.ts'
import { SimulatedWorld } from '../../packages/testkit/src/world/index.ts'
import { type Findings, printVerdicts, type Run, seedsOf } from '../runner/verdicts.ts'
import { scriptArguments } from '../script-arguments.ts'
import { SCENARIOS, type Scenario } from './scenarios.ts'
import './scripts.ts'

const OPTIONS = {
  seed: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '1' },
  twice: { type: 'boolean' },
  log: { type: 'boolean' },
  trace: { type: 'string' },
} as const

type Flags = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values']

const SHARED_MEMORY = '/dev/shm'
const FOLDER_BYTES_MIN = 2 ** 30

/** LMDB flushes for real, which costs nothing in memory. */
function parentOfFolders(): string {
  if (process.platform !== 'linux') return tmpdir()
  const { bavail, bsize } = statfsSync(SHARED_MEMORY)
  return bavail * bsize >= FOLDER_BYTES_MIN ? SHARED_MEMORY : tmpdir()
}

async function simulate(name: string, scenario: Scenario, seed: number, flags: Flags): Promise<Findings> {
  const traced: string[] = []
  const world = new SimulatedWorld(seed, {
    log: flags.log ? line => process.stdout.write(`${line}\n`) : undefined,
    trace: flags.trace === undefined ? undefined : line => traced.push(line),
  })
  const folder = mkdtempSync(join(parentOfFolders(), 'millrace-world-'))
  const removeFolder = (): void => rmSync(folder, { recursive: true })
  process.once('exit', removeFolder)
  process.env.TMPDIR = folder
  const before = process.cpuUsage()
  const stopWatching = watchInvariants(broken => world.fail(inspect(broken)))
  const found = await world.run(() => scenario(world)).catch(error => [inspect(error)])
  stopWatching()
  const { user, system } = process.cpuUsage(before)
  removeFolder()
  process.off('exit', removeFolder)
  delete process.env.TMPDIR
  if (flags.trace !== undefined) writeFileSync(flags.trace, traced.join('\n'))

  const digest = world.digest()
  const violations = [...new Set(world.faults), ...found]
  if (flags.twice && !replay(name, seed).includes(digest)) violations.push('a new process gets another digest')
  const seconds = (us: number): string => `${(us / 1e6).toFixed(1)} s`
  const command = `${isExhaustive() ? 'TEST_ALL=1 ' : ''}pnpm world '${name}' --seed ${seed} --log`
  return {
    violations,
    figures: `digest ${digest}, ${seconds(world.nowUs)} simulated in ${seconds(user + system)} of processor`,
    details: violations.length > 0 ? [`FAILED; to replay: ${command}`] : [],
  }
}

function replay(name: string, seed: number): string {
  const args = [...process.execArgv, process.argv[1]!, name, '--seed', String(seed)]
  return spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout
}

/** @throws TypeError, RangeError for a wrong command line */
function chosenRuns(): Run[] {
  const { values, positionals } = parseArgs({ args: scriptArguments, options: OPTIONS, allowPositionals: true })
  const names = (positionals.length > 0 ? positionals : ['table:']).flatMap(text => {
    const matching = [...SCENARIOS.keys()].filter(name => name.includes(text))
    if (matching.length > 0) return matching
    throw new RangeError(`no run has "${text}" in its name; there are:\n  ${[...SCENARIOS.keys()].join('\n  ')}`)
  })
  return seedsOf(values).flatMap(seed =>
    [...new Set(names)].map(
      (name): Run => [`${name}, seed ${seed}`, () => simulate(name, SCENARIOS.get(name)!, seed, values)],
    ),
  )
}

/** @returns the exit code */
export async function main(): Promise<number> {
  // A run would log this error, which causes the next one.
  process.stdout.on('error', () => process.exit(1))
  let runs: Run[]
  try {
    runs = chosenRuns()
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error
    process.stderr.write(`${error.message}\n`)
    return 2
  }
  return await printVerdicts(runs)
}
