/**
 * What the index by key costs, and how fast it answers. Each part has a node of its own, of the built program, and topics of
 * one partition. A wrong answer ends the run; no speed is judged.
 */
import { parseArgs } from 'node:util'
import { measureAppends } from './keys/appends.ts'
import { measureConditions } from './keys/conditions.ts'
import { measureLargeTopic } from './keys/large-topic.ts'
import { MeasuredNode } from './keys/measured-node.ts'
import { measureReaders } from './keys/readers.ts'
import { describeMachine } from './peers/report.ts'
import { untilInterrupted } from './until-interrupted.ts'

const PARTS: Readonly<Record<string, (node: MeasuredNode, size: 'full' | 'quick') => Promise<void>>> = {
  appends: measureAppends,
  conditions: measureConditions,
  large: measureLargeTopic,
  readers: measureReaders,
}

/** `pnpm bench keys [--quick] [--only PART]` */
export async function benchKeys(args: readonly string[]): Promise<void> {
  const options = { quick: { type: 'boolean', default: false }, only: { type: 'string' } } as const
  const { quick, only } = parseArgs({ args: [...args], options }).values
  const chosen = Object.entries(PARTS).filter(([name]) => only === undefined || name === only)
  if (chosen.length === 0) throw new RangeError(`--only ${only}: there are ${Object.keys(PARTS).join(', ')}`)
  await untilInterrupted(async signal => {
    process.stdout.write(`${describeMachine()}; one node of the built program, one partition, keys of 15 B\n`)
    if (quick) process.stdout.write('a quick run shows that the benchmark works, and measures nothing\n')
    for (const [, measure] of chosen) {
      await using node = await MeasuredNode.start(signal)
      await measure(node, quick ? 'quick' : 'full')
    }
  })
}
