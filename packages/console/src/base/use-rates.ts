/** A hook that derives per-second rates from counters, over the last ten seconds. */
import { useRef } from 'preact/hooks'

const WINDOW_MS = 10_000

type Totals = Readonly<Record<string, number>>

/**
 * @param totals current counter values; undefined skips an incomplete sample
 * @param atMs time of the sample
 * @returns the per-second rate of each counter that has at least two samples
 */
export function useRates(totals: Totals | undefined, atMs: number): Partial<Totals> {
  const seen = useRef<{ readonly atMs: number; readonly totals: Totals }[]>([])
  const last = seen.current.at(-1)
  if (totals !== undefined && atMs > 0 && last?.atMs !== atMs) {
    seen.current = [...seen.current.filter(sample => sample.atMs >= atMs - WINDOW_MS - 500), { atMs, totals }]
  }
  const newest = seen.current.at(-1)
  // Use no prototype, because a topic may be called `constructor`.
  const rates: Record<string, number> = Object.create(null)
  for (const [name, total] of Object.entries(newest?.totals ?? {})) {
    const before = seen.current.find(sample => Object.hasOwn(sample.totals, name))
    if (before === undefined || before === newest) continue
    rates[name] = Math.max(0, ((total - before.totals[name]!) * 1_000) / (newest!.atMs - before.atMs))
  }
  return rates
}

/**
 * Measures a rate for each row of a list. Rows with missing partitions are skipped, since their counters are too low.
 * @param totalOf returns a row's key and its record counter
 */
export function useRowRates<Row extends { readonly partitionsMissing: number }>(
  rows: readonly Row[],
  atMs: number,
  totalOf: (row: Row) => readonly [key: string, total: string],
): Partial<Totals> {
  const whole = rows.filter(({ partitionsMissing }) => partitionsMissing === 0).map(totalOf)
  return useRates(Object.fromEntries(whole.map(([key, total]) => [key, Number(total)])), atMs)
}
