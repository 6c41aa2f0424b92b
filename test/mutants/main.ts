/**
 * `pnpm mutants [NAME…]`: plants one defect after the other, and runs its test, its row or seeds until it is found. A defect
 * that is not found, or an edit that no longer applies, is a failure. Ends with `N passed, N failed`.
 *
 * `--seed N` is the first drawn seed of the simulated world. By default, the commit's hash chooses it.
 */
import { parseArgs } from 'node:util'
import { type SeedPool, seedPool, smallSeedPool } from '../replication/sim/seed-pool.ts'
import { loadSmall, type SmallRun } from '../replication/sim/sources.ts'
import { commitHash, firstDrawnSeed } from '../runner/commit-choices.ts'
import { scriptArguments } from '../runner/script-arguments.ts'
import { countOf } from '../runner/verdicts.ts'
import { MUTANTS } from './lists/all.ts'
import { type Mutant, SEEDS } from './lists/mutant.ts'
import { CHECKOUT } from './planting/defect.ts'
import { detect } from './planting/detect.ts'
import { detectByTest } from './planting/detect-by-test.ts'
import { detectByDrawnSeeds, detectByRow } from './planting/detect-in-world.ts'

type SeedEnd = Pick<SmallRun, 'seed' | 'failure'>

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

/**
 * Runs seeds until one fails.
 *
 * @param taskOf the task for a seed
 * @param endOf how the task ended
 * @returns undefined when all seeds pass
 */
async function hunt<Task, Report>(
  pool: SeedPool<Task, Report>,
  seeds: number,
  taskOf: (seed: number) => Task,
  endOf: (report: Report) => SeedEnd,
): Promise<SeedEnd | undefined> {
  let next = 1
  let found: SeedEnd | undefined
  try {
    await pool.run(
      () => (next <= seeds ? taskOf(next++) : undefined),
      report => {
        const end = endOf(report)
        if (end.failure !== undefined) found ??= end
        return found === undefined
      },
    )
  } finally {
    await pool.close()
  }
  return found
}

function huntMutant(
  env: NodeJS.ProcessEnv,
  { seeds = SEEDS, hosted = false, simulation }: Mutant,
): Promise<SeedEnd | undefined> {
  if (simulation !== undefined)
    return hunt(
      smallSeedPool(simulation, env),
      seeds,
      seed => seed,
      run => run,
    )
  return hunt(
    seedPool(env),
    seeds,
    seed => ({ schedule: { seed, without: [], hosted }, twice: false, shrink: false }),
    ({ result }) => ({ seed: result.schedule.seed, failure: result.failure }),
  )
}

/** Whether the seed also fails without the defect. Then it does not show that the defect was found. */
async function failsAnyway(seed: number, { hosted = false, simulation: name }: Mutant): Promise<boolean> {
  if (name !== undefined) return (await (await loadSmall(CHECKOUT, name))(seed)).failure !== undefined
  const { simulate } = await import('../../packages/testkit/src/simulation/index.ts')
  return (await simulate({ seed, without: [], hosted })).failure !== undefined
}

function detectBySeeds(mutant: Mutant): Promise<string> {
  return detect(mutant, async env => {
    const { seed, failure } = (await huntMutant(env, mutant)) ?? {}
    if (seed === undefined || failure === undefined) return undefined
    if (await failsAnyway(seed, mutant)) throw new Error(`seed ${seed} also fails without the defect`)
    return `seed ${seed}, ${failure.message.split('\n')[0]}`
  })
}

function detectMutant(mutant: Mutant, firstSeed: number): Promise<string> {
  if (mutant.isDrawn) return detectByDrawnSeeds(mutant, firstSeed)
  if (mutant.test !== undefined) return detectByTest(mutant, mutant.test)
  return mutant.row === undefined ? detectBySeeds(mutant) : detectByRow(mutant, mutant.row)
}

function chosen(names: readonly string[]): readonly Mutant[] {
  const unknown = names.filter(name => !MUTANTS.some(mutant => mutant.name === name))
  if (unknown.length > 0) {
    throw new RangeError(`no mutant ${unknown.join(', ')}; there are: ${MUTANTS.map(({ name }) => name).join(', ')}`)
  }
  return names.length === 0 ? MUTANTS : MUTANTS.filter(({ name }) => names.includes(name))
}

const options = { seed: { type: 'string', default: String(firstDrawnSeed(commitHash())) } } as const
const { values, positionals } = parseArgs({ args: scriptArguments, options, allowPositionals: true })
const mutants = chosen(positionals)
let failed = 0
for (const mutant of mutants) {
  const started = performance.now()
  const seconds = (): string => `${((performance.now() - started) / 1000).toFixed(1)} s`
  try {
    const finding = await detectMutant(mutant, countOf('seed', values.seed))
    print(`found   ${mutant.name}, ${seconds()}: ${finding.slice(0, 240)}`)
  } catch (error) {
    print(`FAILED  ${mutant.name} (${mutant.description}), ${seconds()}: ${String(error)}`)
    failed++
  }
}
print(`${mutants.length - failed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1
