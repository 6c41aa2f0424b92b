/** `millrace backup verify`: reads a complete backup and reports all damage. Changes nothing. */

import { createReadStream } from 'node:fs'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { checkOptions } from '@millrace/record'
import {
  type CatalogueContents,
  type CrossReferences,
  catalogueOf,
  compareResults,
  type LostFork,
  type MovedRecord,
  type PartitionCopy,
  type ResultMismatch,
  readState,
} from '@millrace/topics/offline'
import { BackupError } from './backup-error.ts'
import { type BackupDamage, type GroupScan, scanGroup } from './group-scan.ts'
import {
  type BackupGroup,
  type BackupManifest,
  baseOf,
  bytesOf,
  GROUPS_FOLDER,
  groupFiles,
  MANIFEST_FILE,
  partsOf,
  readManifest,
  SUMS_FILE,
  sha256Of,
  sumsText,
} from './manifest.ts'

/** The result of `verifyBackup`. */
export interface BackupReport {
  /** The backup's manifest, or undefined if it is damaged. */
  readonly manifest: BackupManifest | undefined
  /** Checksum of the manifest file. Undamaged backups with the same checksum are identical. */
  readonly manifestSha256: string
  /** The damage found. Empty if the backup is complete and undamaged. */
  readonly damage: readonly BackupDamage[]
  /** Files that do not belong to the backup. They do no harm. */
  readonly others: readonly string[]
  /**
   * Inconsistencies of results and flows, caused by partitions being copied at different times. Empty if the backup is
   * damaged.
   */
  readonly mismatches: readonly ResultMismatch[]
  /** Stream forks that were created after their source's partition was copied. */
  readonly lostForks: readonly LostFork[]
}

/** Options of `verifyBackup`. */
export interface VerifyBackupOptions {
  /** Called with the bytes read so far, and their total according to the manifest. */
  readonly onProgress?: ((bytesRead: number, bytesTotal: number) => void) | undefined
}

/**
 * Reads a whole backup and reports any damage. Needs no cluster.
 * @throws BackupError NOT_A_BACKUP if there is no folder, or no finished backup in it
 */
export async function verifyBackup(dir: string, options: VerifyBackupOptions = {}): Promise<BackupReport> {
  checkOptions('verifyBackup()', options, ['onProgress'])
  return (await readBackup(dir, options)).report
}

/** The result of reading and verifying a whole backup. */
export interface ReadBackup extends CrossReferences {
  readonly report: BackupReport
}

/** Clock skew between leaders that is tolerated when searching for flows that ended during the backup. */
const CLOCKS_MS = 60_000

/** Loads the catalogue from a backup, which must be undamaged. */
export async function catalogueIn(dir: string): Promise<CatalogueContents> {
  const content = createReadStream(join(dir, groupFiles(0).state)) as AsyncIterable<Buffer>
  return catalogueOf((await readState(content)).stored)
}

/** @throws BackupError NOT_A_BACKUP */
export async function readBackup(dir: string, options: VerifyBackupOptions): Promise<ReadBackup> {
  const bytes = await manifestOf(dir)
  const manifestSha256 = sha256Of(bytes)
  const damage: BackupDamage[] = []
  const sums = await readFile(join(dir, SUMS_FILE), 'utf8').catch(() => '')
  if (!sums.startsWith(`${manifestSha256}  ${MANIFEST_FILE}\n`))
    damage.push({ file: MANIFEST_FILE, what: `does not match its checksum in ${SUMS_FILE}: one of the two is damaged` })
  let manifest: BackupManifest
  try {
    manifest = readManifest(bytes)
  } catch (error) {
    if (!(error instanceof BackupError)) throw error
    const all = [...damage, { file: MANIFEST_FILE, what: error.message }]
    return {
      report: { manifest: undefined, manifestSha256, damage: all, others: [], mismatches: [], lostForks: [] },
      moved: [],
      results: new Map(),
    }
  }
  if (damage.length === 0 && sums !== sumsText(manifest, bytes))
    damage.push({ file: SUMS_FILE, what: `does not list what ${MANIFEST_FILE} says` })
  let bytesRead = 0
  const bytesTotal = bytesOf(manifest.groups)
  const onBytes = (read: number): void => {
    bytesRead += read
    options.onProgress?.(Math.min(bytesRead, bytesTotal), bytesTotal)
  }
  const moved: MovedRecord[] = []
  const copies: PartitionCopy[] = []
  const lostForks: LostFork[] = []
  const ends = endsByTopic(manifest)
  const tookMs = Date.parse(manifest.finishedAt) - Date.parse(manifest.startedAt)
  for (const group of manifest.groups) {
    const { timestamp: timeMs, nextOffset } = group.point
    const extent = {
      group: group.group,
      base: baseOf(group),
      point: group.point,
      stateHash: group.state.hash,
      hasKept: group.kept !== undefined,
    }
    const topicEnds = { topic: group.topic, ends: ends.get(group.topic)! }
    const scan = await scanGroup(dir, { ...extent, topicEnds, forgottenSinceMs: timeMs - tookMs - CLOCKS_MS }, onBytes)
    damage.push(...scan.damage, ...differences(group, scan))
    for (const record of scan.moved) moved.push(record)
    for (const fork of scan.lostForks) lostForks.push(fork)
    copies.push({ group: group.group, timeMs, nextOffset, results: scan.results, forgotten: scan.forgotten })
  }
  const { commands, mismatches } =
    damage.length === 0 ? compareResults(await catalogueIn(dir), copies) : { commands: new Map(), mismatches: [] }
  const others = await othersIn(dir, manifest)
  return { report: { manifest, manifestSha256, damage, others, mismatches, lostForks }, moved, results: commands }
}

function endsByTopic({ groups }: BackupManifest): ReadonlyMap<string, readonly number[]> {
  const byTopic = new Map(groups.map(({ topic }): [string, number[]] => [topic, []]))
  for (const { topic, partition, point } of groups) byTopic.get(topic)![partition] = point.nextOffset
  return byTopic
}

async function manifestOf(dir: string): Promise<Buffer> {
  try {
    return await readFile(join(dir, MANIFEST_FILE))
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new BackupError(
      'NOT_A_BACKUP',
      `${dir} is not a finished backup: ${reason}. A folder whose name ends with .partial belongs to a backup that was interrupted or is still running`,
      error,
    )
  }
}

/** Compares sizes, counts and checksums with the manifest, for files in which no other damage was found. */
function differences(group: BackupGroup, scan: GroupScan): BackupDamage[] {
  const files = groupFiles(group.group)
  const found: BackupDamage[] = []
  for (const part of partsOf(group)) {
    if (scan.damage.some(({ file }) => file === files[part])) continue
    const differs = Object.entries(group[part]!).find(([name, value]) => Reflect.get(scan[part]!, name) !== value)
    if (differs === undefined) continue
    const [name, value] = differs
    const what = `${name} is ${String(Reflect.get(scan[part]!, name))}, in the manifest ${String(value)}`
    found.push({ file: files[part], what })
  }
  const { index, bytes } = scan.configuration
  if (
    found.length === 0 &&
    scan.damage.length === 0 &&
    (index !== group.configuration.index || bytes !== group.configuration.bytes)
  )
    found.push({ file: MANIFEST_FILE, what: `group ${group.group}: the configuration at the point differs` })
  return found
}

async function othersIn(dir: string, { groups }: BackupManifest): Promise<string[]> {
  const known = new Set([MANIFEST_FILE, SUMS_FILE, GROUPS_FOLDER])
  const files = new Set(groups.flatMap(group => partsOf(group).map(part => groupFiles(group.group)[part])))
  const others = (await readdir(dir)).filter(name => !known.has(name))
  const inGroups = (await readdir(join(dir, GROUPS_FOLDER)).catch(() => [])).map(name => `${GROUPS_FOLDER}/${name}`)
  return [...others, ...inGroups.filter(name => !files.has(name))].sort()
}
