/** Fails the unit test, or else the file, during which the product has broken one of its invariants. */
import { afterAll, afterEach } from 'vitest'
import { type BrokenInvariant, watchInvariants } from '../../packages/record/src/base/invariants.ts'

/** Call it once for each file. */
export function failOnBrokenInvariants(): void {
  let first: BrokenInvariant | undefined
  const stop = watchInvariants(broken => {
    first ??= broken
  })
  const throwFirst = (): void => {
    const broken = first
    first = undefined
    if (broken !== undefined) throw broken
  }
  afterEach(throwFirst)
  afterAll(() => {
    stop()
    throwFirst()
  })
}
