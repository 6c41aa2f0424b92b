/** Waits for a condition in tests, never for a time. */
import { isVirtualTimePassing } from './virtual-clock.ts'

const LIMIT_MS = 20_000

/** Resolves when `condition` holds; fails naming `what` when it never does. */
export async function until(what: string, condition: () => boolean): Promise<void> {
  const deadline = performance.now() + LIMIT_MS
  while (!condition()) {
    if (performance.now() > deadline) throw new Error(`never happened: ${what}`)
    // Many virtual seconds would pass during a real timer, and more on a faster machine.
    await new Promise(resolve => (isVirtualTimePassing() ? setImmediate(resolve) : setTimeout(resolve, 2)))
  }
}
