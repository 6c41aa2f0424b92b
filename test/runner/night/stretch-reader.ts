/**
 * Turns the output of one stretch into additions to its suite's tally. Each verdict counts as soon as it is printed. The last
 * line adds the results that belong to no seed or item, such as a branch that no seed has reached.
 */
import { countsOf, FAILURE_LENGTH_MAX, FAILURE_LINE, notRunOf } from '../run-suite.ts'
import { durationText } from './duration.ts'
import type { Tally } from './night.ts'
import type { Stretch, Verdict } from './night-suite.ts'

export class StretchReader {
  readonly #stretch: Stretch
  readonly #ended = new Set<string>()
  /** The sums of the verdicts so far. */
  readonly #counted = { passed: 0, failed: 0 }
  #totals: { readonly passed: number; readonly failed: number } | undefined
  /** The lines since the last verdict. They count together with the next one. */
  #failures: string[] = []
  #notRun: string[] = []

  constructor(stretch: Stretch) {
    this.#stretch = stretch
  }

  /** @returns an addition if the line is a verdict */
  read(line: string): Partial<Tally> | undefined {
    // An indented line explains the verdict before it.
    if (FAILURE_LINE.test(line) && !line.startsWith(' ')) this.#failures.push(line.slice(0, FAILURE_LENGTH_MAX))
    this.#notRun.push(...notRunOf(line))
    this.#totals = countsOf(line) ?? this.#totals
    const verdict = this.#stretch.suite.verdictOf(line)
    return verdict && this.#count(verdict)
  }

  /**
   * Concludes a stretch that has exited or hung.
   *
   * @param error how the process has ended, unless its exit code was 0
   */
  end(error: string | undefined): Partial<Tally> {
    const totals = this.#totals
    const missing = this.#missingItems()
    const isSeeds = !('items' in this.#stretch)
    const hasGap = isSeeds ? this.#ended.size === 0 : missing.length > 0
    if (totals !== undefined && !hasGap && (error === undefined || totals.failed > 0)) {
      const failed = Math.max(0, totals.failed - this.#counted.failed)
      return this.#count({ passed: Math.max(0, totals.passed - this.#counted.passed), failed })
    }
    this.#failures.push(`FAILED ${this.#stretch.suite.name}: ${error ?? 'ended without a result'}`)
    // The seed after the last verdict was running when the process ended.
    const failure = this.#failure(this.#repeatAll(this.#ended.size + 1))
    const notRun = missing.map(item => `${item} (its process ended without a result)`)
    return { failed: 1, failures: [failure], notRun, skipped: missing, isAbandoned: isSeeds }
  }

  /**
   * Concludes a stretch that the end of the night has stopped. Its items go first in the next night, unless they have had half
   * of this one: an item that never fits must not hold up the items behind it.
   */
  cut(ranMs: number, budgetMs: number): Partial<Tally> {
    const skipped = ranMs < budgetMs / 2 ? [] : this.#missingItems()
    return { skipped, notRun: skipped.map(item => `${item} (did not end within ${durationText(ranMs)})`) }
  }

  #count({ item, passed, failed }: Verdict): Partial<Tally> {
    const stretch = this.#stretch
    const isNew =
      item !== undefined && !this.#ended.has(item) && (!('items' in stretch) || stretch.items.includes(item))
    if (isNew) this.#ended.add(item)
    this.#counted.passed += passed
    this.#counted.failed += failed
    const repeat = item === undefined ? this.#repeatAll(this.#ended.size) : this.#repeatOne(item)
    const addition = { passed, failed, failures: failed > 0 ? [this.#failure(repeat)] : [], notRun: this.#notRun }
    this.#failures = []
    this.#notRun = []
    if (!isNew) return addition
    return 'items' in stretch ? { ...addition, ended: [item] } : { ...addition, seeds: 1 }
  }

  #failure(repeat: string): string {
    const lines = this.#failures.length > 0 ? this.#failures : [`FAILED ${this.#stretch.suite.name}`]
    return [...lines, `  repeat: ${repeat}`].join('\n')
  }

  #missingItems(): string[] {
    return 'items' in this.#stretch ? this.#stretch.items.filter(item => !this.#ended.has(item)) : []
  }

  #repeatOne(item: string): string {
    const stretch = this.#stretch
    return 'items' in stretch ? stretch.suite.repeat([item], stretch.seed) : stretch.suite.repeat(Number(item), 1)
  }

  #repeatAll(seeds: number): string {
    const stretch = this.#stretch
    return 'items' in stretch
      ? stretch.suite.repeat(stretch.items, stretch.seed)
      : stretch.suite.repeat(stretch.firstSeed, seeds)
  }
}
