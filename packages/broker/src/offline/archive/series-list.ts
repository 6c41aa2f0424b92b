/**
 * The names of an archive's objects, and what a listing of them says. There is no index: the names are enough.
 *
 *     CLUSTER/START-RANDOM[-SELECTION]/NUMBER[-CUT]
 *
 * Invariant: a cut is restorable if all lower numbers of its series exist. A series needs no other.
 */
import { createHash, randomBytes } from 'node:crypto'
import type { ObjectStore, StoredObject } from './stores/object-store.ts'

export interface SeriesObject extends StoredObject {
  readonly number: number
  /** The time of the cut that ends the object. */
  readonly cutMs: number | undefined
}

export interface ListedSeries {
  /** The folder of its objects. */
  readonly name: string
  readonly clusterId: string
  /** A hash of the selected topics. Empty for all topics. */
  readonly selection: string
  /** Ordered by number. */
  readonly objects: readonly SeriesObject[]
  /** The number of objects before the first gap. */
  readonly gapless: number
}

export interface Listing {
  /** Ordered by cluster and start. */
  readonly series: readonly ListedSeries[]
  /** Objects that belong to no series. Nothing reads or deletes them. */
  readonly foreign: readonly string[]
}

const TIME = String.raw`\d{8}T\d{6}\.\d{3}Z`
const NAME = new RegExp(
  String.raw`^(((?:[\w~-]|%[2-7][\da-f])+)/${TIME}-[\da-f]{8}(?:-([\da-f]{12}))?)/(\d{8,15})(?:-(${TIME}))?$`,
)

export function newSeriesName(clusterId: string, topics: readonly string[] | undefined): string {
  const parts = [timeText(Date.now()), randomBytes(4).toString('hex'), selectionOf(topics)]
  return `${folderOf(clusterId)}/${parts.filter(part => part !== '').join('-')}`
}

export function selectionOf(topics: readonly string[] | undefined): string {
  if (topics === undefined) return ''
  return createHash('sha256')
    .update([...new Set(topics)].sort().join('\n'))
    .digest('hex')
    .slice(0, 12)
}

export function objectName(series: string, number: number, cutMs?: number): string {
  return `${series}/${String(number).padStart(8, '0')}${cutMs === undefined ? '' : `-${timeText(cutMs)}`}`
}

/** @param clusterId undefined for all clusters */
export async function listSeries(
  store: ObjectStore,
  clusterId: string | undefined,
  signal: AbortSignal,
): Promise<Listing> {
  const found = new Map<string, Omit<ListedSeries, 'gapless'> & { readonly objects: SeriesObject[] }>()
  const foreign: string[] = []
  for await (const object of store.list(clusterId === undefined ? '' : `${folderOf(clusterId)}/`, signal)) {
    const [, name, cluster = '', selection = '', number, cut] = NAME.exec(object.name) ?? []
    const cutMs = cut === undefined ? undefined : timeOf(cut)
    if (name === undefined || Number.isNaN(cutMs)) {
      foreign.push(object.name)
      continue
    }
    if (!found.has(name)) found.set(name, { name, clusterId: decodeURIComponent(cluster), selection, objects: [] })
    found.get(name)!.objects.push({ ...object, number: Number(number), cutMs })
  }
  const series = [...found.keys()].sort().map(name => {
    const { objects, ...names } = found.get(name)!
    objects.sort((a, b) => a.number - b.number)
    // A number that occurs twice is a gap too, since a listing cannot tell which object is the right one.
    const gap = objects.findIndex(
      ({ number, bytes }, at) => number !== at || bytes === 0 || objects[at + 1]?.number === at,
    )
    return { ...names, objects, gapless: gap < 0 ? objects.length : gap }
  })
  return { series, foreign: foreign.sort() }
}

/** The objects that end with a restorable cut. */
export function restorableCuts({
  objects,
  gapless,
}: ListedSeries): readonly (SeriesObject & { readonly cutMs: number })[] {
  return objects.slice(0, gapless).filter(hasCut)
}

export function hasCut(object: SeriesObject): object is SeriesObject & { readonly cutMs: number } {
  return object.cutMs !== undefined
}

/** Describes the first gap of a series, if it has one. */
export function gapOf({ name, objects, gapless }: ListedSeries): string | undefined {
  if (gapless === objects.length) return undefined
  const first = objects[gapless]!
  if (first.number !== gapless) return `${objectName(name, gapless)} is missing`
  return first.bytes === 0 ? `${first.name} is empty` : `${objectName(name, gapless)} exists twice`
}

/** A cluster id is any printable ASCII, such as `..`. */
function folderOf(clusterId: string): string {
  return clusterId.replaceAll(/[^\w~-]/g, character => `%${character.charCodeAt(0).toString(16)}`)
}

/** ISO 8601 in its basic format, since file systems may forbid colons. */
function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replaceAll(/[-:]/g, '')
}

function timeOf(text: string): number {
  return Date.parse(text.replace(/^(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:'))
}
