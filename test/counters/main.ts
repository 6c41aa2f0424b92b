/**
 * `pnpm chaos:keys [--seconds N]`: 500 writers in ten processes raise 100 counters on a cluster of three, by `latest` and
 * appends under a condition, while leaders are killed. Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { scriptArguments } from '../script-arguments.ts'
import { runCounters } from './run-counters.ts'

const LOAD = { processes: 10, writersPerProcess: 50, counters: 100, calmMs: 2_000 }
const VIOLATIONS_SHOWN_MAX = 20

const { values } = parseArgs({ args: scriptArguments, options: { seconds: { type: 'string', default: '120' } } })
const seconds = Number(values.seconds)
if (!(seconds > 0 && Number.isFinite(seconds)))
  throw new RangeError(`--seconds ${values.seconds}: a number above 0 is needed`)

const { violations, raises, unknownStored, sum, refusals, kills, errors } = await runCounters({
  ...LOAD,
  until: { seconds },
})
const failed = violations.length === 0 ? 0 : 1
const errorCounts = Object.entries(errors).map(([name, count]) => `${count} × ${name}`)
const lines = [
  `counters: ${failed === 0 ? 'ok' : 'FAILED'}, ${raises} raises, ${refusals} refusals, ${kills} leaders killed`,
  `  the sum is ${sum}, with ${unknownStored} raises whose writers had no answer`,
  `  errors: ${errorCounts.join(', ') || 'none'}`,
  ...violations.slice(0, VIOLATIONS_SHOWN_MAX).map(violation => `  ${violation}`),
  `${1 - failed} passed, ${failed} failed`,
]
process.stdout.write(`${lines.join('\n')}\n`)
process.exitCode = failed
