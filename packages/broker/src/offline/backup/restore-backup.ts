/**
 * `millrace backup restore`: restores a backup into the empty data folder of one node of a new cluster. Frames are
 * written unchanged, so offsets, timestamps, keys and producers stay the same. Every node of the new cluster must
 * restore from the same backup before the first one starts.
 *
 * All replicas of a Raft group get the same committed entries, so they cannot disagree, and each may start without
 * having voted. The cluster gets a new id, so that nodes of the original cluster, whose logs may be longer, cannot
 * connect to it.
 *
 * Invariant: until everything in the folder is durable, it is marked as unfinished and no node runs in it.
 */

import { createReadStream } from 'node:fs'
import { join } from 'node:path'
import type { GroupLog } from '@millrace/log-store'
import { checkOptions } from '@millrace/record'
import { installArchive, type LostFork, type ResultMismatch, readState } from '@millrace/topics/offline'
import pino from 'pino'
import type { NodeConfig } from '../../base/config/node-config.ts'
import { certificateOwner } from '../../base/config/node-tls.ts'
import { StartError } from '../../base/support/start-error.ts'
import { checkClusterId, mayBeFoundedBy, newClusterId } from '../../core/storage/cluster-id.ts'
import { foundingNodes, foundingOf, writeIntent } from '../../core/storage/founding.ts'
import { checkFreeSpace } from '../../core/storage/free-space.ts'
import { lockStorage, type Storage } from '../../core/storage/node-storage.ts'
import { OfflineLogWriter } from '../../core/storage/offline-log-writer.ts'
import { writeRestored } from '../../core/storage/restored.ts'
import { beginWork, endWork } from '../../core/storage/unfinished.ts'
import { BackupError } from './backup-error.ts'
import { FrameScanner } from './frame-scanner.ts'
import { type BackupGroup, type BackupManifest, baseOf, bytesOf, groupFiles } from './manifest.ts'
import { type Expiry, expiryOf } from './restore-expiry.ts'
import { RestorePlan } from './restore-plan.ts'
import { catalogueIn, readBackup, type VerifyBackupOptions } from './verify-backup.ts'

/** Options of `restoreBackup`. */
export interface RestoreOptions extends VerifyBackupOptions {
  /** Id of the new cluster, the same on all of its nodes. Default: the new id in `tls.cert`, or else a generated one. */
  readonly clusterId?: string | undefined
}

/** The result of `restoreBackup`. */
export interface Restored extends Expiry {
  /** Id of the new cluster, with which its other nodes must be restored. */
  readonly clusterId: string
  /** The manifest of the backup that was restored. */
  readonly manifest: BackupManifest
  /** Raft groups with a replica on this node. */
  readonly groups: readonly BackupGroup[]
  /** Results and flows that the restore could not reconcile, across all partitions of the backup. */
  readonly mismatches: readonly ResultMismatch[]
  /** Stream forks that were created after their source's partition was copied. */
  readonly lostForks: readonly LostFork[]
}

/**
 * Restores the data folder of `config`, which must be empty.
 *
 * @throws BackupError NOT_A_BACKUP, DAMAGED; StartError FOLDER_NOT_EMPTY, FOLDER_IN_USE, DISK_FULL, CONFIG_INVALID.
 *   If writing fails, the folder stays marked as unfinished
 */
export async function restoreBackup(dir: string, config: NodeConfig, options: RestoreOptions = {}): Promise<Restored> {
  checkOptions('restoreBackup()', options, ['clusterId', 'onProgress'])
  const { dataDir, node, storage } = config
  const nodes = foundingNodes(config)
  if (options.clusterId !== undefined) checkClusterId(options.clusterId, nodes)
  if ((await foundingOf(dataDir)).state !== 'none') throw notEmpty(dataDir)
  const { manifest, manifestSha256, mismatches, lostForks, ...others } = await wholeBackup(dir, options)
  const clusterId = options.clusterId ?? defaultClusterId(config, nodes, manifest)
  checkOther(manifest, clusterId)
  const catalogue = await catalogueIn(dir)
  const plan = new RestorePlan(manifest, catalogue, { clusterId, nodes }, others)
  const expiry = await expiryOf(dir, manifest, catalogue, Date.now())
  const groups = manifest.groups.filter(group => plan.replicaOn(node, group) !== undefined)
  await checkFreeSpace(dataDir, bytesOf(groups) + storage.diskReserveBytes)
  const disk = new OfflineLogWriter()
  const identity = { clusterId, nodeId: node }
  const { onFatal } = disk
  const log = pino({ level: 'silent' })
  const snapshotsRetained = config.snapshots.retained
  const mine = { expected: identity, create: identity }
  const folder = await lockStorage({ dataDir, storage, snapshotsRetained, ...mine, onFatal, log })
  try {
    await beginWork(dataDir, { what: 'a restore', advice: 'empty the folder, and restore again' })
    await writeRestored(dataDir, manifestSha256)
    await writeIntent(dataDir, nodes)
  } catch (error) {
    await folder.release()
    throw StartError.from(error, `data folder ${dataDir}`)
  }
  const opened = await folder.open()
  try {
    for (const group of groups) await new GroupRestore(dir, group, plan, opened, disk).run(node)
    await opened.stateStore.flush()
    await endWork(dataDir)
  } catch (error) {
    throw StartError.from(error, `data folder ${dataDir}`)
  } finally {
    await opened.close()
  }
  return { clusterId, manifest, groups, mismatches, lostForks, ...expiry }
}

class GroupRestore {
  readonly #dir: string
  readonly #group: BackupGroup
  readonly #plan: RestorePlan
  readonly #storage: Storage
  readonly #disk: OfflineLogWriter

  constructor(dir: string, group: BackupGroup, plan: RestorePlan, storage: Storage, disk: OfflineLogWriter) {
    this.#dir = dir
    this.#group = group
    this.#plan = plan
    this.#storage = storage
    this.#disk = disk
  }

  async run(node: number): Promise<void> {
    const { logStore, stateStore } = this.#storage
    const { group, point } = this.#group
    const base = baseOf(this.#group)
    const log = await logStore.create(group, { replicaId: this.#plan.replicaOn(node, this.#group)!, base })
    if (this.#group.kept !== undefined)
      await installArchive(streamOf(this.#dir, groupFiles(group).kept), this.#storage.kept, group)
    const { stored } = await readState(streamOf(this.#dir, groupFiles(group).state))
    await stateStore.commit(group, { applied: stored.applied, full: true, puts: stored.entries, deletes: [] })
    const { term, frames } = this.#plan.continuationOf(this.#group, stored.entries)
    const ballot = { term: frames.length === 0 ? point.term : term, vote: 0 }
    await this.#disk.write(log, { frames: [], ballot, commit: base.index })
    await this.#writeFrames(log)
    if (frames.length > 0) await this.#disk.write(log, { frames, commit: point.index + frames.length })
  }

  async #writeFrames(log: GroupLog): Promise<void> {
    const { group, point } = this.#group
    const file = groupFiles(group).frames
    const scanner = new FrameScanner(group, baseOf(this.#group))
    for await (const chunk of streamOf(this.#dir, file)) {
      const frames = scanner.push(chunk)
      const last = frames.at(-1)
      if (last !== undefined) await this.#disk.write(log, { frames, commit: last.header.index })
      if (scanner.fault !== undefined) throw new BackupError('DAMAGED', `${file}, ${scanner.fault}`)
    }
    if (log.end.index === point.index && log.end.chain === point.chain) return
    throw new BackupError('DAMAGED', `${file} ends at entry ${log.end.index}, not at the point ${point.index}`)
  }
}

/** Bytes of a backup that are restored per durable write. */
const CHUNK_BYTES = 4_194_304

function streamOf(dir: string, file: string): AsyncIterable<Buffer> {
  return createReadStream(join(dir, file), { highWaterMark: CHUNK_BYTES }) as AsyncIterable<Buffer>
}

/** @throws BackupError NOT_A_BACKUP, DAMAGED */
async function wholeBackup(dir: string, options: VerifyBackupOptions) {
  const { report, moved, results } = await readBackup(dir, options)
  const { manifest, manifestSha256, damage, mismatches, lostForks } = report
  const [first] = damage
  if (first === undefined && manifest !== undefined)
    return { manifest, manifestSha256, mismatches, lostForks, moved, results }
  const places = damage.length === 1 ? '1 place is' : `${damage.length} places are`
  throw new BackupError(
    'DAMAGED',
    `${dir}: ${places} damaged, first ${first?.file}: ${first?.what}. Nothing was restored`,
  )
}

/** The certificate may be left from the original cluster or from other nodes, and be replaced after the restore. */
function defaultClusterId({ tls }: NodeConfig, nodes: readonly number[], manifest: BackupManifest): string {
  const certified = certificateOwner(tls)?.clusterId
  const isUsable = certified !== undefined && certified !== manifest.clusterId && mayBeFoundedBy(certified, nodes)
  return isUsable ? checkClusterId(certified, nodes) : newClusterId(nodes)
}

/** Rejects the original cluster's id: its nodes would accept the restored ones as members and overwrite their data. */
function checkOther(manifest: BackupManifest, clusterId: string): void {
  if (clusterId !== manifest.clusterId) return
  throw new StartError(
    'CONFIG_INVALID',
    `cluster id ${clusterId} is that of the cluster that was backed up; a restored cluster needs a new id: choose another one, or omit it`,
  )
}

function notEmpty(dataDir: string): StartError {
  return new StartError(
    'FOLDER_NOT_EMPTY',
    `data folder ${dataDir} is not empty: a backup is restored into an empty folder, before its node has ever started; nothing was changed`,
  )
}
