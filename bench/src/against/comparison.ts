/** Compares the turns of two packages in one workload. Turns with the same index ran back to back. */
import { median, percentile, threeDigits } from '../statistics.ts'

export interface Turn {
  readonly recordsPerSecond: number
  /** Processor time of the three nodes for each record. */
  readonly serversUs: number
  /** Processor time of the SDK for each record. */
  readonly clientUs: number
  /** The highest resident memory of a node. */
  readonly peakMib: number
}

/** The median and the quartiles of the ratios within pairs of turns. */
interface Ratio {
  readonly low: number
  readonly median: number
  readonly high: number
}

/** A workload has become slower if three quarters of its turns lose more than this share of their throughput. */
const LOSS_MAX = 0.05

function ratioOf(before: readonly Turn[], after: readonly Turn[], figure: keyof Turn): Ratio {
  const ratios = after.map((turn, at) => turn[figure] / before[at]![figure])
  return { low: percentile(ratios, 0.25), median: median(ratios), high: percentile(ratios, 0.75) }
}

export function isSlower(before: readonly Turn[], after: readonly Turn[]): boolean {
  return ratioOf(before, after, 'recordsPerSecond').high < 1 - LOSS_MAX
}

export const TABLE_HEAD: string = [
  '| Workload | Records/s | µs of the servers | µs of the SDK | Peak MiB |',
  '|---|---|---|---|---|',
].join('\n')

/** A row of Markdown. Each cell has both medians, and the ratio with its quartiles. */
export function tableRow(title: string, before: readonly Turn[], after: readonly Turn[]): string {
  const cell = (figure: keyof Turn): string => {
    const medians = [before, after].map(turns => threeDigits(median(turns.map(turn => turn[figure]))))
    const ratio = ratioOf(before, after, figure)
    return `${medians.join(' → ')}, ${ratio.median.toFixed(2)} × (${ratio.low.toFixed(2)}–${ratio.high.toFixed(2)})`
  }
  const peaks = [before, after].map(turns => threeDigits(Math.max(...turns.map(({ peakMib }) => peakMib))))
  return `| ${[title, cell('recordsPerSecond'), cell('serversUs'), cell('clientUs'), peaks.join(' → ')].join(' | ')} |`
}
