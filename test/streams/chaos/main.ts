/**
 * `pnpm chaos:streams [--minutes N] [--seed N] [--dir FOLDER]`: 200 sessions at a time are written by idempotent producers
 * and read in two tabs each, on a cluster of three whose leaders are killed. Ends with `N passed, N failed`.
 */
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { describeErrors, type Findings, printVerdicts } from '../../../packages/testkit/src/chaos/index.ts'
import { scriptArguments } from '../../script-arguments.ts'
import { runSessions } from './run-sessions.ts'

const LOAD = { sessions: 200, chunksPerSecond: 2, calmMsMax: 1_000 }

const { values } = parseArgs({
  args: scriptArguments,
  options: {
    minutes: { type: 'string', default: '2' },
    seed: { type: 'string', default: String(randomInt(1_000_000)) },
    dir: { type: 'string' },
  },
})
const [minutes, seed] = [Number(values.minutes), Number(values.seed)]
if (!(minutes > 0 && Number.isFinite(minutes)))
  throw new RangeError(`--minutes ${values.minutes}: a number above 0 is needed`)
if (!Number.isSafeInteger(seed)) throw new RangeError(`--seed ${values.seed}: a whole number is needed`)

async function streams(): Promise<Findings> {
  const result = await runSessions({ ...LOAD, seed, dir: values.dir, until: { seconds: minutes * 60 } })
  const { violations, chunks, sessions, forks, kills, freezes, duplicates, errors } = result
  return {
    violations,
    figures: `${chunks} chunks, ${kills} leaders killed, ${freezes} frozen`,
    details: [
      `${sessions} sessions, ${forks} of them forks; ${duplicates} appends were sent again and recognised`,
      describeErrors(errors),
    ],
  }
}

process.stdout.write(`streams: seed ${seed}\n`)
process.exitCode = await printVerdicts([['streams', streams]])
