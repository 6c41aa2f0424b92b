/**
 * The storage of a node: a data folder with logs, state and snapshots, or memory. Owns the stores: they are closed here
 * in reverse order, also if a later step of the start fails.
 */
import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import {
  type DataFolder,
  type LogError,
  type LogStore,
  nodeDisk,
  openDataFolder,
  openSegmentedLogStore,
  openSnapshotFolder,
  retryOutOfFiles,
  type SnapshotStores,
} from '@millrace/log-store'
import { MemoryLogStore, MemorySnapshotStores } from '@millrace/log-store/memory'
import { invariants, Semaphore } from '@millrace/record'
import {
  type AsideFiles,
  DiskKeptStore,
  type KeptStore,
  type KeyStore,
  type NotesFile,
  openDiskKeyStore,
  RECOVERY_LEVEL,
  type StateStore,
} from '@millrace/topics'
import { MemoryKeptStore, MemoryKeyStore, MemoryStateStore } from '@millrace/topics/memory'
import type { Logger } from 'pino'
import type { NodeConfig } from '../../base/config/node-config.ts'
import { StartError } from '../../base/support/start-error.ts'
import { AsideFolders } from './aside-folder.ts'
import { AsideStates } from './aside-states.ts'
import { DiskUsage } from './disk-usage.ts'
import { type Founding, foundingOf, type Joining, markServed, type NodeIdentity } from './founding.ts'
import { BALLAST_BYTES, checkFreeSpace, withBallast } from './free-space.ts'
import { NOTES, notesIn, notesInMemory } from './notes-file.ts'
import { readRestored } from './restored.ts'
import { SpaceLog } from './space-log.ts'
import { openStateFolder } from './state-folder.ts'
import { checkFinished, markedFeatureLevel, markFeatureLevel } from './unfinished.ts'

const JOURNAL_LEVEL = 18

export interface Storage {
  readonly identity: NodeIdentity
  readonly logStore: LogStore
  readonly stateStore: StateStore
  readonly snapshots: SnapshotStores
  /** Storage of the key indexes. */
  readonly keys: KeyStore
  /** Store of the kept files, which hold the records that compaction has moved out of the logs. */
  readonly kept: KeptStore
  /** The files of replicas that are being rebuilt. Undefined for an in-memory node. */
  readonly aside: AsideFiles | undefined
  /** Damaged files of the state store. Undefined for an in-memory node. */
  readonly asideStates: AsideStates | undefined
  /** Measures the data folder's size. Undefined for an in-memory node. */
  readonly usage: DiskUsage | undefined
  /** All founding nodes, if the cluster must still be founded before this node may serve. */
  readonly foundingNodes: readonly number[] | undefined
  /**
   * Checksum of the backup that all initial nodes must be restored from. Set only while a restored cluster has yet to
   * bootstrap.
   */
  readonly restoredFrom?: string | undefined
  /** How the node finds the cluster that it joins. Undefined once it has the catalogue. */
  readonly joining: Joining | undefined
  /** Id under which the folder joined the cluster; empty for founding nodes. */
  readonly folder: string
  /** File in which retention tracks the age of records. Undefined for an in-memory node. */
  readonly ageNotes: NotesFile | undefined
  /** File that records which Raft groups this folder has seen in the catalogue. Undefined for an in-memory node. */
  readonly groupNotes: NotesFile | undefined
  /** Hash of the first administrator's token, until it is in the catalogue. */
  readonly firstIdentity: NotesFile
  /** Cache of the most recently fetched signing keys of OpenID providers. */
  readonly providerKeys: NotesFile
  /** Durably writes the `served` marker. Must be called before the node votes, acknowledges or serves clients. */
  beginServing(): Promise<void>
  /** Prevents software below this feature level from using the data folder. Durable when it resolves. */
  markFeatureLevel(level: number): Promise<void>
  /** Finishes queued writes and closes the files. */
  close(): Promise<void>
}

export interface StorageOptions {
  readonly dataDir: string
  readonly storage: NodeConfig['storage']
  /** Number of snapshots to keep per Raft group. */
  readonly snapshotsRetained: number
  /** The cluster and node that the data folder must belong to. */
  readonly expected: Partial<NodeIdentity>
  /** Cluster id and node id to write if the data folder is missing or empty. */
  readonly create?: NodeIdentity
  /**
   * The offline operation, such as a restore, that may resume in this folder. By default an interrupted one blocks
   * opening.
   */
  readonly unfinished?: string
  readonly onFatal: (error: LogError) => void
  readonly log: Logger
}

/** A data folder that this process has locked, before its stores are open. */
export interface LockedFolder {
  readonly identity: NodeIdentity
  open(): Promise<Storage>
  /** Changes the cluster id of the data folder. Durable when it resolves. */
  moveToCluster(clusterId: string): Promise<void>
  release(): Promise<void>
}

/**
 * Locks the data folder, changing nothing on failure.
 * @throws StartError FOLDER_IN_USE, FOLDER_NOT_WRITABLE, DISK_FULL, IDENTITY_MISMATCH; FOLDER_EMPTY if an offline
 * operation was interrupted
 */
export async function lockStorage(options: StorageOptions): Promise<LockedFolder> {
  const { dataDir, create, expected, unfinished, log } = options
  const onProblem = (problem: Error) => log.warn({ reason: problem.message }, 'a problem with storage')
  const identity = { expectedIdentity: expected, ...(create !== undefined && { create }) }
  try {
    const folder = await withBallast(dataDir, async () => {
      await checkFreeSpace(dataDir)
      return await openDataFolder(dataDir, { ...identity, onProblem })
    })
    await orRelease(folder, checkFinished(dataDir, unfinished))
    return {
      identity: folder.identity,
      open: () => openStores(options, folder),
      moveToCluster: clusterId => folder.moveToCluster(clusterId),
      release: () => folder.close(),
    }
  } catch (error) {
    throw StartError.from(error, `data folder ${dataDir}`)
  }
}

async function orRelease(folder: DataFolder, check: Promise<void>): Promise<void> {
  try {
    await check
  } catch (error) {
    await folder.close()
    throw error
  }
}

/** @throws StartError for damaged storage (STORAGE_DAMAGED) or OS errors, after releasing the folder */
async function openStores(options: StorageOptions, folder: DataFolder): Promise<Storage> {
  const { storage, onFatal, log } = options
  const onProblem = (problem: Error) => log.warn({ reason: problem.message }, 'a problem with storage')
  const spaceLog = new SpaceLog(log)
  const opened: { close(): Promise<void> }[] = [folder]
  const close = async () => {
    for (const each of opened.toReversed()) await each.close()
    spaceLog.stop()
  }
  try {
    // Inspect the data folder before the log and state stores create any files in it.
    const founding = await foundingOf(folder.path)
    if (founding.state === 'none' || founding.state === 'begun') throw interrupted(folder.path)
    const logStore = await openSegmentedLogStore({
      dir: folder.logDir,
      segmentBytesMax: invariants?.sometimes('segments are tiny') ? 2_048 : storage.segmentBytesMax,
      diskReserveBytes: storage.diskReserveBytes,
      checkBytesPerSecondMax: storage.checkBytesPerSecondMax,
      ballastBytes: storage.diskReserveBytes === 0 ? 0 : BALLAST_BYTES,
      tailCacheBytesMax: storage.tailCacheBytesMax,
      allowsPeerRecovery: (await markedFeatureLevel(folder.path)) >= RECOVERY_LEVEL,
      onFatal,
      onProblem,
      onSpaceChange: change => spaceLog.changed(change),
    })
    opened.push(logStore)
    const asideStates = await AsideStates.open(folder.path)
    const stateStore = await openStateFolder(folder.path, asideStates, log)
    opened.push(stateStore)
    const snapshots = await openSnapshotFolder({
      dir: folder.snapshotsDir,
      retain: options.snapshotsRetained,
      onProblem,
    })
    opened.push(snapshots)
    const keys = await openDiskKeyStore(join(folder.path, 'keys'))
    opened.push(keys)
    const kept = await retryOutOfFiles(() => DiskKeptStore.open(nodeDisk, folder.path, onProblem))
    const foundingNodes = founding.state === 'prepared' ? founding.nodes : undefined
    const joining = joiningOf(founding, logStore)
    const folderId = founding.state === 'founded' ? (founding.joined?.folder ?? '') : (joining?.folder ?? '')
    const marking = new Semaphore(1)
    return {
      identity: folder.identity,
      logStore,
      stateStore,
      snapshots,
      keys,
      kept,
      aside: await AsideFolders.open(folder.path),
      asideStates,
      usage: new DiskUsage(folder.path),
      foundingNodes,
      restoredFrom: foundingNodes === undefined ? undefined : await readRestored(folder.path),
      joining,
      folder: folderId,
      ageNotes: notesIn(folder.path, NOTES.recordAges),
      groupNotes: notesIn(folder.path, NOTES.noticedGroups),
      firstIdentity: notesIn(folder.path, NOTES.firstIdentity),
      providerKeys: notesIn(folder.path, NOTES.providerKeys),
      beginServing: () => markServed(folder.path),
      markFeatureLevel: async level => {
        await marking.run(() => markFeatureLevel(folder.path, level))
        // Enable the journal only after the feature level is marked on disk: older versions, which would ignore the
        // journal, then refuse to open this folder.
        if (level >= JOURNAL_LEVEL) logStore.allowJournal?.()
        if (level >= RECOVERY_LEVEL) logStore.peerRecovery?.allow()
      },
      close,
    }
  } catch (error) {
    await close()
    throw StartError.from(error, `data folder ${folder.path}`)
  }
}

/**
 * Returns the pending join, if any. A joined node that has not received the catalogue yet joins again and gets the same
 * replica id.
 */
function joiningOf(founding: Founding, logStore: LogStore): Joining | undefined {
  if (founding.state === 'joining') return founding.joining
  const catalogue = logStore.groups().find(({ group }) => group === 0)
  return founding.state === 'founded' && catalogue?.base.index === 0 ? founding.joined : undefined
}

function interrupted(dataDir: string): StartError {
  return new StartError(
    'FOLDER_EMPTY',
    `data folder ${dataDir}: its init was interrupted; run init again, it finishes what it began`,
  )
}

/**
 * Storage in memory, for a new cluster of one node.
 *
 * @param tokenHash of the first administrator; '' if there is none
 */
export function memoryStorage(identity: NodeIdentity, tokenHash = ''): Storage {
  const logStore = new MemoryLogStore()
  const stateStore = new MemoryStateStore()
  const snapshots = new MemorySnapshotStores()
  return {
    identity,
    logStore,
    stateStore,
    snapshots,
    keys: new MemoryKeyStore([randomInt(2 ** 32), randomInt(2 ** 32)]),
    kept: new MemoryKeptStore(),
    aside: undefined,
    asideStates: undefined,
    usage: undefined,
    foundingNodes: [identity.nodeId],
    joining: undefined,
    ageNotes: undefined,
    groupNotes: undefined,
    firstIdentity: notesInMemory(tokenHash),
    providerKeys: notesInMemory(''),
    folder: '',
    beginServing: async () => {},
    markFeatureLevel: async () => {},
    close: async () => {
      await logStore.close()
      await stateStore.close()
    },
  }
}
