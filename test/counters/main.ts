/**
 * `pnpm chaos:keys [--seconds N]`: 500 writers in ten processes raise 100 counters on a cluster of three, by `latest` and
 * appends under a condition, while leaders are killed. Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { describeErrors, type Findings, printVerdicts } from '../../packages/testkit/src/chaos/index.ts'
import { scriptArguments } from '../script-arguments.ts'
import { runCounters } from './run-counters.ts'

const LOAD = { processes: 10, writersPerProcess: 50, counters: 100, calmMs: 2_000 }

const { values } = parseArgs({ args: scriptArguments, options: { seconds: { type: 'string', default: '120' } } })
const seconds = Number(values.seconds)
if (!(seconds > 0 && Number.isFinite(seconds)))
  throw new RangeError(`--seconds ${values.seconds}: a number above 0 is needed`)

async function counters(): Promise<Findings> {
  const verdict = await runCounters({ ...LOAD, until: { seconds } })
  const { violations, raises, unknownStored, sum, refusals, kills, errors } = verdict
  return {
    violations,
    figures: `${raises} raises, ${refusals} refusals, ${kills} leaders killed`,
    details: [`the sum is ${sum}, with ${unknownStored} raises whose writers had no answer`, describeErrors(errors)],
  }
}

process.exitCode = await printVerdicts([['counters', counters]])
