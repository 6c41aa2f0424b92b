/**
 * Deletes old series. All times are the store's, so the clock of the caller does not matter.
 *
 * Invariant: a series with a cut is deleted only if another one has stored a restorable cut later. So the newest cut always
 * remains, also if several archivers prune at once.
 */
import { BackupError } from '../backup/backup-error.ts'
import { hasCut, type ListedSeries, listSeries, restorableCuts } from './series-list.ts'
import type { ObjectStore } from './stores/object-store.ts'

/** A series without a cut stays this long after its last object. A running one stores an object every few minutes. */
const UNFINISHED_MS = 86_400_000
const DELETES_AT_ONCE = 16

export interface PruneOptions {
  /** Undefined deletes all series of `clusterId`. */
  readonly keepMs?: number | undefined
  /** Undefined for all clusters. */
  readonly clusterId?: string | undefined
  /** Is called with the number of objects that were deleted of a series. */
  readonly onProgress?: ((series: ListedSeries, deleted: number) => void) | undefined
  readonly signal: AbortSignal
}

/** @returns the deleted series @throws BackupError NO_CUT if the cluster is unknown, or the newest cut would be lost */
export async function pruneArchive(store: ObjectStore, options: PruneOptions): Promise<readonly ListedSeries[]> {
  const { keepMs, clusterId, onProgress, signal } = options
  const { series } = await listSeries(store, undefined, signal)
  const chosen = series.filter(each => each.clusterId === (clusterId ?? each.clusterId))
  if (chosen.length === 0)
    throw new BackupError('NO_CUT', `${store.address} has no series${clusterId ? ` of cluster ${clusterId}` : ''}`)
  const others = series.filter(each => !chosen.includes(each) && each.selection === '')
  if (keepMs === undefined && !chosen.every(each => others.some(other => supersedes(other, each)))) {
    const message = `no other cluster has a later cut of all topics than ${clusterId}, so nothing was deleted`
    throw new BackupError('NO_CUT', message)
  }
  const expired = keepMs === undefined ? chosen : expiredSeries(chosen, keepMs)
  for (const each of expired) await deleteSeries(store, each, signal, deleted => onProgress?.(each, deleted))
  return expired
}

export function expiredSeries(series: readonly ListedSeries[], keepMs: number): readonly ListedSeries[] {
  const nowMs = series.reduce((newest, each) => Math.max(newest, lastWriteMs(each)), 0)
  return series.filter(each => {
    const idleMs = nowMs - lastWriteMs(each)
    if (!each.objects.some(hasCut)) return idleMs > UNFINISHED_MS
    const alike = series.filter(
      ({ clusterId, selection }) => clusterId === each.clusterId && selection === each.selection,
    )
    return idleMs > keepMs && alike.some(other => supersedes(other, each))
  })
}

/** Both times count, since an object that somebody has copied back has a new time in the store. */
function supersedes(newer: ListedSeries, older: ListedSeries): boolean {
  const sinceMs = lastWriteMs(older)
  const lastCutMs = older.objects.findLast(hasCut)?.cutMs ?? 0
  return restorableCuts(newer).some(({ modifiedMs, cutMs }) => modifiedMs > sinceMs && cutMs > lastCutMs)
}

function lastWriteMs({ objects }: ListedSeries): number {
  return objects.reduce((newest, { modifiedMs }) => Math.max(newest, modifiedMs), 0)
}

/** Begins with the last object, so that the cuts which remain after an interruption can still be restored. */
export async function deleteSeries(
  store: ObjectStore,
  { objects }: ListedSeries,
  signal: AbortSignal,
  onProgress?: (deleted: number) => void,
): Promise<void> {
  for (let end = objects.length; end > 0; end -= DELETES_AT_ONCE) {
    const start = Math.max(0, end - DELETES_AT_ONCE)
    await Promise.all(objects.slice(start, end).map(({ name }) => store.delete(name, signal)))
    onProgress?.(objects.length - start)
  }
}
