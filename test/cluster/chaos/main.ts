/**
 * `pnpm chaos [--seed N] [--seeds N] [--events N] [--load N]`: drawn events on real processes. Even seeds run the programs of
 * all features, and odd seeds the workloads. Timing is left to the machine. Ends with `N passed, N failed`.
 */
import { parseArgs } from 'node:util'
import { RandomStream } from '../../../packages/testkit/src/world/index.ts'
import { scriptArguments } from '../../runner/script-arguments.ts'
import { countOf, printVerdicts, type Run, seedsOf } from '../../runner/verdicts.ts'
import { FEATURE_NAMES, WORKLOAD_NAMES } from '../table/cells.ts'
import { meetDrawn } from '../table/drawn.ts'

const { values } = parseArgs({
  args: scriptArguments,
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '2' },
    events: { type: 'string', default: '6' },
    load: { type: 'string', default: '10' },
  },
})
const [events, load] = [countOf('events', values.events), countOf('load', values.load)]

function runOf(seed: number): Run {
  const programs = seed % 2 === 0 ? FEATURE_NAMES : WORKLOAD_NAMES
  const report = (line: string): void => void process.stdout.write(`seed ${seed}: ${line}\n`)
  const random = new RandomStream(seed, 'events')
  return [`seed ${seed}`, async () => ({ violations: await meetDrawn({ random, programs, events, load, report }) })]
}

process.exitCode = await printVerdicts(seedsOf(values).map(runOf))
