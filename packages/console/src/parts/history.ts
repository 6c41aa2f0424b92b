/** Hooks that load metric history from the nodes, and extend it with the page's own samples. */
import { useRef } from 'preact/hooks'
import { call } from '../base/call.ts'
import { nowMs } from '../base/time.ts'
import { usePoll } from '../base/use-poll.ts'
import type { Point } from './chart.tsx'

const RELOAD_MS = 30_000

/** @returns the points of each series by name, or undefined before the first response */
export function useHistory(
  series: readonly string[],
  hours: number,
): ReadonlyMap<string, readonly Point[]> | undefined {
  const subject = `${hours} ${series.join()}`
  const { data } = usePoll(
    async signal => {
      if (series.length === 0) return new Map<string, Point[]>()
      const from = String(Math.floor(nowMs() - hours * 3_600_000))
      const answer = await call('ConsoleService', 'readHistory', { series, from }, signal)
      const firstMs = Number(answer.firstTime)
      return new Map(
        answer.series.map(({ name, values }) => [
          name,
          values.map((value, i) => ({ timeMs: firstMs + i * answer.stepMs, value: Number(value) })),
        ]),
      )
    },
    subject,
    RELOAD_MS,
  )
  return data
}

/**
 * Appends the browser's own samples to the metric history from the nodes, so that a chart has current data immediately.
 */
export function useTail(
  points: readonly Point[] | undefined,
  value: number | undefined,
  atMs: number,
): readonly Point[] {
  const seen = useRef<Point[]>([])
  if (value !== undefined && seen.current.at(-1)?.timeMs !== atMs) seen.current.push({ timeMs: atMs, value })
  const known = points?.findLast(point => !Number.isNaN(point.value))?.timeMs ?? 0
  seen.current = seen.current.filter(({ timeMs }) => timeMs > known).slice(-2_000)
  return [...(points ?? []).filter(({ timeMs }) => timeMs <= known), ...seen.current]
}
