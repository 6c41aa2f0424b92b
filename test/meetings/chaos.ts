/**
 * `pnpm chaos:meetings [--seed N] [--seeds N] [--events N]`: the programs of the table run on one cluster while events follow
 * each other, seconds apart. The seed decides the events, their victims and the pauses; timing is left to the machine. Ends with
 * `N passed, N failed`.
 */
import { randomInt } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { type ChaosRun, type Findings, printVerdicts } from '../../packages/testkit/src/chaos/index.ts'
import { startCluster } from '../end-to-end/testkit.ts'
import { seededRandom } from '../linearizability/random-history.ts'
import { scriptArguments } from '../script-arguments.ts'
import { CLUSTER, Meeting, violationsIn } from './meeting.ts'
import { TABLE } from './table.ts'

const PAUSE_MS_MAX = 3_000
const DRAWN = Object.entries(TABLE).filter(([, { notDrawn }]) => notDrawn === undefined)

const { values } = parseArgs({
  args: scriptArguments,
  options: {
    seed: { type: 'string', default: String(randomInt(1_000_000)) },
    seeds: { type: 'string', default: '1' },
    events: { type: 'string', default: '6' },
  },
})
for (const [name, value] of Object.entries(values))
  if (!/^[1-9]\d*$/.test(value)) throw new RangeError(`--${name} ${value}: a whole number above 0 is needed`)

async function run(seed: number): Promise<Findings> {
  const random = seededRandom(seed)
  const draw = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!
  await using cluster = await startCluster(CLUSTER)
  await using meeting = await Meeting.start(cluster)
  for (let count = 0; count < Number(values.events); count++) {
    const [name, row] = draw(DRAWN)
    meeting.stage.victim = draw(cluster.nodes)
    process.stdout.write(`seed ${seed}: ${name} (node ${meeting.stage.victim.node})\n`)
    await meeting.undergo(row, false)
    await sleep(random() * PAUSE_MS_MAX)
  }
  return { violations: violationsIn(await meeting.judge()) }
}

const seeds = Array.from({ length: Number(values.seeds) }, (_, at) => Number(values.seed) + at)
process.exitCode = await printVerdicts(seeds.map((seed): ChaosRun => [`seed ${seed}`, () => run(seed)]))
