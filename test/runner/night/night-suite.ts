/** The contract between the night and its suites. The night runs a suite in stretches, and each stretch is one process. */
import type { Suite } from '../run-suite.ts'

/** A stretch should keep about one core busy, and must end with the line `N passed, N failed`. */
export type Program = Pick<Suite, 'command' | 'env'>

/** A result that a stretch prints while it runs. The night keeps it even if the stretch is stopped afterwards. */
export interface Verdict {
  /** The seed or item that has ended. A verdict without one is counted, but does not advance the suite. */
  readonly item?: string | undefined
  readonly passed: number
  readonly failed: number
}

interface SuiteBase {
  readonly name: string
  /** The suite's part of the time, relative to the shares of the other suites. */
  readonly share: number
  /** Two exclusive suites never run at the same time. */
  readonly exclusive?: boolean
  verdictOf(line: string): Verdict | undefined
}

/** A simulation, which can use any amount of time. */
export interface SeedSuite extends SuiteBase {
  readonly kind: 'seeds'
  readonly stretchMsMax: number
  /** The program must run the seeds in order, and start none after `seconds`. */
  program(firstSeed: number, seedsMax: number, seconds: number): Program
  /** Returns the command that runs these seeds again. */
  repeat(firstSeed: number, seeds: number): string
}

/** A finite list, whose items take turns from night to night. */
export interface ListSuite extends SuiteBase {
  readonly kind: 'list'
  /** The word for the items in the report, such as `mutants`. */
  readonly noun: string
  readonly items: readonly string[]
  readonly stretchItemsMax: number
  /** The word that stands for any item in a printed command, such as `FILE`. */
  readonly placeholder: string
  program(items: readonly string[], seed: number): Program
  /** Returns the command that runs these items again. */
  repeat(items: readonly string[], seed: number): string
}

export type NightSuite = SeedSuite | ListSuite

export interface SeedStretch {
  readonly suite: SeedSuite
  readonly firstSeed: number
  readonly seedsMax: number
  readonly seconds: number
}

export interface ListStretch {
  readonly suite: ListSuite
  readonly items: readonly string[]
  readonly seed: number
}

export type Stretch = SeedStretch | ListStretch
