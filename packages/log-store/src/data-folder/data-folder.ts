/**
 * The data folder of a node. It is created once, for one node of one cluster, and only one process may have it open. A
 * folder that contains anything is never initialized again, whatever is missing in it.
 */
import { dirname } from 'node:path'
import { asError, LogError } from '../contract/log-error.ts'
import { type Disk, errnoOf, listIfExists, retryOutOfFiles } from '../disk/disk.ts'
import { nodeDisk } from '../disk/node-disk.ts'
import { isClaimName } from './folder-claim.ts'
import { LOG_FOLDER, SNAPSHOTS_FOLDER } from './folder-layout.ts'
import { type FolderLock, LOCK_FILE_NAME, lockFolder, OWNER_FILE_NAME } from './folder-lock.ts'
import { type FolderIdentity, IDENTITY_FILE_NAME, readIdentity, writeIdentity } from './identity-file.ts'
import { refuseNetworkFileSystem } from './network-file-system.ts'

export type { FolderIdentity } from './identity-file.ts'

/** Options of `openDataFolder`. */
export interface DataFolderOptions {
  /** The cluster id and node id that the data folder must have, as far as the caller knows them. */
  readonly expectedIdentity?: Partial<FolderIdentity>
  /** Initializes the folder for this node if it is missing or empty. An existing folder must belong to this node. */
  readonly create?: FolderIdentity
  /** File operations, which tests replace. Default: Node's file system. */
  readonly disk?: Disk
  /** Called with problems that do not prevent opening, but that the operator must know. Default: a process warning. */
  readonly onProblem?: (problem: Error) => void
}

/** A node's data folder, which this process has locked. Returned by `openDataFolder`. */
export interface DataFolder {
  /** The path with which the folder was opened. */
  readonly path: string
  /** Folder of the log store (`openSegmentedLogStore({ dir })`). */
  readonly logDir: string
  /** Folder of the snapshots (`openSnapshotFolder({ dir })`). */
  readonly snapshotsDir: string
  /** The cluster and the node to which the folder belongs. */
  readonly identity: FolderIdentity
  /**
   * Reassigns the data folder to a new cluster, which starts with its data. Nodes of the old cluster and this node
   * refuse each other from now on. Durable when the promise resolves.
   */
  moveToCluster(clusterId: string): Promise<void>
  /** Unlocks the data folder. Close the stores in it first. */
  close(): Promise<void>
}

/** The result of inspecting a data folder path. */
export type FolderState =
  | { readonly kind: 'missing' }
  /** The folder contains nothing created by a node. */
  | { readonly kind: 'empty' }
  | { readonly kind: 'existing'; readonly identity: FolderIdentity }

/**
 * Examines a folder without locking or changing it.
 *
 * @throws LogError `IDENTITY` if it contains data but no readable identity, `FORMAT_VERSION`
 */
export async function inspectDataFolder(path: string, disk: Disk = nodeDisk): Promise<FolderState> {
  const names = await listIfExists(disk, path)
  if (names === null) return { kind: 'missing' }
  const identity = await readIdentity(disk, path)
  if (identity !== null) return { kind: 'existing', identity }
  const data = names.filter(name => !IGNORED_NAMES.has(name) && !isClaimName(name))
  if (data.length === 0) return { kind: 'empty' }
  throw new LogError(
    'IDENTITY',
    `${path} contains ${data.slice(0, 3).join(', ')} but no identity file. Nothing was changed. Restore ${IDENTITY_FILE_NAME}, or choose an empty folder`,
  )
}

/** Files that do not count as data: left by an interrupted start, or created by the file system. */
const IGNORED_NAMES: ReadonlySet<string> = new Set([
  OWNER_FILE_NAME,
  LOCK_FILE_NAME,
  `${IDENTITY_FILE_NAME}.new`,
  'lost+found',
])

/**
 * Opens the data folder of a node and locks it for this process.
 *
 * @throws LogError `FOLDER_IN_USE` with the process that uses it, `FOLDER_NOT_WRITABLE`, `FORMAT_VERSION`, and
 *   `IDENTITY` if the folder is empty and may not be initialized, belongs to another node or cluster, or has no
 *   readable identity
 */
export async function openDataFolder(path: string, options: DataFolderOptions = {}): Promise<DataFolder> {
  try {
    return await retryOutOfFiles(() => open(path, options.disk ?? nodeDisk, options))
  } catch (error) {
    if (error instanceof LogError) throw error
    const code = errnoOf(error)
    const reason = (code !== undefined && WRITE_FAILURES[code]) || asError(error).message
    throw new LogError('FOLDER_NOT_WRITABLE', `cannot use ${path} as data folder: ${reason}`, error)
  }
}

const WRITE_FAILURES: Readonly<Record<string, string>> = {
  EACCES: 'no permission to write there',
  EPERM: 'no permission to write there',
  EROFS: 'the file system is read-only',
  ENOSPC: 'the disk is full',
  EDQUOT: 'the disk quota is used up',
  ENOTDIR: 'it is not a folder',
  EEXIST: 'it is not a folder',
}

async function open(path: string, disk: Disk, options: DataFolderOptions): Promise<DataFolder> {
  const { create } = options
  const before = await inspectDataFolder(path, disk)
  if (before.kind !== 'existing' && create === undefined) {
    throw new LogError(
      'IDENTITY',
      `${path} is ${before.kind}, not the data folder of a node. Create one first ("init"), or give the path of an existing one`,
    )
  }
  if (before.kind === 'existing') assertIdentity(path, before.identity, options)
  await refuseNetworkFileSystem(path)
  if (before.kind === 'missing') {
    await disk.makeFolder(path)
    await disk.syncFolder(dirname(path))
  }
  const lock = await lockFolder(disk, path, options.onProblem ?? (problem => process.emitWarning(problem)))
  try {
    return await openLocked(path, disk, lock, options)
  } catch (error) {
    await lock.release()
    throw error
  }
}

/**
 * Opens a locked data folder. Examines it again, because another process may have initialized it before it was locked.
 */
async function openLocked(path: string, disk: Disk, lock: FolderLock, options: DataFolderOptions): Promise<DataFolder> {
  const state = await inspectDataFolder(path, disk)
  if (state.kind === 'existing') assertIdentity(path, state.identity, options)
  else if (options.create !== undefined) await writeIdentity(disk, path, options.create)
  const identity = state.kind === 'existing' ? state.identity : options.create
  if (identity === undefined) throw new LogError('IDENTITY', `${path} was emptied while it was being opened`)
  const { nodeId } = identity
  return {
    path,
    logDir: `${path}/${LOG_FOLDER}`,
    snapshotsDir: `${path}/${SNAPSHOTS_FOLDER}`,
    identity,
    moveToCluster: clusterId => writeIdentity(disk, path, { clusterId, nodeId }),
    close: () => lock.release(),
  }
}

function assertIdentity(path: string, found: FolderIdentity, { expectedIdentity, create }: DataFolderOptions): void {
  for (const expected of [expectedIdentity, create]) {
    const clusterId = expected?.clusterId ?? found.clusterId
    const nodeId = expected?.nodeId ?? found.nodeId
    if (clusterId === found.clusterId && nodeId === found.nodeId) continue
    throw new LogError(
      'IDENTITY',
      `${path} belongs to node ${found.nodeId} of cluster ${found.clusterId}, not to node ${nodeId} of cluster ${clusterId}`,
    )
  }
}
