/**
 * `pnpm sim [--seeds N] [--from S]`: runs seeds S … S + N − 1, one in four twice, and counts faults, operations and
 * transitions. Ends with `N passed, N failed`. Every second seed also runs in the host of a node; `--hosted` runs all
 * seeds only there, `--unhosted` none. From 100 seeds on, a fault, operation or transition that never occurred is a
 * failure, too. `--seconds N` runs as many seeds as fit in that time. Then the simulations of partitions and of
 * changes run; `--only partitions` runs just one of them, and `--only consumers,schedules` partitions with these focuses.
 * `--verdicts` prints `NAME, seed N: ok` or `FAILED` after each run.
 *
 * `pnpm sim --seed S [--without NAME,NAME] [--safety-ms N] [--trace]` runs one schedule and prints its result.
 * `pnpm sim --only NAME --seed S [--trace]` does the same for another simulation.
 *
 * `pnpm sim --only partitions --digest [--checkout FOLDER]` prints two hashes for each seed, of this checkout or another one.
 */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import {
  type CoverageName,
  FAULTS,
  neverOccurred,
  OPERATIONS,
  type Schedule,
  simulate,
  withSealedGlobals,
} from '../../../packages/testkit/src/simulation/index.ts'
import { CHECKOUT } from '../../mutants/planting/defect.ts'
import { scriptArguments } from '../../runner/script-arguments.ts'
import { digests } from './digest.ts'
import { coverageText, failureText } from './report.ts'
import { seedPool } from './seed-pool.ts'
import type { SeedReport } from './seed-worker.ts'
import { runSmall } from './small-runs.ts'
import { loadSmall, SMALL_SIMULATIONS, type SmallSimulation } from './sources.ts'

/** Number of failures that are shrunk and shown with their events. More would fill the screen. */
const SHOWN_MAX = 3
/** From this number of seeds on, every fault, operation and transition must have occurred. */
const COVERAGE_SEEDS = 100
const PROGRESS_MS = 10_000
/** Every fourth seed runs twice, to check that equal schedules give equal runs. */
const TWICE_EVERY = 4
/** Seeds of partitions for each run of Raft groups. They take turns at their focus. */
const PARTITION_SEEDS = 3

const { values } = parseArgs({
  args: scriptArguments,
  options: {
    seeds: { type: 'string' },
    seconds: { type: 'string' },
    from: { type: 'string', default: '1' },
    only: { type: 'string' },
    seed: { type: 'string' },
    without: { type: 'string', default: '' },
    'safety-ms': { type: 'string' },
    hosted: { type: 'boolean', default: false },
    unhosted: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    verdicts: { type: 'boolean', default: false },
    digest: { type: 'boolean', default: false },
    checkout: { type: 'string' },
  },
})

function numberOf(name: string, text: string): number {
  const value = Number(text)
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`--${name} ${text}: must be a whole number ≥ 0`)
  return value
}

function namesOf(text: string): Schedule['without'] {
  const known: readonly CoverageName[] = [...FAULTS, ...OPERATIONS]
  return text
    .split(',')
    .filter(name => name !== '')
    .map(name => {
      const found = [...FAULTS, ...OPERATIONS].find(other => other === name)
      if (found === undefined) throw new RangeError(`--without ${name}: must be one of ${known.join(', ')}`)
      return found
    })
}

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

function onSeed(name: string, seed: number, isPassed: boolean): void {
  if (values.verdicts) print(`${name}, seed ${seed}: ${isPassed ? 'ok' : 'FAILED'}`)
}

/** Runs one schedule in this thread. */
async function replay(seed: number): Promise<boolean> {
  const safetyMs = values['safety-ms']
  const schedule: Schedule = {
    seed,
    without: namesOf(values.without),
    ...(values.hosted && { hosted: true }),
    ...(safetyMs !== undefined && { safetyMs: numberOf('safety-ms', safetyMs) }),
  }
  const result = await withSealedGlobals(() => simulate(schedule, values.trace ? print : undefined))
  print(
    `${result.events} events, ${result.committed} committed, ${result.acknowledged} acknowledged, hash ${result.hash}`,
  )
  if (result.failure !== undefined) print(result.failure.message)
  const failed = result.failure === undefined ? 0 : 1
  return printVerdict(1 - failed, failed)
}

/** Counts over many seeds. */
class Tally {
  passed = 0
  failed = 0
  events = 0
  committed = 0
  settledAfterMost = 0
  /** For each seed, election timeouts until clients were served again. */
  readonly served: number[] = []
  readonly counts: Record<string, number> = {}
  readonly #startedMs = performance.now()

  add({ result, secondHash, smallest }: SeedReport): void {
    this.events += result.events * (secondHash === undefined ? 1 : 2)
    this.committed += result.committed
    this.settledAfterMost = Math.max(this.settledAfterMost, result.settledAfter)
    this.served.push(result.servedAfter)
    for (const [name, count] of Object.entries(result.coverage)) this.counts[name] = (this.counts[name] ?? 0) + count
    const same = secondHash === undefined || result.hash === secondHash
    if (!same)
      print(`seed ${result.schedule.seed} FAILED: two runs of it differ, hashes ${result.hash} and ${secondHash}`)
    if (result.failure !== undefined) {
      print(
        this.failed < SHOWN_MAX
          ? failureText(result, smallest)
          : `seed ${result.schedule.seed} FAILED: ${result.failure.invariant}`,
      )
    }
    if (same && result.failure === undefined) this.passed++
    else this.failed++
    onSeed('raft', result.schedule.seed, same && result.failure === undefined)
  }

  servedText(): string {
    const sorted = this.served.toSorted((a, b) => a - b)
    return [0.5, 0.9, 1].map(share => (sorted[Math.ceil(share * sorted.length) - 1] ?? 0).toFixed(1)).join(', ')
  }

  summary(): string {
    const seconds = (performance.now() - this.#startedMs) / 1000
    const perSecond = Math.round(this.events / seconds).toLocaleString('en')
    const seeds = ((this.passed + this.failed) / seconds).toFixed(1)
    return `${perSecond} events/s, ${seeds} seeds/s, ${this.committed} entries committed, ${seconds.toFixed(0)} s`
  }
}

function schedulesOf(from: number, count: number): Schedule[] {
  const seeds = Array.from({ length: count }, (_, i) => from + i)
  const own = values.hosted ? [] : seeds.map(seed => ({ seed, without: [] }))
  const hosted = values.unhosted ? [] : seeds.filter(seed => values.hosted || seed % 2 === 0)
  return [...own, ...hosted.map(seed => ({ seed, without: [], hosted: true }))].sort((a, b) => a.seed - b.seed)
}

/** @param endMs no seed starts after it (performance.now()) */
async function runMany(from: number, count: number, endMs: number): Promise<boolean> {
  const tally = new Tally()
  const pool = seedPool()
  const schedules = schedulesOf(from, count)
  const planned = endMs === Number.POSITIVE_INFINITY ? schedules.length : 'as many as fit'
  let printedMs = performance.now()
  let lastSeed = from - 1
  await pool.run(
    () => {
      // A seed gets all its runs, so that `--seeds` can repeat a run that `--seconds` has ended.
      const schedule = performance.now() < endMs || schedules[0]?.seed === lastSeed ? schedules.shift() : undefined
      lastSeed = schedule?.seed ?? lastSeed
      return schedule && { schedule, twice: schedule.seed % TWICE_EVERY === 0, shrink: tally.failed < SHOWN_MAX }
    },
    report => {
      tally.add(report)
      if (performance.now() - printedMs > PROGRESS_MS) {
        printedMs = performance.now()
        print(`${tally.passed + tally.failed} runs of ${planned}, ${tally.failed} failed, ${tally.summary()}`)
      }
      return true
    },
  )
  await pool.close()
  print(coverageText(tally.counts))
  print(`clients were served again after ${tally.servedText()} election timeouts (half of the seeds, 9 in 10, all)`)
  print(`settled within ${tally.settledAfterMost} election timeouts after the last fault; ${tally.summary()}`)
  const covers = lastSeed - from + 1 >= COVERAGE_SEEDS && !values.hosted
  const missing = covers ? neverOccurred(tally.counts) : []
  for (const name of missing) print(`NEVER OCCURRED: ${name}`)
  const ran = tally.passed + tally.failed
  const partitions = await runSmall('partitions', PARTITION_SEEDS * from, PARTITION_SEEDS * ran, { onSeed })
  const changes = await runSmall('changes', from, ran, { onSeed })
  const failed = tally.failed + missing.length + partitions.failed + changes.failed
  return printVerdict(tally.passed + partitions.passed + changes.passed, failed)
}

function printVerdict(passed: number, failed: number): boolean {
  print(`${passed} passed, ${failed} failed`)
  return failed === 0
}

function smallSimulationOf(name: string): SmallSimulation {
  const found = SMALL_SIMULATIONS.find(other => other === name)
  if (found === undefined) throw new RangeError(`--only ${name}: must be one of ${SMALL_SIMULATIONS.join(', ')}`)
  return found
}

async function runOnly(text: string, from: number, count: number, endMs: number): Promise<boolean> {
  let [passed, failed] = [0, 0]
  for (const name of text.split(',').map(smallSimulationOf)) {
    const tally = await runSmall(name, from, count, { endMs, onSeed })
    passed += tally.passed
    failed += tally.failed
  }
  return printVerdict(passed, failed)
}

/** Runs one seed of another simulation in this thread. */
async function replayOnly(name: string, seed: number): Promise<boolean> {
  const runSeed = await loadSmall(CHECKOUT, smallSimulationOf(name), values.trace ? print : undefined)
  const { failure } = await runSeed(seed)
  if (failure !== undefined) print(failure.message)
  return failure === undefined ? printVerdict(1, 0) : printVerdict(0, 1)
}

async function printDigests(name: string, from: number, count: number): Promise<boolean> {
  const seeds = Array.from({ length: count }, (_, i) => from + i)
  let failed = 0
  for await (const digest of digests(resolve(values.checkout ?? CHECKOUT), smallSimulationOf(name), seeds)) {
    const { seed, trace, checkpoints, failure } = digest
    print(`${seed} ${trace} ${checkpoints}${failure === undefined ? '' : ` FAILED: ${failure.invariant}`}`)
    if (failure !== undefined) failed++
  }
  return printVerdict(count - failed, failed)
}

const DEFAULT_SEEDS = 20
/** The default with `--seconds`: more seeds than any machine runs in that time. */
const SEEDS_IN_TIME = 100_000

async function run(): Promise<boolean> {
  const { seed, seconds, only } = values
  const count = numberOf('seeds', values.seeds ?? String(seconds === undefined ? DEFAULT_SEEDS : SEEDS_IN_TIME))
  if (values.digest) {
    return printDigests(
      only ?? 'partitions',
      seed === undefined ? numberOf('from', values.from) : numberOf('seed', seed),
      seed === undefined ? count : 1,
    )
  }
  if (values.checkout !== undefined) throw new RangeError('--checkout needs --digest')
  if (seed !== undefined)
    return only === undefined ? replay(numberOf('seed', seed)) : replayOnly(only, numberOf('seed', seed))
  const from = numberOf('from', values.from)
  const endMs =
    seconds === undefined ? Number.POSITIVE_INFINITY : performance.now() + 1000 * numberOf('seconds', seconds)
  return only === undefined ? runMany(from, count, endMs) : runOnly(only, from, count, endMs)
}

process.exitCode = (await run()) ? 0 : 1
