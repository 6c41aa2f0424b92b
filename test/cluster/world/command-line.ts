/**
 * `pnpm world`: runs the whole system in one process, by seed. Ends with `N passed, N failed`.
 *
 *     pnpm world [NAME…]     the runs whose names contain one of these texts; default: the table
 *       --seed N, --seeds N  the first seed, and how many
 *       --seconds N          starts no further run after this time
 *       --bail               starts no further run after a failure
 *       --twice              repeats each run in a new process, and compares the digests
 *       --log                prints the logs of all nodes and programs
 *       --trace FILE         writes all that the digest covers, to find where two runs part
 *
 *     pnpm world drawn       draws calls and faults, and compares the answers with the model
 *       --keep ID,ID…        only these calls and faults
 *       --shrink N           the seconds for shrinking a failure; default 90, and 0 with --log
 */
import { spawnSync } from 'node:child_process'
import { parseArgs } from 'node:util'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { scriptArguments } from '../../runner/script-arguments.ts'
import { countOf, type Findings, printVerdicts, type Run, seedsOf } from '../../runner/verdicts.ts'
import { Hunt } from '../model/hunt.ts'
import { runWorld } from './run-world.ts'
import { SCENARIOS } from './scenarios.ts'

const OPTIONS = {
  seed: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '1' },
  seconds: { type: 'string' },
  bail: { type: 'boolean' },
  twice: { type: 'boolean' },
  log: { type: 'boolean' },
  trace: { type: 'string' },
  keep: { type: 'string' },
  shrink: { type: 'string', default: '90' },
} as const

type Flags = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values']

const DRAWN = 'drawn'
const NAMES = [...SCENARIOS.keys(), DRAWN]

async function simulate(name: string, seed: number, flags: Flags, hunt: Hunt): Promise<Findings> {
  const command = `${isExhaustive() ? 'TEST_ALL=1 ' : ''}pnpm world '${name}' --seed ${seed}`
  const run =
    name === DRAWN ? await hunt.run(seed) : { ...(await runWorld(seed, SCENARIOS.get(name)!, flags)), details: [] }
  const violations = [...run.violations]
  if (flags.twice && !replay(name, seed, flags).includes(run.digest))
    violations.push('a new process gets another digest')
  const replayed = `FAILED; to replay: ${command}${flags.keep === undefined ? '' : ` --keep ${flags.keep}`} --log`
  return { violations, figures: run.figures, details: violations.length > 0 ? [replayed] : [], epilogue: run.details }
}

function replay(name: string, seed: number, { keep }: Flags): string {
  const options = ['--seed', String(seed), '--shrink', '0', ...(keep === undefined ? [] : ['--keep', keep])]
  return spawnSync(process.execPath, [...process.execArgv, process.argv[1]!, name, ...options], { encoding: 'utf8' })
    .stdout
}

function chosenNames(texts: readonly string[]): string[] {
  const names = (texts.length > 0 ? texts : ['table:']).flatMap(text => {
    const matching = NAMES.filter(name => name.includes(text))
    if (matching.length > 0) return matching
    throw new RangeError(`no run has "${text}" in its name; there are:\n  ${NAMES.join('\n  ')}`)
  })
  return [...new Set(names)]
}

/** @throws TypeError, RangeError for a wrong command line */
function chosenRuns(): Iterable<Run> {
  const { values: flags, positionals } = parseArgs({ args: scriptArguments, options: OPTIONS, allowPositionals: true })
  const [names, seeds] = [chosenNames(positionals), seedsOf(flags)]
  const endMs =
    performance.now() +
    (flags.seconds === undefined ? Number.POSITIVE_INFINITY : 1_000 * countOf('seconds', flags.seconds))
  const hunt = new Hunt({
    log: flags.log,
    trace: flags.trace,
    keep: flags.keep?.split(',').flatMap(id => (id === '' ? [] : countOf('keep', id))),
    shrinkMs: flags.shrink === '0' || flags.log ? 0 : 1_000 * countOf('shrink', flags.shrink),
  })
  let hasFailed = false
  const run = async (name: string, seed: number): Promise<Findings> => {
    const findings = await simulate(name, seed, flags, hunt)
    hasFailed ||= findings.violations.length > 0
    return findings
  }
  function* runs(): Iterable<Run> {
    for (const seed of seeds) {
      if (performance.now() > endMs || (flags.bail && hasFailed)) break
      for (const name of names) yield [`${name}, seed ${seed}`, () => run(name, seed)]
    }
    if (hunt.isLong) yield ['named branches', async () => hunt.coverage()]
  }
  return runs()
}

/** @returns the exit code */
export async function main(): Promise<number> {
  // A run would log this error, which causes the next one.
  process.stdout.on('error', () => process.exit(1))
  let runs: Iterable<Run>
  try {
    runs = chosenRuns()
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error
    process.stderr.write(`${error.message}\n`)
    return 2
  }
  return await printVerdicts(runs)
}
