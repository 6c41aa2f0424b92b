/**
 * Examines one surviving data folder. For every Raft group in the catalogue, reports the committed records, those that
 * may have been acknowledged, and what is missing. Changes nothing beyond what a node start would.
 */
import { type GroupLog, LogError } from '@millrace/log-store'
import { MemorySnapshotStores } from '@millrace/log-store/memory'
import { decodeGroupConfiguration, type GroupConfiguration } from '@millrace/raft-node'
import { type Frame, FrameKind, framePayload, nextOffsetAfter } from '@millrace/record'
import { RESTORE_GROUP, StateStoreError, type StoredState } from '@millrace/topics'
import { MemoryStateStore } from '@millrace/topics/memory'
import {
  type CatalogueContents,
  catalogueAtEnd,
  isReplayable,
  neededLogEnd,
  partitionAtEnd,
  type SurvivingKept,
  survivingKept,
} from '@millrace/topics/offline'
import { StartError } from '../../base/support/start-error.ts'
import type { Storage } from '../../core/storage/node-storage.ts'
import { isReplayFailure } from './surviving-partitions.ts'

/** A Raft group with a log in this folder. */
interface SurvivingLog {
  readonly state: 'log'
  readonly replica: number
  readonly lastIndex: number
  readonly lastTerm: number
  /** Time of the newest entry, milliseconds since 1970. */
  readonly lastTimestamp: number
  /** First offset in the kept files or the log. */
  readonly firstOffset: number
  /** Records below this offset were committed, and may have been acknowledged. */
  readonly committedOffset: number
  /** End of the log. It is unknown whether records from `committedOffset` to here were acknowledged. */
  readonly nextOffset: number
  /** Set if the log has lost its tail: the index up to which entries were once durable here. */
  readonly goneUpTo?: number
  /** Unreadable ranges, as inclusive pairs of entry indexes. */
  readonly damaged: readonly (readonly [number, number])[]
  /** The state of the kept files. Absent unless the partition was compacted or purged. */
  readonly kept?: SurvivingKept
}

/** A Raft group whose replica in this folder cannot run. */
interface Refused {
  readonly state: 'refused'
  readonly reason: string
}

/** The state of one Raft group on the surviving node. */
export type SurvivingGroup = {
  /** The Raft group's id; 0 for the catalogue. */
  readonly group: number
  /** Topic name; empty for the catalogue. */
  readonly topic: string
  /** The partition's number in its topic; 0 for the catalogue. */
  readonly partition: number
} & (
  | SurvivingLog
  | Refused
  /** The Raft group is placed on this node, but nothing was ever written. It starts empty. */
  | { readonly state: 'empty' }
  /** The Raft group had replicas on other nodes only. */
  | { readonly state: 'elsewhere' }
)

export interface Survivor {
  /** The survivor's state of each Raft group, starting with the catalogue. */
  readonly groups: readonly SurvivingGroup[]
  /** Nodes of the cluster other than this one. */
  readonly otherNodes: readonly number[]
  /** Nodes that were removed from the cluster earlier. */
  readonly removedNodes: readonly number[]
}

/**
 * @throws StartError STORAGE_DAMAGED if the catalogue is missing or cannot be read, so that nothing can be recovered
 */
export async function examine(storage: Storage, dataDir: string): Promise<Survivor> {
  const { logStore, identity } = storage
  const refused = new Map(logStore.refused().map(({ group, reason }) => [group, reason.message]))
  const catalogueLog = logStore.groups().find(({ group }) => group === 0)
  if (catalogueLog === undefined) throw noCatalogue(dataDir, refused.get(0) ?? 'it is not there')
  const contents = await catalogueOf(catalogueLog, storage).catch((error: unknown) => {
    if (error instanceof LogError) throw noCatalogue(dataDir, error.message)
    throw error
  })
  const orphans = logStore.groups().filter(({ group }) => group >= contents.nextGroup && group !== RESTORE_GROUP)
  if (orphans.length > 0) throw olderCatalogue(dataDir, orphans)
  const groups: SurvivingGroup[] = []
  for (const { group, topic, partition, here } of expected(contents, identity.nodeId)) {
    const log = logStore.groups().find(candidate => candidate.group === group)
    const at = { group, topic, partition }
    const reason = refused.get(group)
    if (log !== undefined && isUninitialised(log)) groups.push({ ...at, state: 'refused', reason: WAITED_FOR_SNAPSHOT })
    else if (log !== undefined) groups.push({ ...at, ...(await survivingLog(log, storage)) })
    else if (reason !== undefined) groups.push({ ...at, state: 'refused', reason })
    else groups.push({ ...at, state: here ? 'empty' : 'elsewhere' })
  }
  const removedNodes = contents.members.flatMap(({ node, removed }) => (removed ? [node] : []))
  const others = otherNodes(contents, storage).filter(node => !removedNodes.includes(node))
  return { groups, otherNodes: others, removedNodes }
}

/** @throws LogError if the catalogue cannot be rebuilt from its log, checkpoint and snapshots */
export async function catalogueOf(log: GroupLog, storage: Storage): Promise<CatalogueContents> {
  const { ahead } = await checkpointOf(log, storage)
  if (!ahead) return catalogueAtEnd(log, storage.stateStore, storage.snapshots)
  if (!isReplayable(log.base)) throw new LogError('DAMAGED', AHEAD)
  return catalogueAtEnd(log, new MemoryStateStore(), new MemorySnapshotStores())
}

const AHEAD = 'its checkpoint is ahead of its log, which has lost entries and no longer reaches back to the beginning'
const KEPT_AHEAD = 'its kept files are ahead of its log, which was still catching up'
const WAITED_FOR_SNAPSHOT = 'it was waiting for its first snapshot, which a lost node would have sent'

/** Whether a replica joined its Raft group but never received a snapshot, so that it has no history to continue. */
function isUninitialised({ end }: GroupLog): boolean {
  return end.index === 0
}

/** The newest configuration of a log, committed or not. */
export function newestConfiguration({ recovered }: GroupLog): GroupConfiguration {
  const newest = recovered.configurations.at(-1)
  return decodeGroupConfiguration(newest === undefined ? recovered.base.configuration : framePayload(newest))
}

function* expected({ topics }: CatalogueContents, nodeId: number) {
  yield { group: 0, topic: '', partition: 0, here: true }
  for (const { info } of topics) {
    for (const { group, partition, replicas } of info.partitions)
      yield { group, topic: info.name, partition, here: replicas.some(({ node }) => node === nodeId) }
  }
}

/**
 * The index of a log's checkpoint. `ahead` means that the checkpoint includes entries that the log has lost or
 * replaced. Then the log must be replayed without it, since new entries will get the indexes of the lost ones.
 */
export async function checkpointOf(
  log: GroupLog,
  { stateStore }: Pick<Storage, 'stateStore'>,
): Promise<{ readonly applied: number; readonly ahead: boolean }> {
  const applied = storedState(stateStore, log.group)?.applied
  if (applied === undefined || applied.index <= log.base.index) return { applied: log.base.index, ahead: false }
  if (applied.index > log.end.index) return { applied: log.base.index, ahead: true }
  const [frame] = await unlessDamaged(log.read(applied.index, applied.index + 1, 1))
  // A filler need not have the term of the entry that it has replaced.
  const ahead = frame !== undefined && frame.header.term !== applied.term && frame.header.kind !== FrameKind.filler
  return { applied: ahead ? log.base.index : applied.index, ahead }
}

async function survivingLog(log: GroupLog, storage: Storage): Promise<SurvivingLog | Refused> {
  const { recovered, end, base } = log
  const { uncertainUntil } = recovered
  const { applied, ahead } = await checkpointOf(log, storage)
  if (ahead && !isReplayable(base)) return { state: 'refused', reason: AHEAD }
  const manifest = storage.kept.manifest(log.group)
  if (neededLogEnd(manifest) > end.nextOffset) return { state: 'refused', reason: KEPT_AHEAD }
  // A checkpoint includes committed entries only, and may be newer than the commit index in the log.
  const committed = Math.max(recovered.commit, applied)
  const kept = log.group === 0 ? undefined : await keptOf(log, storage)
  return {
    state: 'log',
    replica: recovered.replicaId,
    lastIndex: end.index,
    lastTerm: end.term,
    lastTimestamp: end.timestamp,
    firstOffset: kept === undefined ? base.nextOffset : manifest.start,
    committedOffset: Math.max(manifest.end, await offsetAfter(log, committed)),
    nextOffset: end.nextOffset,
    ...(uncertainUntil !== undefined && { goneUpTo: uncertainUntil.index }),
    damaged: log.holes.map(({ before, last }) => [before.index + 1, last.index] as const),
    ...(kept && { kept }),
  }
}

function keptOf(log: GroupLog, { kept, stateStore, snapshots }: Storage): Promise<SurvivingKept | undefined> {
  const checkpoint = storedState(stateStore, log.group)?.entries ?? []
  return survivingKept(kept, log, checkpoint, () =>
    partitionAtEnd(log, stateStore, snapshots).catch((error: unknown) => {
      if (isReplayFailure(error)) return checkpoint
      throw error
    }),
  )
}

/** Loads a checkpoint. Returns undefined if it is missing or damaged; the next start reports damage and ignores it. */
function storedState(stateStore: Storage['stateStore'], group: number): StoredState | undefined {
  try {
    return stateStore.load(group)
  } catch (error) {
    if (error instanceof StateStoreError && error.code === 'CORRUPT') return undefined
    throw error
  }
}

/** Awaits a log read, returning no frames if the range is damaged. */
async function unlessDamaged(read: Promise<readonly Frame[]>): Promise<readonly Frame[]> {
  try {
    return await read
  } catch (error) {
    if (error instanceof LogError && error.code === 'DAMAGED') return []
    throw error
  }
}

async function offsetAfter(log: GroupLog, index: number): Promise<number> {
  if (index <= log.base.index) return log.base.nextOffset
  if (index >= log.end.index) return log.end.nextOffset
  const [frame] = await unlessDamaged(log.read(index, index + 1, 1))
  return frame === undefined ? log.base.nextOffset : nextOffsetAfter(frame.header)
}

function otherNodes(contents: CatalogueContents, { logStore, identity }: Storage): readonly number[] {
  const nodes = new Set(contents.nodes.map(({ node }) => node))
  for (const { info } of contents.topics)
    for (const { replicas } of info.partitions) for (const { node } of replicas) nodes.add(node)
  for (const log of logStore.groups()) for (const { node } of newestConfiguration(log).places) nodes.add(node)
  nodes.delete(identity.nodeId)
  return [...nodes].sort((a, b) => a - b)
}

/**
 * Error for Raft groups that are newer than the catalogue. Their ids would be reassigned, and their records would
 * appear in other topics.
 */
function olderCatalogue(dataDir: string, orphans: readonly GroupLog[]): StartError {
  const ids = orphans.map(({ group }) => group).join(', ')
  return new StartError(
    'STORAGE_DAMAGED',
    `data folder ${dataDir}: groups ${ids} are there, and the catalogue has lost the entries that made them. Nothing was changed; recover another survivor, or restore a backup`,
  )
}

function noCatalogue(dataDir: string, reason: string): StartError {
  return new StartError(
    'STORAGE_DAMAGED',
    `data folder ${dataDir}: the catalogue (group 0) cannot be read: ${reason}. Nothing was changed; recover another survivor, or restore a backup`,
  )
}
