/**
 * `pnpm sim:mutants [NAME…]`: plants one defect after the other in a copy of the sources and runs seeds
 * until it is found. A defect that is not found, or an edit that no longer applies, is a failure.
 * Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { scriptArguments } from '../script-arguments.ts'
import { MutantCopy } from './mutant-copy.ts'
import { MUTANTS } from './mutants/all.ts'
import { type Mutant, SEEDS } from './mutants/mutant.ts'
import { type SeedPool, seedPool, smallSeedPool } from './seed-pool.ts'
import { CHECKOUT, load, loadSmall, type Sources } from './sources.ts'

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

interface Find {
  readonly seed: number
  readonly invariant: string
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
  endOf: (report: Report) => { readonly seed: number; readonly failure: { readonly invariant: string } | undefined },
): Promise<Find | undefined> {
  let next = 1
  let found: Find | undefined
  try {
    await pool.run(
      () => (next <= seeds ? taskOf(next++) : undefined),
      report => {
        const { seed, failure } = endOf(report)
        if (failure !== undefined) found ??= { seed, invariant: failure.invariant }
        return found === undefined
      },
    )
  } finally {
    await pool.close()
  }
  return found
}

function huntMutant(
  sources: Sources,
  { seeds = SEEDS, hosted = false, simulation }: Mutant,
): Promise<Find | undefined> {
  if (simulation !== undefined)
    return hunt(
      smallSeedPool(sources, simulation),
      seeds,
      seed => seed,
      run => run,
    )
  return hunt(
    seedPool(sources),
    seeds,
    seed => ({ schedule: { seed, without: [], hosted }, twice: false, shrink: false }),
    ({ result }) => ({ seed: result.schedule.seed, failure: result.failure }),
  )
}

/** Whether the seed also fails without the defect. Then it does not show that the defect was found. */
async function failsAnyway(seed: number, { hosted = false, simulation: name }: Mutant): Promise<boolean> {
  if (name !== undefined) return (await (await loadSmall(CHECKOUT, name))(seed)).failure !== undefined
  const simulation = await load(CHECKOUT)
  return (await simulation.simulate({ seed, without: [], hosted })).failure !== undefined
}

/** Plants a defect, runs seeds and prints the result. @returns whether the defect was found */
async function run(mutant: Mutant): Promise<boolean> {
  const started = performance.now()
  const seconds = () => `${((performance.now() - started) / 1000).toFixed(1)} s`
  let copy: MutantCopy
  try {
    copy = new MutantCopy(mutant)
  } catch (error) {
    print(`FAILED  ${mutant.name}: ${error instanceof Error ? error.message : String(error)}`)
    return false
  }
  try {
    const found = await huntMutant(copy.sources, mutant)
    if (found === undefined)
      print(`FAILED  ${mutant.name} (${mutant.description}): not found in ${mutant.seeds ?? SEEDS} seeds, ${seconds()}`)
    else if (await failsAnyway(found.seed, mutant)) {
      print(`FAILED  ${mutant.name}: seed ${found.seed} also fails without the defect; fix \`pnpm sim\` first`)
      return false
    } else print(`found   ${mutant.name}: seed ${found.seed}, "${found.invariant}", ${seconds()}`)
    return found !== undefined
  } finally {
    copy.remove()
  }
}

function chosen(names: readonly string[]): readonly Mutant[] {
  const unknown = names.filter(name => !MUTANTS.some(mutant => mutant.name === name))
  if (unknown.length > 0) {
    throw new RangeError(`no mutant ${unknown.join(', ')}; there are: ${MUTANTS.map(({ name }) => name).join(', ')}`)
  }
  return names.length === 0 ? MUTANTS : MUTANTS.filter(({ name }) => names.includes(name))
}

const { positionals } = parseArgs({ args: scriptArguments, allowPositionals: true })
let passed = 0
let failed = 0
for (const mutant of chosen(positionals)) {
  if (await run(mutant)) passed++
  else failed++
}
print(`${passed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1
