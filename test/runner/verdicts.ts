/** Runs the parts of a command that injects faults, and prints a verdict for each. */
import { inspect } from 'node:util'

export interface Findings {
  /** The run has passed if there are none. */
  readonly violations: readonly string[]
  /** Printed on the verdict's line. */
  readonly figures?: string
  /** Printed below the verdict, one per line. */
  readonly details?: readonly string[]
  /** Printed below the violations, one per line. */
  readonly epilogue?: readonly string[]
}

export type Run = readonly [name: string, run: () => Promise<Findings>]

const VIOLATIONS_SHOWN_MAX = 20

/**
 * Runs one after the other, and ends with the line `N passed, N failed`. A run that throws has failed.
 *
 * @returns the command's exit code
 */
export async function printVerdicts(
  runs: Iterable<Run>,
  print: (line: string) => void = line => process.stdout.write(`${line}\n`),
): Promise<number> {
  let passed = 0
  let failed = 0
  for (const [name, run] of runs) {
    const { violations, figures, details = [], epilogue = [] } = await findingsOf(run)
    if (violations.length > 0) failed++
    else passed++
    print(`${name}: ${violations.length === 0 ? 'ok' : 'FAILED'}${figures === undefined ? '' : `, ${figures}`}`)
    for (const line of [...details, ...violations.slice(0, VIOLATIONS_SHOWN_MAX)]) print(`  ${line}`)
    if (violations.length > VIOLATIONS_SHOWN_MAX) print(`  and ${violations.length - VIOLATIONS_SHOWN_MAX} more`)
    for (const line of epilogue) print(`  ${line}`)
  }
  print(`${passed} passed, ${failed} failed`)
  return failed === 0 ? 0 : 1
}

/** @throws RangeError unless the option's value is a whole number above 0 */
export function countOf(option: string, value: string): number {
  if (!/^[1-9]\d{0,14}$/.test(value)) throw new RangeError(`--${option} ${value}: a whole number above 0 is needed`)
  return Number(value)
}

/** @returns `--seeds` numbers, beginning with `--seed` */
export function seedsOf({ seed, seeds }: { readonly seed: string; readonly seeds: string }): number[] {
  return Array.from({ length: countOf('seeds', seeds) }, (_, at) => countOf('seed', seed) + at)
}

async function findingsOf(run: () => Promise<Findings>): Promise<Findings> {
  try {
    return await run()
  } catch (error) {
    // Unlike the stack, `inspect` shows the causes too.
    return { violations: [inspect(error)] }
  }
}
