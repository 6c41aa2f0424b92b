/**
 * `millrace cluster recover`: starts a new cluster from one surviving data folder, after the majority of nodes is lost
 * permanently. Every log gets an entry at its end, in a new term, which makes this node's replica the only one. The
 * partitions are reconciled, the catalogue removes the other nodes and begins a new timeline, and the folder gets a new cluster id.
 *
 * No log is truncated or rewritten: all entries stay, whether they were acknowledged or not. Entries that only the lost
 * nodes had are lost.
 *
 * The new cluster id protects the recovered data. Other surviving nodes still have the old configurations, and a
 * majority of them could elect a leader and overwrite this node's logs, but nodes of different clusters refuse each
 * other's connections.
 *
 * Each step is durable before the next: mark the folder as unfinished; add the entries, group by group; write the
 * record of the recovery; change the cluster id; remove the mark. After an interruption no node runs in the folder
 * until the recovery is repeated, which only adds entries.
 */

import { randomUUID } from 'node:crypto'
import type { GroupLog } from '@millrace/log-store'
import type { GroupConfiguration } from '@millrace/raft-node'
import { checkOptions } from '@millrace/record'
import { RESTORE_GROUP, StateStoreError } from '@millrace/topics'
import { LogContinuation, loadState } from '@millrace/topics/offline'
import pino from 'pino'
import type { NodeConfig } from '../../base/config/node-config.ts'
import { writeDurably } from '../../base/support/durable-file.ts'
import { StartError } from '../../base/support/start-error.ts'
import { foundingOf } from '../../core/storage/founding.ts'
import { lockStorage, type Storage } from '../../core/storage/node-storage.ts'
import { NOTES, removeNotes } from '../../core/storage/notes-file.ts'
import { OfflineLogWriter } from '../../core/storage/offline-log-writer.ts'
import { beginWork, endWork } from '../../core/storage/unfinished.ts'
import { comparePartitions, type SurvivingPartitions } from './surviving-partitions.ts'
import { catalogueOf, checkpointOf, examine, newestConfiguration, type Survivor } from './survivor.ts'

type Findings = Pick<SurvivingPartitions, 'mismatches' | 'lostForks' | 'unreconciled'>

/** Options of `recoverNode`. */
export interface RecoverOptions {
  /** If false, the recovery is a dry run: nothing is changed, and the result describes what could be recovered. */
  readonly acceptDataLoss: boolean
}

/** The result of a recovery. `mismatches`, `lostForks` and `unreconciled` are empty in a dry run. */
export interface Recovery extends Survivor, Findings {
  /** Id of the surviving node. */
  readonly nodeId: number
  /** Id of the cluster to which the node belonged before the recovery. */
  readonly oldClusterId: string
  /** Id of the new cluster; undefined if nothing was changed. */
  readonly clusterId: string | undefined
  /** Name of the file in the data folder that describes the recovery. */
  readonly record: string | undefined
}

const WORK = { what: 'a recovery', advice: 'run millrace cluster recover again to finish it' }

/**
 * Locks the folder and opens its stores, like the start of a node.
 *
 * @throws StartError FOLDER_EMPTY if no node has served on the folder, FOLDER_IN_USE, STORAGE_DAMAGED if the
 *   catalogue cannot be read
 */
export async function recoverNode(
  config: Pick<NodeConfig, 'dataDir' | 'storage' | 'snapshots'>,
  options: RecoverOptions,
): Promise<Recovery> {
  checkOptions('recoverNode()', options, ['acceptDataLoss'])
  const { acceptDataLoss } = options
  const { dataDir, storage: limits, snapshots } = config
  if ((await foundingOf(dataDir)).state !== 'founded') throw nothingThere(dataDir)
  const disk = new OfflineLogWriter()
  const folder = await lockStorage({
    dataDir,
    storage: limits,
    snapshotsRetained: snapshots.retained,
    expected: {},
    unfinished: WORK.what,
    onFatal: disk.onFatal,
    log: pino({ level: 'silent' }),
  })
  const { clusterId: oldClusterId, nodeId } = folder.identity
  const storage = await folder.open()
  try {
    const survivor = await examine(storage, dataDir)
    const about = { nodeId, oldClusterId, ...survivor }
    if (!acceptDataLoss)
      return { ...about, mismatches: [], lostForks: [], unreconciled: [], clusterId: undefined, record: undefined }
    const clusterId = randomUUID()
    await beginWork(dataDir, WORK)
    const findings = await continueLogs(storage, survivor, clusterId, disk)
    await storage.logStore.peerRecovery?.startCluster()
    await removeNotes(dataDir, NOTES.nextFolder)
    const record = `recovery-${Date.now()}.json`
    const done = { recoveredAt: new Date().toISOString(), ...about, ...findings, clusterId }
    await writeDurably(dataDir, record, `${JSON.stringify(done, null, 1)}\n`)
    await folder.moveToCluster(clusterId)
    await endWork(dataDir)
    return { ...about, ...findings, clusterId, record }
  } catch (error) {
    throw StartError.from(error, `data folder ${dataDir}`)
  } finally {
    await storage.close()
  }
}

async function continueLogs(
  storage: Storage,
  { groups, otherNodes, removedNodes }: Survivor,
  clusterId: string,
  disk: OfflineLogWriter,
): Promise<Findings> {
  const states = new Map(groups.map(({ group, state }) => [group, state]))
  const logs = storage.logStore
    .groups()
    .filter(({ group }) => group !== RESTORE_GROUP && states.get(group) !== 'refused')
  for (const log of logs) await settleState(log, storage)
  const catalogue = await catalogueOf(logs.find(({ group }) => group === 0)!, storage)
  // Skip logs that the catalogue does not list: they belong to deleted topics.
  const partitions = logs.filter(({ group }) => group !== 0 && states.has(group))
  const ends = new Map(partitions.map(({ group, end }) => [group, end.nextOffset]))
  const { reconcile, ...findings } = await comparePartitions(catalogue, partitions, storage)
  for (const log of logs) {
    await makeOnlyReplica(log, storage, disk, entries => {
      if (log.group !== 0) return reconcile(log.group, entries)
      entries.command({ type: 'forgetNodes', nodes: [...otherNodes, ...removedNodes] })
      entries.timeline(clusterId, storage.identity.clusterId, ends)
    })
  }
  return findings
}

/** @param addEntries adds the entries that follow the new Raft configuration */
async function makeOnlyReplica(
  log: GroupLog,
  storage: Storage,
  disk: OfflineLogWriter,
  addEntries: (entries: LogContinuation) => void,
): Promise<void> {
  const { recovered, end, group } = log
  const before = newestConfiguration(log)
  const uncertain = recovered.uncertainUntil?.term ?? 0
  const term = Math.max(recovered.ballot.term, end.term, uncertain) + 1
  const entries = new LogContinuation(group, end, term, Math.max(end.timestamp, Date.now()))
  entries.configuration(onlyReplica(before, recovered.replicaId, storage.identity.nodeId))
  addEntries(entries)
  const { frames } = entries
  const ballot = { term, vote: recovered.replicaId }
  await disk.write(log, { frames, ballot, commit: end.index + frames.length, clearsUncertain: true })
}

/**
 * Discards the snapshots, and a checkpoint that is ahead of the log. New entries reuse the indexes of lost ones, so
 * state that includes lost entries would treat the new ones as applied, and its snapshots would spread the lost
 * entries.
 */
async function settleState(log: GroupLog, storage: Storage): Promise<void> {
  const { stateStore, snapshots } = storage
  try {
    // As at node startup, loading the replica's state replaces an unusable checkpoint with a snapshot.
    await loadState({ stateStore, log: () => undefined }, await snapshots.open(log.group), log)
  } catch (error) {
    // Tolerate corrupt snapshots too: the next start reports them and runs without this replica.
    if (!(error instanceof StateStoreError && error.code === 'CORRUPT')) throw error
  }
  if ((await checkpointOf(log, storage)).ahead) await stateStore.drop(log.group)
  await snapshots.drop(log.group)
  await stateStore.flush()
}

/** Builds a single-voter Raft configuration. `lastReplica` prevents the reuse of the lost nodes' replica ids. */
function onlyReplica(before: GroupConfiguration, replica: number, node: number): GroupConfiguration {
  const ids = [...before.voters, ...before.votersOutgoing, ...before.learners, ...before.learnersNext]
  const lastReplica = Math.max(before.lastReplica ?? 0, replica, ...ids)
  return {
    voters: [replica],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    places: [{ replica, node }],
    ...(before.leaseReads === true && { leaseReads: true }),
    ...(lastReplica > replica && { lastReplica }),
  }
}

function nothingThere(dataDir: string): StartError {
  return new StartError(
    'FOLDER_EMPTY',
    `data folder ${dataDir}: no node has ever served on it, so there is nothing to recover; use the folder of a surviving node`,
  )
}
