/**
 * The figures of docs/operate/sizing.md, and the time to the first append. Three processes of the built program run on
 * loopback, with default settings. Loads have fixed rates. A row whose measured rate is lower shows a busy machine.
 */
import { parseArgs } from 'node:util'
import { describeMachine } from './peers/report.ts'
import { print } from './print.ts'
import { measureShapes, type ShapePlan } from './resources/shape-run.ts'
import { QUICK_SHAPES, SHAPES } from './resources/shapes.ts'
import { type LimitPlan, measureSmallest } from './resources/smallest-node.ts'
import { measureStarts } from './resources/starts.ts'
import { untilInterrupted } from './until-interrupted.ts'

interface Plan extends ShapePlan, LimitPlan {
  readonly starts: number
}

const FULL: Plan = {
  starts: 5,
  shapes: SHAPES,
  calmMs: 2_000,
  warmUpMs: 7_000,
  measureMs: 10_000,
  limitsMib: [512, 256],
  fillRecords: 300_000,
}
const QUICK: Plan = {
  starts: 2,
  shapes: QUICK_SHAPES,
  calmMs: 1_000,
  warmUpMs: 1_000,
  measureMs: 2_000,
  limitsMib: [512],
  fillRecords: 20_000,
}

const EXIT_USAGE = 2
const PARTS: Readonly<Record<string, (plan: Plan, signal: AbortSignal) => Promise<void>>> = {
  starts: ({ starts }, signal) => measureStarts(starts, signal),
  shapes: measureShapes,
  smallest: measureSmallest,
}

/** `pnpm bench soak --resources [--quick] [--only PART]` */
export async function benchResources(args: readonly string[]): Promise<void> {
  const options = { quick: { type: 'boolean' }, only: { type: 'string' } } as const
  const { quick, only } = parseArgs({ args: [...args], options }).values
  const parts = Object.entries(PARTS).filter(([name]) => only === undefined || name === only)
  if (parts.length === 0) {
    process.stderr.write(`bench soak: --only: there is no ${only}, only ${Object.keys(PARTS).join(', ')}\n`)
    process.exitCode = EXIT_USAGE
    return
  }
  await untilInterrupted(async signal => {
    print(`${describeMachine()}; three nodes of the built program`)
    for (const [, measure] of parts) {
      print('')
      await measure(quick ? QUICK : FULL, signal)
    }
  })
}
