/** Distributions that several parts of a plan use. */
import type { RandomStream } from '../../../../packages/testkit/src/world/index.ts'

/** The chance that a seed enables a kind of call, a way or a kind of fault. What is left out makes room for the rest. */
export const ENABLED = 1 / 3

/** A whole number of the range, with each order of magnitude as likely as the others. */
export function logUniform(random: RandomStream, least: number, most: number): number {
  return Math.min(most, Math.floor(least * ((most + 1) / least) ** random.fraction()))
}

/** Keeps each element with the chance {@link ENABLED}, and at least one. */
export function someOf<T>(random: RandomStream, elements: readonly T[]): T[] {
  const kept = elements.filter(() => random.chance(ENABLED))
  return kept.length > 0 ? kept : [random.pick(elements)]
}

export function several<T>(count: number, draw: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => draw(at))
}
