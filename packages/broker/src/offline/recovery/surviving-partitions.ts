/**
 * Reconciles a surviving node's partitions. Its replicas may have lagged by different amounts, so their logs end at
 * different times, like the copies in a backup. The restore rules therefore apply.
 */
import { type GroupLog, LogDamaged, LogError } from '@millrace/log-store'
import type { Frame } from '@millrace/record'
import { InvariantError, StateStoreError } from '@millrace/topics'
import {
  type CatalogueContents,
  type CopiedState,
  compareResults,
  copiedResults,
  copiedState,
  type ForgottenFlow,
  forgottenIn,
  framesOf,
  keptFrames,
  type LogContinuation,
  type LostFork,
  lostForksIn,
  type MovedRecord,
  movedIn,
  otherCopies,
  type PartitionCopy,
  partitionAtEnd,
  type ResultMismatch,
} from '@millrace/topics/offline'
import type { Storage } from '../../core/storage/node-storage.ts'
import { restoreRules } from '../../features/all-features.ts'

export interface SurvivingPartitions {
  /** Results and flows that the recovery cannot reconcile. */
  readonly mismatches: readonly ResultMismatch[]
  /** Stream forks that inherit records which the surviving node lacks. */
  readonly lostForks: readonly LostFork[]
  /**
   * Raft groups that disaster recovery cannot make consistent with the other partitions, because damaged or
   * inapplicable entries make their state unknown.
   */
  readonly unreconciled: readonly number[]
  /** Adds the entries that make one recovered Raft group consistent with the other partitions. */
  reconcile(group: number, entries: LogContinuation): void
}

interface ReadPartition {
  readonly state: CopiedState
  readonly copy: PartitionCopy
  readonly moved: readonly MovedRecord[]
}

/** @param logs partition logs, whose checkpoints must not be ahead of them */
export async function comparePartitions(
  catalogue: CatalogueContents,
  logs: readonly GroupLog[],
  storage: Storage,
): Promise<SurvivingPartitions> {
  const read = new Map<number, ReadPartition>()
  const unreconciled: number[] = []
  for (const log of logs) {
    try {
      read.set(log.group, await readPartition(log, storage))
    } catch (error) {
      if (!isReplayFailure(error)) throw error
      unreconciled.push(log.group)
    }
  }
  const partitions = [...read.values()]
  const copies = partitions.map(({ copy }) => copy)
  const { commands, mismatches } = compareResults(catalogue, copies)
  const othersOf = otherCopies(catalogue, { moved: partitions.flatMap(({ moved }) => moved), results: commands })
  return {
    // Omit the two kinds of mismatch that arise from topics left out of a backup. A recovery reports lost partitions
    // separately.
    mismatches: mismatches.filter(({ kind }) => kind !== 'dropped' && kind !== 'flowWithoutJobs'),
    lostForks: await findLostForks(catalogue, logs, storage),
    unreconciled,
    reconcile(group, entries) {
      const state = read.get(group)?.state
      if (state !== undefined) for (const rule of restoreRules()) rule(entries, state, othersOf(group))
    },
  }
}

/** Whether the error means that a partition's entries are damaged or cannot be applied. */
export function isReplayFailure(error: unknown): boolean {
  return error instanceof LogError || error instanceof StateStoreError || error instanceof InvariantError
}

async function readPartition(log: GroupLog, { stateStore, snapshots }: Storage): Promise<ReadPartition> {
  const stored = await partitionAtEnd(log, stateStore, snapshots)
  const state = copiedState(stored)
  const results = copiedResults(stored)
  const moved: MovedRecord[] = []
  const forgotten: ForgottenFlow[] = []
  // Scan the log only if it has results or schedules: nothing else refers to other partitions, and logs can be very
  // long.
  if (results !== undefined || state.parts.schedules.length > 0) {
    for await (const frames of framesOf(log, log.base.index + 1)) {
      moved.push(...frames.flatMap(movedIn))
      forgotten.push(...frames.flatMap(forgottenIn))
    }
  }
  const { timestamp: timeMs, nextOffset } = log.end
  return { state, moved, copy: { group: log.group, timeMs, nextOffset, results, forgotten } }
}

async function findLostForks(
  { topics }: CatalogueContents,
  logs: readonly GroupLog[],
  storage: Storage,
): Promise<LostFork[]> {
  const byGroup = new Map(logs.map(log => [log.group, log]))
  const found: LostFork[] = []
  for (const { info } of topics.filter(({ info }) => info.config.keys === true && info.partitions.length > 1)) {
    const own = info.partitions.map(({ group }) => byGroup.get(group))
    const topicEnds = { topic: info.name, ends: own.map(log => log?.end.nextOffset ?? 0) }
    for (const log of own.filter(log => log !== undefined))
      for await (const frames of partitionFrames(log, storage))
        found.push(...frames.flatMap(frame => lostForksIn(frame, topicEnds)))
  }
  return found
}

/** The readable frames of the kept files, and then those of the log after them. */
async function* partitionFrames(log: GroupLog, { kept }: Storage): AsyncGenerator<readonly Frame[]> {
  yield* keptFrames(kept, log.group)
  const { end } = kept.manifest(log.group)
  for await (const frames of readableFrames(log)) yield frames.filter(({ header }) => header.baseOffset >= end)
}

async function* readableFrames(log: GroupLog, from: number = log.base.index + 1): AsyncGenerator<readonly Frame[]> {
  try {
    yield* framesOf(log, from)
  } catch (error) {
    if (!(error instanceof LogDamaged)) throw error
    yield* readableFrames(log, error.hole.last.index + 1)
  }
}
