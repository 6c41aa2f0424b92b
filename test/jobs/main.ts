/**
 * `pnpm chaos:jobs [--minutes N]`: 50 workers do 1,000 jobs a second on a cluster of three, and every 10 seconds a
 * worker or a node is killed. Then each node is restarted several times, a cluster grows from one node to five while its
 * topic changes, and jobs block or end their workers. Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { scriptArguments } from '../script-arguments.ts'
import type { JobsVerdict } from './check-jobs.ts'
import { runDifficultJobs } from './difficult-jobs.ts'
import { GROWTH_RUN } from './growing-cluster.ts'
import { type JobsRun, killInTurn, restartInTurn, runJobs } from './run-jobs.ts'

const { values } = parseArgs({ args: scriptArguments, options: { minutes: { type: 'string', default: '5' } } })
const seconds = Number(values.minutes) * 60
if (!(seconds >= 0.5)) throw new RangeError(`--minutes ${values.minutes}: a number is needed`)

const load = { jobsPerSecond: 1_000, processes: 5, membersPerProcess: 10 }
const RUNS: readonly (JobsRun & { readonly name: string; readonly repeatedMax: number })[] = [
  { name: 'kills', ...load, seconds, everyMs: 10_000, disturb: killInTurn, repeatedMax: Number.POSITIVE_INFINITY },
  { name: 'restarts', ...load, seconds: 80, everyMs: 4_000, disturb: restartInTurn, repeatedMax: 0 },
  { name: 'growth', ...GROWTH_RUN, repeatedMax: 0 },
]

let failed = 0
for (const { name, repeatedMax, ...run } of RUNS) {
  const verdict: JobsVerdict = await runJobs(run)
  const { violations, done, repeated, gapMs, appendGapMs } = verdict
  const isGood = violations.length === 0 && repeated <= repeatedMax
  if (!isGood) failed++
  process.stdout.write(
    `${name}: ${isGood ? 'ok' : 'FAILED'}, ${done} jobs done, ${repeated} of them twice, at most ${Math.round(gapMs)} ms without one; a partition took no record for at most ${Math.round(appendGapMs)} ms\n`,
  )
  for (const violation of violations.slice(0, 20)) process.stdout.write(`  ${violation}\n`)
}
const problems = await runDifficultJobs()
if (problems.length > 0) failed++
process.stdout.write(`difficult jobs: ${problems.length === 0 ? 'ok' : `FAILED\n  ${problems.join('\n  ')}`}\n`)
process.stdout.write(`${RUNS.length + 1 - failed} passed, ${failed} failed\n`)
process.exitCode = failed === 0 ? 0 : 1
