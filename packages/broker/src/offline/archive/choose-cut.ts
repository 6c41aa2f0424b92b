/** Chooses the cut to fetch from a listing. It never falls back to an older cut or another cluster in silence. */
import { BackupError } from '../backup/backup-error.ts'
import { gapOf, hasCut, type ListedSeries, restorableCuts, type SeriesObject, selectionOf } from './series-list.ts'

export interface CutChoice {
  /** The newest cut up to this time is chosen. Default: the newest of all. */
  readonly atMs?: number | undefined
  /** Needed if several clusters have a cut up to that time. */
  readonly clusterId?: string | undefined
  /** The topics with which the archiver was started. Undefined for all. */
  readonly topics?: readonly string[] | undefined
}

export interface ChosenCut {
  readonly series: ListedSeries
  /** All objects up to the one with the cut. */
  readonly objects: readonly SeriesObject[]
}

/** @throws BackupError NO_CUT; DAMAGED if an object before the cut is missing */
export function chooseCut(address: string, all: readonly ListedSeries[], choice: CutChoice): ChosenCut {
  const { atMs = Number.POSITIVE_INFINITY, clusterId, topics } = choice
  const selection = selectionOf(topics)
  const cuts = all
    .filter(series => series.selection === selection && series.clusterId === (clusterId ?? series.clusterId))
    .flatMap(series =>
      series.objects
        .filter(hasCut)
        .map(({ number, cutMs }) => ({ series, number, cutMs, isWhole: number < series.gapless })),
    )
    .sort((a, b) => a.cutMs - b.cutMs || Number(a.isWhole) - Number(b.isWhole))
  if (cuts[0] === undefined) throw new BackupError('NO_CUT', `${address} ${withoutCuts(all, choice)}`)
  const inTime = cuts.filter(({ cutMs }) => cutMs <= atMs)
  const newest = inTime.at(-1)
  if (newest === undefined)
    throw new BackupError('NO_CUT', `${address} has no cut up to ${iso(atMs)}; the first is at ${iso(cuts[0].cutMs)}`)
  const clusters = new Map(inTime.map(({ series, cutMs }) => [series.clusterId, cutMs]))
  if (clusters.size > 1) {
    const named = Array.from(clusters, ([id, lastMs]) => `${id} (up to ${iso(lastMs)})`).join(', ')
    throw new BackupError('NO_CUT', `${address} has cuts of several clusters; choose one with --cluster-id: ${named}`)
  }
  const { series, number, cutMs, isWhole } = newest
  if (isWhole) return { series, objects: series.objects.slice(0, number + 1) }
  const before = inTime.findLast(cut => cut.isWhole)
  const advice = before ? `; the newest cut that can be restored is --at ${iso(before.cutMs)}` : ''
  throw new BackupError(
    'DAMAGED',
    `${address}: the cut at ${iso(cutMs)} cannot be restored, since ${gapOf(series)}${advice}`,
  )
}

function withoutCuts(all: readonly ListedSeries[], { clusterId, topics }: CutChoice): string {
  if (all.length === 0) return 'has no archive; check the address, which ends before the cluster id'
  const ofCluster = all.filter(series => series.clusterId === (clusterId ?? series.clusterId))
  if (ofCluster.length === 0) return `has no series of cluster ${clusterId}; see backup list`
  if (ofCluster.some(series => restorableCuts(series).length > 0))
    return `has no cut of ${topics ? 'exactly these topics' : 'all topics'}; give the same --topic options as to backup follow`
  return 'has no cut yet: the first full copy is not complete'
}

export function iso(timeMs: number): string {
  return new Date(timeMs).toISOString()
}
