/**
 * Verifies a data folder that no process uses: every checksum in the files of this package, and whether the files
 * agree. Reads everything once, changes nothing, and continues after damage.
 */

import { LogError } from '../contract/log-error.ts'
import { isClaimName } from '../data-folder/folder-claim.ts'
import { LOG_FOLDER, SNAPSHOTS_FOLDER } from '../data-folder/folder-layout.ts'
import { LOCK_FILE_NAME, OWNER_FILE_NAME } from '../data-folder/folder-lock.ts'
import { type FolderIdentity, IDENTITY_FILE_NAME, readIdentity } from '../data-folder/identity-file.ts'
import { errnoOf, openIfExists } from '../disk/disk.ts'
import { JOURNAL_FOLDER } from '../files/journal-record.ts'
import { MARK_FILE_NAMES } from '../files/mark-file.ts'
import { VOTE_FILE_NAME } from '../files/vote-file.ts'
import { listGroups } from '../log/store-context.ts'
import { BALLAST_FILE_NAMES } from '../resources/ballast.ts'
import { SPARE_FOLDER, TRASH_FOLDER } from '../resources/trash.ts'

import { type Damage, Findings, type LogExtent, type Remark, type VerifyCounts } from './findings.ts'
import { listSorted, type OfflineFolder, openOffline } from './offline-folder.ts'
import type { VerifyContext } from './verify-context.ts'
import { verifyGroup } from './verify-group.ts'
import { verifyJournal } from './verify-journal.ts'
import { verifyMark } from './verify-mark.ts'
import { verifySnapshots } from './verify-snapshots.ts'
import { verifyVotes } from './verify-votes.ts'

/** File and folder names that verification expects in a data folder. All others are reported as not checked. */
const KNOWN_HERE: ReadonlySet<string> = new Set([
  IDENTITY_FILE_NAME,
  OWNER_FILE_NAME,
  LOCK_FILE_NAME,
  LOG_FOLDER,
  SNAPSHOTS_FOLDER,
  'lost+found',
])
const KNOWN_IN_LOG: ReadonlySet<string> = new Set([
  VOTE_FILE_NAME,
  ...MARK_FILE_NAMES,
  JOURNAL_FOLDER,
  ...BALLAST_FILE_NAMES,
  'groups',
])
/** Folders whose files belong to no log. */
const KEPT_IN_LOG: ReadonlyMap<string, string> = new Map([
  [TRASH_FOLDER, 'removed files, deleted after a delay'],
  [SPARE_FOLDER, 'trimmed segments of an earlier version, deleted at the next start'],
])

/** Findings of a caller-supplied check of the data folder. File names are relative to that folder. */
export interface BesideFindings {
  readonly damage: readonly Damage[]
  readonly notes: readonly Remark[]
  readonly notChecked: readonly Remark[]
}

/** A check for a part of the data folder that this package does not know. */
export interface BesideCheck {
  /** Name of the file or folder to check, inside the data folder. It may be missing. */
  readonly name: string
  /**
   * Verifies part of the data folder after the built-in checks, while the folder is locked. Must change nothing, and
   * must not hide system errors.
   */
  check(dataFolder: string, extents: readonly LogExtent[]): BesideFindings | Promise<BesideFindings>
}

export interface VerifyOptions {
  /** Checks for other parts of the data folder. Default: none, and everything else is reported as not checked. */
  readonly beside?: readonly BesideCheck[]

  /** Called from time to time with the bytes read and the total size of all segments. */
  readonly onProgress?: (bytesRead: number, bytesTotal: number) => void
}

export interface VerifyReport {
  /** The folder's cluster and node id, or null if unreadable, which is also reported as damage. */
  readonly identity: FolderIdentity | null
  /** Whether the last process stopped cleanly. */
  readonly cleanStop: boolean
  readonly counts: Readonly<VerifyCounts>
  /** The damage found. Empty if everything that was checked is intact. */
  readonly damage: readonly Damage[]
  /** Damage whose entries are intact in a patch, so that nothing is lost. */
  readonly repaired: readonly Damage[]
  /** Harmless findings without data loss, which the next start resolves. */
  readonly notes: readonly Remark[]
  readonly notChecked: readonly Remark[]
}

/**
 * Verifies a data folder, which is locked meanwhile.
 *
 * @throws LogError `FOLDER_IN_USE` with the process that uses it, `IDENTITY` if it is no data folder, `IO` if a file
 *   cannot be read at all
 */
export async function verifyDataFolder(path: string, options: VerifyOptions = {}): Promise<VerifyReport> {
  let bytesRead = 0
  let bytesTotal = 0
  const folder = await openOffline(path, bytes => {
    bytesRead += bytes
    options.onProgress?.(Math.min(bytesRead, bytesTotal), bytesTotal)
  })
  try {
    bytesTotal = await segmentBytes(folder)
    return await verifyFolder(folder, options.beside ?? [])
  } catch (error) {
    if (error instanceof LogError || errnoOf(error) === undefined) throw error
    throw new LogError('IO', `cannot read all of ${folder.path}: ${(error as Error).message}`, error)
  } finally {
    await folder.close()
  }
}

async function verifyFolder(
  { path, logDir, disk }: OfflineFolder,
  beside: readonly BesideCheck[],
): Promise<VerifyReport> {
  const findings = new Findings(path)
  const context: VerifyContext = { disk, logDir, findings }
  const identity = await verifyIdentity(context, path)
  const mark = await verifyMark(context)
  const cleanStop = mark?.clean ?? false
  const slots = await verifyVotes(context, cleanStop)
  const journal = await verifyJournal(context, mark)
  const groups = new Set([...(await listGroups(disk, logDir)), ...slots.keys()])
  for (const group of [...groups].sort((a, b) => a - b)) await verifyGroup(context, group, { mark, slots, journal })
  await verifySnapshots(context, path)
  await listNotChecked(context, path, new Set(beside.map(({ name }) => name)))
  for (const each of beside) {
    const found = await each.check(path, findings.extents)
    findings.damage.push(...found.damage)
    findings.notes.push(...found.notes)
    findings.notChecked.push(...found.notChecked)
  }
  const { counts, damage, repaired, notes, notChecked } = findings
  return { identity, cleanStop, counts, damage, repaired, notes, notChecked }
}

async function verifyIdentity({ disk, findings }: VerifyContext, root: string): Promise<FolderIdentity | null> {
  try {
    const identity = await readIdentity(disk, root)
    if (identity === null) findings.damaged(`${root}/${IDENTITY_FILE_NAME}`, 0, 'the file is missing')
    return identity
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    findings.damaged(`${root}/${IDENTITY_FILE_NAME}`, 0, error.message)
    return null
  }
}

async function listNotChecked(
  { disk, logDir, findings }: VerifyContext,
  root: string,
  beside: ReadonlySet<string>,
): Promise<void> {
  for (const name of await listSorted(disk, root))
    if (!KNOWN_HERE.has(name) && !isClaimName(name) && !beside.has(name))
      findings.skipped(`${root}/${name}`, 'not a file of the log')
  for (const name of await listSorted(disk, logDir)) {
    if (KNOWN_IN_LOG.has(name)) continue
    const use = KEPT_IN_LOG.get(name)
    if (use === undefined) findings.skipped(`${logDir}/${name}`, 'not a file of the log')
    else if ((await listSorted(disk, `${logDir}/${name}`)).length > 0) findings.skipped(`${logDir}/${name}`, use)
  }
  for (const name of await listSorted(disk, `${logDir}/groups`))
    if (!/^\d+$/.test(name)) findings.skipped(`${logDir}/groups/${name}`, 'not a group')
}

async function segmentBytes({ disk, logDir }: OfflineFolder): Promise<number> {
  let total = 0
  for (const group of await listGroups(disk, logDir)) {
    const folder = `${logDir}/groups/${group}`
    for (const name of await listSorted(disk, folder)) {
      const file = name.endsWith('.log') ? await openIfExists(disk, `${folder}/${name}`, 'read') : null
      total += (await file?.size()) ?? 0
      await file?.close()
    }
  }
  return total
}
