/** Runs the parts of a chaos command, and prints a verdict for each. */
import { inspect } from 'node:util'

export interface Findings {
  /** The run has passed if there are none. */
  readonly violations: readonly string[]
  /** Printed on the verdict's line. */
  readonly figures?: string
  /** Printed below the verdict, one per line. */
  readonly details?: readonly string[]
}

export type ChaosRun = readonly [name: string, run: () => Promise<Findings>]

const VIOLATIONS_SHOWN_MAX = 20

/**
 * Runs one after the other, and ends with the line `N passed, N failed`. A run that throws has failed.
 *
 * @returns the command's exit code
 */
export async function printVerdicts(
  runs: readonly ChaosRun[],
  print: (line: string) => void = line => process.stdout.write(`${line}\n`),
): Promise<number> {
  let failed = 0
  for (const [name, run] of runs) {
    const { violations, figures, details = [] } = await findingsOf(run)
    if (violations.length > 0) failed++
    print(`${name}: ${violations.length === 0 ? 'ok' : 'FAILED'}${figures === undefined ? '' : `, ${figures}`}`)
    for (const line of [...details, ...violations.slice(0, VIOLATIONS_SHOWN_MAX)]) print(`  ${line}`)
    if (violations.length > VIOLATIONS_SHOWN_MAX) print(`  and ${violations.length - VIOLATIONS_SHOWN_MAX} more`)
  }
  print(`${runs.length - failed} passed, ${failed} failed`)
  return failed === 0 ? 0 : 1
}

/** A line for `details`. @param errors how often each error has occurred */
export function describeErrors(errors: Readonly<Record<string, number>>): string {
  const counts = Object.entries(errors).map(([name, count]) => `${count} × ${name}`)
  return `errors: ${counts.join(', ') || 'none'}`
}

async function findingsOf(run: () => Promise<Findings>): Promise<Findings> {
  try {
    return await run()
  } catch (error) {
    // Unlike the stack, `inspect` shows the causes too.
    return { violations: [inspect(error)] }
  }
}
