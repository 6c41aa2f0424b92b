/** The list of a replica's kept files. Its encoding is the same on disk, between nodes and in backups. */

import { createHash } from 'node:crypto'
import { crc32 } from '@millrace/record'
import type { HashSeed } from '../../keys/key-hash.ts'

export interface KeptFile {
  /** The file covers the offsets [first, end). */
  readonly first: number
  readonly end: number
  readonly records: number
  /** The tombstones that a later fold may remove. */
  readonly tombstones: number
  /** Retention removes records in these steps. The last one ends at `end`. */
  readonly ages: readonly (readonly [end: number, newestTimestamp: number])[]
  readonly seed: HashSeed
  readonly tablePosition: number
  readonly directoryPosition: number
  readonly directoryCrc: number
  readonly bytes: number
  readonly sha256: string
}

export interface Manifest {
  /** The files cover the offsets [start, end). The first one may begin earlier. */
  readonly start: number
  readonly end: number
  readonly tombstonesBelow: number
  readonly files: readonly KeptFile[]
}

export const NO_FILES: Manifest = { start: 0, end: 0, tombstonesBelow: 0, files: [] }

/** A kept file or a manifest does not hold what was written. */
export class KeptDamage extends Error {}

const MAGIC = 'MLC1'
const HEAD_BYTES = 14
const FILE_NAME = /^\d+-\d+-[0-9a-f]{16}\.kept$/

/** Equal names mean equal content, on every replica. */
export function fileName({ first, end, sha256 }: KeptFile): string {
  return `${first}-${end}-${sha256.slice(0, 16)}.kept`
}

export function keptBytes({ files }: Manifest): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0)
}

/** Whether the files are compacted at least as far as `wanted` says. */
export function satisfies(manifest: Manifest, wanted: Pick<Manifest, 'end' | 'tombstonesBelow'>): boolean {
  return manifest.end >= wanted.end && manifest.tombstonesBelow >= wanted.tombstonesBelow
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  const body = Buffer.from(`${JSON.stringify(manifest)}\n`)
  return Buffer.concat([Buffer.from(headOf(body)), body])
}

/** @throws KeptDamage */
export function decodeManifest(bytes: Uint8Array): Manifest {
  const all = Buffer.from(bytes)
  if (all.toString('latin1', 0, HEAD_BYTES) !== headOf(all.subarray(HEAD_BYTES)))
    throw new KeptDamage('the manifest does not match its checksum')
  const manifest = JSON.parse(all.toString('utf8', HEAD_BYTES)) as Manifest
  if (manifest.files.every(file => FILE_NAME.test(fileName(file)))) return manifest
  throw new KeptDamage('the manifest has an invalid file name')
}

/** Passes the content of a file on. @throws KeptDamage after the last chunk, if the content is wrong */
export async function* verified(file: KeptFile, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  for await (const chunk of chunks) {
    hash.update(chunk)
    yield chunk
  }
  if (hash.digest('hex') !== file.sha256) throw new KeptDamage(`${fileName(file)} does not match its checksum`)
}

/** Reads a whole file. @throws KeptDamage */
export async function verify(file: KeptFile, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of verified(file, chunks));
}

function headOf(body: Uint8Array): string {
  return `${MAGIC} ${crc32(body).toString(16).padStart(8, '0')}\n`
}
