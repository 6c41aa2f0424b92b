/**
 * `pnpm chaos:jobs [--minutes N] [--only kills,results,…] [--plant-defects]`: jobs of consumer groups on a cluster of real
 * processes that are killed. docs/internals/testing.md describes the runs. Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { type ChaosRun, type Findings, printVerdicts } from '../../packages/testkit/src/chaos/index.ts'
import { scriptArguments } from '../script-arguments.ts'
import { runDifficultJobs } from './difficult-jobs.ts'
import { GROWTH_RUN } from './growing-cluster.ts'
import { runResults } from './results/run-results.ts'
import { type JobsRun, killInTurn, restartInTurn, runJobs } from './run-jobs.ts'

const { values } = parseArgs({
  args: scriptArguments,
  options: {
    minutes: { type: 'string', default: '5' },
    only: { type: 'string' },
    'plant-defects': { type: 'boolean', default: false },
  },
})
const minutes = Number(values.minutes)
const seconds = minutes * 60
if (!(seconds >= 0.5)) throw new RangeError(`--minutes ${values.minutes}: a number is needed`)

async function jobs(run: JobsRun, mayRepeat: boolean): Promise<Findings> {
  const { violations, done, repeated, gapMs, appendGapMs } = await runJobs(run)
  return {
    violations: mayRepeat || repeated === 0 ? violations : [...violations, 'jobs were done twice'],
    figures: `${done} jobs done, ${repeated} of them twice, at most ${Math.round(gapMs)} ms without one; a partition took no record for at most ${Math.round(appendGapMs)} ms`,
  }
}

async function results(): Promise<Findings> {
  const [orders, rows] = [Math.ceil(20_000 * minutes), Math.ceil(10_000 * minutes)]
  const faults = { workerKillMs: 1_000, leaderKillMs: 8_000, plantsDefects: values['plant-defects'] }
  const verdict = await runResults({ orders, rows, seconds, workers: 16, ...faults })
  const { violations, workerKills, leaderKills, unconfirmed } = verdict
  return {
    violations,
    figures: `${orders} orders and ${rows} rows; ${workerKills} workers and ${leaderKills} leaders were killed; the workers of ${unconfirmed} orders never heard that they were done`,
  }
}

const load = { jobsPerSecond: 1_000, processes: 5, membersPerProcess: 10 }
const RUNS: Readonly<Record<string, () => Promise<Findings>>> = {
  kills: () => jobs({ ...load, seconds, everyMs: 10_000, disturb: killInTurn }, true),
  restarts: () => jobs({ ...load, seconds: 80, everyMs: 4_000, disturb: restartInTurn }, false),
  growth: () => jobs(GROWTH_RUN, false),
  difficult: async () => ({ violations: await runDifficultJobs() }),
  results,
}

const names = values.only?.split(',') ?? Object.keys(RUNS)
const unknown = names.find(name => !Object.hasOwn(RUNS, name))
if (unknown !== undefined) throw new RangeError(`--only: there is no ${unknown}, only ${Object.keys(RUNS).join(', ')}`)
if (values['plant-defects'] && !names.includes('results')) throw new RangeError('--plant-defects needs the run results')

process.exitCode = await printVerdicts(names.map((name): ChaosRun => [name, RUNS[name]!]))
