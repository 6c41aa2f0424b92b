/** The result of one part of a chaos run: passed, failed, or not possible on this machine. */

export type Verdict =
  | { readonly kind: 'passed'; readonly detail: string }
  | { readonly kind: 'failed'; readonly detail: string }
  | { readonly kind: 'notRun'; readonly detail: string }

/** One part of a chaos run. */
export interface Part {
  readonly name: string
  run(): Promise<Verdict>
}

export function passed(detail: string): Verdict {
  return { kind: 'passed', detail }
}

export function failed(detail: string): Verdict {
  return { kind: 'failed', detail }
}

export function notRun(detail: string): Verdict {
  return { kind: 'notRun', detail }
}

/** Runs the parts one after the other and prints each verdict. A part that throws has failed. */
export async function runParts(parts: readonly Part[]): Promise<readonly Verdict[]> {
  const verdicts: Verdict[] = []
  for (const part of parts) {
    const started = performance.now()
    const verdict = await verdictOf(part)
    const seconds = ((performance.now() - started) / 1000).toFixed(1)
    const word = { passed: 'passed', failed: 'FAILED', notRun: 'not run' }[verdict.kind]
    process.stdout.write(`${word}  ${part.name} (${seconds} s): ${verdict.detail}\n`)
    verdicts.push(verdict)
  }
  return verdicts
}

async function verdictOf(part: Part): Promise<Verdict> {
  try {
    return await part.run()
  } catch (error) {
    return failed(causeOf(error))
  }
}

/** The original error first: cleaning up may have failed, too, which must not hide it. */
function causeOf(error: unknown): string {
  if (error instanceof SuppressedError)
    return `${causeOf(error.suppressed)}\nthen, cleaning up: ${causeOf(error.error)}`
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
