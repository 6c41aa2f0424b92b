/**
 * `millrace backup fetch`: replays a series up to one cut into an ordinary backup.
 *
 * Invariants: the folder gets its name only when it is verified. Its content depends only on the cut and on this program's
 * version, so each node of a new cluster may fetch for itself.
 */
import { MillraceError } from '@millrace/record'
import { BackupError } from '../backup/backup-error.ts'
import { BackupFolder } from '../backup/create/backup-folder.ts'
import type { BackupManifest } from '../backup/manifest.ts'
import type { Archive } from './archive.ts'
import { type CutChoice, chooseCut, iso } from './choose-cut.ts'
import { type ArchivedCut, decodeEntries, type Entry } from './entries.ts'
import { openObject } from './object-seal.ts'
import { hasCut, listSeries, type SeriesObject } from './series-list.ts'

export interface FetchOptions extends CutChoice {
  /** The folder to create; it must not exist. */
  readonly out: string
  /** Counts bytes while fetching, and Raft groups while verifying. */
  readonly onProgress?: ((step: 'fetching' | 'verifying', done: number, total: number) => void) | undefined
  /** Cancels the work, and removes what was written. */
  readonly signal: AbortSignal
}

/** Most objects are small, so many are requested ahead. */
const AHEAD_OBJECTS_MAX = 32
const AHEAD_BYTES_MAX = 48 * 1_048_576
/** The frames of many cuts are written together. */
const HELD_BYTES_MAX = 16 * 1_048_576

/** @throws BackupError NO_CUT, OUT_EXISTS, DAMAGED, WRONG_KEY, TOO_OLD, DISK_FULL, and the store's errors */
export async function fetchBackup(archive: Archive, options: FetchOptions): Promise<BackupManifest> {
  const { out, onProgress, signal } = options
  const { series } = await listSeries(archive.store, undefined, signal)
  const chosen = chooseCut(archive.store.address, series, options)
  const folder = await BackupFolder.make(out)
  try {
    const { clusterId, version, timeMs, leftOut, ends } = await replay(archive, chosen.objects, folder, options)
    const short = ends.find(([group, index]) => folder.copyOf(group)?.end.index !== index)
    if (short !== undefined) throw new MillraceError('INTERNAL', `Raft group ${short[0]} does not end at the cut`)
    const groups = await folder.keepOnly(
      ends.map(([group]) => group),
      verified => {
        signal.throwIfAborted()
        onProgress?.('verifying', verified, ends.length)
      },
    )
    const cutAt = iso(timeMs)
    const manifest = {
      format: 1,
      version,
      startedAt: cutAt,
      clusterId,
      leftOut,
      finishedAt: cutAt,
      cutAt,
      groups,
    } as const
    await folder.finish(manifest, signal)
    return manifest
  } catch (error) {
    await folder.remove()
    if (!(error instanceof MillraceError)) throw error
    const message = `${archive.store.address}: series ${chosen.series.name} is inconsistent: ${error.message}`
    throw new BackupError('DAMAGED', message, error)
  }
}

async function replay(
  archive: Archive,
  objects: readonly SeriesObject[],
  folder: BackupFolder,
  { onProgress, signal }: FetchOptions,
): Promise<ArchivedCut> {
  const total = objects.reduce((sum, { bytes }) => sum + bytes, 0)
  const writer = new EntryWriter(folder)
  let done = 0
  let flushed = 0
  let last: Entry | undefined
  for await (const { object, stored } of downloads(archive, objects, signal)) {
    for (last of entriesOf(archive, objects, object, stored)) await writer.add(last)
    done += object.bytes
    if (done - flushed >= HELD_BYTES_MAX) {
      await writer.flush()
      flushed = done
    }
    onProgress?.('fetching', done, total)
  }
  await writer.flush()
  if (last?.kind !== 'cut') throw new MillraceError('INTERNAL', 'its last object does not end with a cut')
  return last.cut
}

function entriesOf(
  { store, key }: Archive,
  objects: readonly SeriesObject[],
  { name, number }: SeriesObject,
  stored: Uint8Array | undefined,
): readonly Entry[] {
  try {
    if (stored === undefined) throw new BackupError('DAMAGED', 'was deleted during the fetch')
    return [...decodeEntries(openObject(name, stored, key))]
  } catch (error) {
    if (!(error instanceof BackupError)) throw error
    const before = objects.slice(0, number).findLast(hasCut)
    const advice = before ? `; the newest cut before it is --at ${iso(before.cutMs)}` : ''
    throw new BackupError(error.code, `${store.address}: ${name} ${error.message}${advice}`, error)
  }
}

/** Yields the objects in order. */
async function* downloads(
  { store }: Archive,
  objects: readonly SeriesObject[],
  given: AbortSignal,
): AsyncGenerator<{ readonly object: SeriesObject; readonly stored: Uint8Array | undefined }> {
  const over = new AbortController()
  const signal = AbortSignal.any([given, over.signal])
  // Settled results, so that a later failure is not an unhandled rejection.
  const ahead: Promise<[PromiseSettledResult<Uint8Array | undefined>]>[] = []
  let aheadBytes = 0
  let requested = 0
  try {
    for (const object of objects) {
      while (requested < objects.length && ahead.length < AHEAD_OBJECTS_MAX && aheadBytes < AHEAD_BYTES_MAX) {
        const { name, bytes } = objects[requested++]!
        ahead.push(Promise.allSettled([store.get(name, signal)]))
        aheadBytes += bytes
      }
      const [result] = await ahead.shift()!
      signal.throwIfAborted()
      if (result.status === 'rejected') throw result.reason
      yield { object, stored: result.value }
      aheadBytes -= object.bytes
    }
  } finally {
    over.abort()
  }
}

/** Applies entries to the copies in a folder, and holds frames back until `flush`. */
class EntryWriter {
  readonly #folder: BackupFolder
  readonly #frames = new Map<number, Uint8Array[]>()

  constructor(folder: BackupFolder) {
    this.#folder = folder
  }

  async add(entry: Entry): Promise<void> {
    if (entry.kind === 'cut') return
    if (entry.kind === 'head') {
      this.#frames.set(entry.head.group, [])
      await this.#folder.begin(entry.head)
      return
    }
    const { kind, group, bytes } = entry
    const held = this.#frames.get(group)
    if (held === undefined) throw new MillraceError('INTERNAL', `the copy of Raft group ${group} has no beginning`)
    if (kind === 'frames') held.push(bytes)
    else await this.#folder.copyOf(group)!.add(kind, [bytes])
  }

  async flush(): Promise<void> {
    for (const [group, held] of this.#frames)
      if (held.length > 0) await this.#folder.copyOf(group)!.add('frames', held.splice(0))
  }
}
