/** The commit's hash chooses some seeds and three mutants. Their number is the same for every commit, and their time is bounded. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { MUTANTS } from '../mutants/lists/all.ts'
import { type Mutant, SEEDS } from '../mutants/lists/mutant.ts'

/** Every commit runs the seeds from 1 to this number, and as many extra seeds. It is even, since every second seed runs twice. */
export const COMMIT_SEEDS = 6
/** `pnpm test simulation-long` covers the seeds from 1 to this number, which include the extra seeds of every commit. */
export const LONG_RUN_SEEDS = 300
/** So many drawn seeds of the simulated world take about five minutes of one core. */
export const DRAWN_SEEDS = 90
const COMMIT_MUTANTS = 3
/** A seed of Raft groups or of elections takes seconds, and a seed of the other simulations a tenth of a second. */
const LONG_SEEDS_MAX = 30

/** Returns the hash of HEAD, or a constant where git or the history is missing. */
export function commitHash(): string {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' })
  return status === 0 ? stdout.trim() : 'no commit'
}

/** Derives a number from 0 to `count` − 1. Different purposes give independent numbers. */
function draw(commit: string, purpose: string, count: number): number {
  return createHash('sha256').update(`${commit} ${purpose}`).digest().readUInt32BE() % count
}

export function firstExtraSeed(commit: string): number {
  return COMMIT_SEEDS + 1 + draw(commit, 'simulation', LONG_RUN_SEEDS - 2 * COMMIT_SEEDS + 1)
}

/** Each commit hunts with new seeds. */
export function firstDrawnSeed(commit: string): number {
  return 1 + draw(commit, 'world', 999_999_999)
}

/** The value of `TEST_SEED` in an exhaustive suite that is run by its name. */
export function commitTestSeed(commit: string): number {
  return 1 + draw(commit, 'tests', 999_999_999)
}

/** Chooses among the mutants whose test, or whole budget of seeds, takes about a minute of one core, or less. */
export function mutantsOf(commit: string): readonly string[] {
  const names = MUTANTS.filter(isShort).map(({ name }) => name)
  return Array.from(
    { length: COMMIT_MUTANTS },
    (_, i) => names.splice(draw(commit, `mutant ${i}`, names.length), 1)[0]!,
  )
}

function isShort({ test, simulation, seeds = SEEDS }: Mutant): boolean {
  return (
    test !== undefined || seeds <= (simulation === undefined || simulation === 'elections' ? LONG_SEEDS_MAX : SEEDS)
  )
}
