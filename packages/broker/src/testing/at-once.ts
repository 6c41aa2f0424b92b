import type { Steps } from '../base/slicing/run-sliced.ts'

/** Runs work in steps without pauses. */
export function atOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}
