/** `millrace backup list`: says which moments can be restored, from the names of the objects alone. */
import { iso } from './choose-cut.ts'
import { HEARTBEAT_MS } from './series.ts'
import { gapOf, hasCut, type ListedSeries, listSeries, restorableCuts } from './series-list.ts'
import type { ObjectStore } from './stores/object-store.ts'

/** Times are in ISO 8601. */
export interface SeriesReport {
  readonly name: string
  readonly clusterId: string
  readonly hasAllTopics: boolean
  readonly bytes: number
  /** The number of restorable cuts, and the times of the first and the last. */
  readonly cuts: number
  readonly from?: string
  readonly to?: string
  /** The gap in its objects, and the number of cuts behind it. */
  readonly damage?: { readonly what: string; readonly cutsLost: number }
}

/** A time between two restorable cuts of all topics, in which a running archiver would have stored others. */
export interface ArchiveGap {
  readonly clusterId: string
  readonly from: string
  readonly to: string
}

export interface ArchiveReport {
  readonly series: readonly SeriesReport[]
  readonly gaps: readonly ArchiveGap[]
  /** Objects that belong to no series. */
  readonly foreign: readonly string[]
}

/** The longest time between two cuts of an idle cluster. A heartbeat waits for the next cut. */
export const IDLE_MS_MAX: number = HEARTBEAT_MS + 90_000

export async function listArchive(store: ObjectStore, signal: AbortSignal): Promise<ArchiveReport> {
  const { series, foreign } = await listSeries(store, undefined, signal)
  const whole = Map.groupBy(
    series.filter(({ selection }) => selection === ''),
    ({ clusterId }) => clusterId,
  )
  return { series: series.map(reportOf), gaps: [...whole].flatMap(([id, own]) => gapsOf(id, own)), foreign }
}

function reportOf(series: ListedSeries): SeriesReport {
  const { name, clusterId, selection, objects } = series
  const cuts = restorableCuts(series)
  const what = gapOf(series)
  return {
    name,
    clusterId,
    hasAllTopics: selection === '',
    bytes: objects.reduce((sum, { bytes }) => sum + bytes, 0),
    cuts: cuts.length,
    ...(cuts[0] && { from: iso(cuts[0].cutMs), to: iso(cuts.at(-1)!.cutMs) }),
    ...(what !== undefined && { damage: { what, cutsLost: objects.filter(hasCut).length - cuts.length } }),
  }
}

function gapsOf(clusterId: string, series: readonly ListedSeries[]): readonly ArchiveGap[] {
  const times = series.flatMap(each => restorableCuts(each).map(({ cutMs }) => cutMs)).sort((a, b) => a - b)
  return times.flatMap((toMs, at) => {
    const fromMs = times[at - 1] ?? toMs
    return toMs - fromMs > IDLE_MS_MAX ? { clusterId, from: iso(fromMs), to: iso(toMs) } : []
  })
}
