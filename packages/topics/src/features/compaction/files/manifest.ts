/** The list of a replica's kept files. Its encoding is the same on disk, between nodes and in backups. */

import { createHash } from 'node:crypto'
import { crc32 } from '@millrace/record'
import type { HashSeed } from '../../keys/key-hash.ts'

export interface KeptFile {
  /** The kept file covers the offsets [first, end). */
  readonly first: number
  readonly end: number
  readonly records: number
  /** Number of tombstones in the kept file that a later fold may remove. */
  readonly tombstones: number
  /** The offset of the file's first erasing tombstone. */
  readonly firstErasure?: number
  /**
   * Consecutive offset ranges that cover the kept file, each with its newest timestamp. Retention expires whole ranges.
   */
  readonly ages: readonly (readonly [end: number, newestTimestamp: number])[]
  readonly seed: HashSeed
  readonly tablePosition: number
  readonly directoryPosition: number
  readonly directoryCrc: number
  readonly bytes: number
  readonly sha256: string
}

/**
 * Initial values of the offsets that track a partition's compaction progress. They never decrease. The protobuf message
 * `Fold` documents them.
 */
export const NOT_FOLDED = { end: 0, latestBelow: 0, tombstonesBelow: 0, erasuresBelow: 0, purgedBelow: 0 }
export type FoldBounds = Readonly<typeof NOT_FOLDED>
const BOUNDS = Object.keys(NOT_FOLDED) as readonly (keyof FoldBounds)[]

export interface Manifest extends FoldBounds {
  /** The kept files cover the offsets [start, end). The first one may begin earlier. */
  readonly start: number
  /**
   * The log must reach this offset: an unfinished fold has dropped records from the kept files because log records
   * below it supersede them.
   */
  readonly successorsBelow?: number
  readonly files: readonly KeptFile[]
}

export const NO_FILES: Manifest = { ...NOT_FOLDED, start: 0, files: [] }

/** A kept file or a manifest does not hold what was written. */
export class KeptDamage extends Error {}

const MAGIC = 'MLC1'
const HEAD_BYTES = 14
const FILE_NAME = /^\d+-\d+-[0-9a-f]{16}\.kept$/

/** A kept file's name. Equal names mean equal content, on every replica. */
export function fileName({ first, end, sha256 }: KeptFile): string {
  return `${first}-${end}-${sha256.slice(0, 16)}.kept`
}

export function keptBytes({ files }: Pick<Manifest, 'files'>): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** The kept files are valid only together with a log that reaches this offset. */
export function neededLogEnd({ end, successorsBelow = 0 }: Manifest): number {
  return Math.max(end, successorsBelow)
}

export function satisfies(bounds: FoldBounds, wanted: FoldBounds): boolean {
  return BOUNDS.every(bound => bounds[bound] >= wanted[bound])
}

export function furthest(a: FoldBounds, b: FoldBounds): FoldBounds {
  return Object.fromEntries(BOUNDS.map(bound => [bound, Math.max(a[bound], b[bound])])) as FoldBounds
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  const body = Buffer.from(`${JSON.stringify(manifest)}\n`)
  return Buffer.concat([Buffer.from(headOf(body)), body])
}

/** @throws KeptDamage if the checksum, a field or a file name is invalid */
export function decodeManifest(bytes: Uint8Array): Manifest {
  const all = Buffer.from(bytes)
  if (all.toString('latin1', 0, HEAD_BYTES) !== headOf(all.subarray(HEAD_BYTES)))
    throw new KeptDamage('the manifest does not match its checksum')
  // Manifests written at feature level 19 lack the fields added for key erasure, so fill in defaults.
  const stored = parseJson(all.toString('utf8', HEAD_BYTES)) as Pick<Manifest, 'end'> | null
  const manifest: Manifest = { ...NO_FILES, latestBelow: stored?.end ?? 0, ...stored }
  if (stored?.end === undefined || !hasValidFields(manifest)) throw new KeptDamage('the manifest has an invalid field')
  if (manifest.files.every(file => FILE_NAME.test(fileName(file)))) return manifest
  throw new KeptDamage('the manifest has an invalid file name')
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new KeptDamage('the manifest is not JSON', { cause })
  }
}

function hasValidFields(manifest: Manifest): boolean {
  const { start, successorsBelow = 0, files } = manifest
  const offsets = [start, successorsBelow, ...BOUNDS.map(bound => manifest[bound])]
  return offsets.every(isCount) && Array.isArray(files) && files.every(file => file !== null && isValidFile(file))
}

function isValidFile(file: KeptFile): boolean {
  const { first, end, records, tombstones, firstErasure = 0, tablePosition, directoryPosition, bytes, ages } = file
  const isPair = (pair: unknown): boolean => Array.isArray(pair) && pair.length === 2 && pair.every(Number.isFinite)
  return (
    [first, end, records, tombstones, firstErasure, tablePosition, directoryPosition, bytes].every(isCount) &&
    first <= end &&
    tablePosition <= directoryPosition &&
    directoryPosition <= bytes &&
    typeof file.sha256 === 'string' &&
    isPair(file.seed) &&
    Array.isArray(ages) &&
    ages.every(isPair)
  )
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0
}

/**
 * Yields a kept file's chunks while hashing them.
 * @throws KeptDamage after the last chunk, if the checksum is wrong
 */
export async function* verified(file: KeptFile, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  for await (const chunk of chunks) {
    hash.update(chunk)
    yield chunk
  }
  if (hash.digest('hex') !== file.sha256) throw new KeptDamage(`${fileName(file)} does not match its checksum`)
}

/**
 * Reads a whole kept file to verify its checksum.
 * @throws KeptDamage
 */
export async function verify(file: KeptFile, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of verified(file, chunks));
}

function headOf(body: Uint8Array): string {
  return `${MAGIC} ${crc32(body).toString(16).padStart(8, '0')}\n`
}
