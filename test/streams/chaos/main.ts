/**
 * `pnpm chaos:streams [--minutes N] [--seed N] [--dir FOLDER]`: 200 sessions at a time are written by idempotent producers
 * and read in two tabs each, on a cluster of three whose leaders are killed. Ends with `N passed, N failed`.
 */
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { scriptArguments } from '../../script-arguments.ts'
import { runSessions, type SessionsResult } from './run-sessions.ts'

const LOAD = { sessions: 200, chunksPerSecond: 2, calmMsMax: 1_000 }
const VIOLATIONS_SHOWN_MAX = 20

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

process.stdout.write(`streams: seed ${seed}\n`)
const { failed, lines } = await runSessions({ ...LOAD, seed, dir: values.dir, until: { seconds: minutes * 60 } }).then(
  result => ({ failed: result.violations.length === 0 ? 0 : 1, lines: described(result) }),
  (error: Error) => ({ failed: 1, lines: [`streams: FAILED, ${error.message}`] }),
)
process.stdout.write(`${lines.join('\n')}\n${1 - failed} passed, ${failed} failed\n`)
process.exitCode = failed

function described(result: SessionsResult): string[] {
  const { violations, chunks, sessions, forks, kills, freezes, duplicates, errors } = result
  const errorCounts = Object.entries(errors).map(([name, count]) => `${count} × ${name}`)
  return [
    `streams: ${violations.length === 0 ? 'ok' : 'FAILED'}, ${chunks} chunks, ${kills} leaders killed, ${freezes} frozen`,
    `  ${sessions} sessions, ${forks} of them forks; ${duplicates} appends were sent again and recognised`,
    `  errors: ${errorCounts.join(', ') || 'none'}`,
    ...violations.slice(0, VIOLATIONS_SHOWN_MAX).map(violation => `  ${violation}`),
  ]
}
