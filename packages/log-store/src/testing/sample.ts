/** Fixed choices for tests that cannot try every case in a normal run. `pnpm test --night` widens them. */

/** Whether tests try all their cases instead of a sample: `TEST_ALL=1`. */
export function isExhaustive(): boolean {
  return process.env.TEST_ALL === '1'
}

/**
 * Returns every `step`-th position below `length`, and always the first and the last one. In an exhaustive run it returns all
 * positions. Tests use it to damage the bytes of a file, which would take minutes for every byte.
 *
 * @param step should be odd for positions in a file, so that the sample covers all bits of a byte and all fields of a layout
 */
export function samplePositions(length: number, step: number): number[] {
  const all = Array.from({ length }, (_, at) => at)
  return isExhaustive() ? all : all.filter(at => at % step === 0 || at === length - 1)
}

/** Returns the first variant of a long test, or all variants in an exhaustive run. */
export function sampleVariants<T>(variants: readonly T[]): readonly T[] {
  return isExhaustive() ? variants : variants.slice(0, 1)
}

/**
 * The seed of randomized tests: 1, unless `TEST_SEED` sets another one.
 *
 * @throws RangeError if the variable is not a positive integer
 */
export function testSeed(): number {
  const text = process.env.TEST_SEED ?? '1'
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new RangeError(`TEST_SEED=${text}: must be an integer from 1 to 999999999`)
  return Number(text)
}
