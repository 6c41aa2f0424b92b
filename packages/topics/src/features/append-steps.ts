/**
 * The steps that admit an append, in order. `Admission` runs them, and starts again at the first one after each wait.
 *
 * | Step | Why it stands here |
 * |---|---|
 * | `wellFormed`, `leading` | All later steps rely on both, and no wait would change their refusals |
 * | `currentCatalogue` | Before the queue, so that a producer's batches read the catalogue concurrently |
 * | `producerOrder` | A batch that overtook a waiting one would leave a gap in the producer's sequence |
 * | `featureLevel`, `knownCatalogue` | They depend on the catalogue, which says where ids must be looked up |
 * | `findIds` | Every later verdict depends on which records are duplicates |
 * | `sequenceAndOffset` | A retry of a stored batch gets its first answer, so nothing below may refuse it |
 * | `duplicateJobs` | Before conditions: a job that can never count is invalid, whatever its key holds |
 * | `keyConditions` | After ids and sequence: a duplicate would fail its condition because of its own records |
 * | `distinctTimestamp` | The last step that waits: only a batch that is about to be proposed is worth a delay |
 * | `dropDuplicates` | It registers the new ids as in flight, and other batches then wait for them |
 * | `openFlows` | After the duplicates are dropped: a stored job succeeds even if its flow was cancelled since |
 * | `reserveMemory` | Last, so that only new ids and jobs are charged, and only if nothing else refuses them |
 *
 * The steps from `distinctTimestamp` on wrap the append's callbacks, so a step that can wait must never follow them.
 * For a batch without ids, conditions or jobs, no step may create a promise or a closure.
 */

import { FrameCodec, invariants, MillraceError, recordSetFlows, recordSetIndex } from '@millrace/record'
import type { MemoryAccount, MemoryRequest, TakeMemory } from '../memory/memory-account.ts'
import { MEMORY_SIZES } from '../memory/memory-sizes.ts'
import {
  ACCEPT,
  type Admission,
  type Append,
  endingFirst,
  refuseIf,
  type Step,
  type Verdict,
} from '../partition/admission.ts'
import { checkAppendBatch } from '../partition/append-batch-check.ts'
import type { CoreReplica } from '../partition/core-replica.ts'
import type { LeaderCatalogue } from '../partition/leader-catalogue.ts'
import type { AppendBatch, AppendDone } from '../partition/partition.ts'
import { producerKey, type StoredBatch } from '../partition/producer-table.ts'
import { batchRefusal } from './batch-level.ts'
import { answerRetry, type FindId } from './ids/batch-ids.ts'
import type { DuplicateJobs } from './ids/duplicate-jobs.ts'
import type { Identified, IdentifiedAppends, IdLookup } from './ids/identified-appends.ts'
import type { KeyConditions } from './keys/key-conditions.ts'
import type { TimestampTies } from './keys/timestamp-ties.ts'
import type { PartitionMachine } from './partition-machine.ts'

export const APPEND_STEPS: readonly Step<FeatureAppend, AppendParts>[] = [
  wellFormed,
  leading,
  currentCatalogue,
  producerOrder,
  featureLevel,
  knownCatalogue,
  findIds,
  sequenceAndOffset,
  duplicateJobs,
  keyConditions,
  distinctTimestamp,
  dropDuplicates,
  openFlows,
  reserveMemory,
]

/** An append, with what its steps have found out. */
export interface FeatureAppend extends Append, IdLookup {
  batch: AppendBatch
  identified: Identified | undefined
  /** The read of the catalogue that a batch with jobs waits for; 'current' once it has succeeded. */
  catalogue: Promise<void> | 'current' | undefined
}

/** The parts of a partition that the steps use. */
export interface AppendParts {
  readonly replica: CoreReplica<PartitionMachine>
  readonly catalogue: LeaderCatalogue
  /** The error while new jobs could be attributed to a deleted topic. */
  readonly staleTopicsRefusal: () => MillraceError | undefined
  readonly timeMs: () => number
  readonly memory: MemoryAccount | undefined
  readonly takeMemory: TakeMemory
  readonly ids: IdentifiedAppends
  readonly jobs: DuplicateJobs
  readonly conditions: KeyConditions
  readonly ties: TimestampTies
}

/** A command that changes nothing. */
const NOTHING: AppendBatch = {
  payload: new Uint8Array(0),
  payloadCrc: 0,
  codec: FrameCodec.none,
  count: 0,
  isCommand: true,
}

const IGNORE_OUTCOME: AppendDone = { stored: () => undefined, failed: () => undefined }

export function newAppend(batch: AppendBatch, done: AppendDone): FeatureAppend {
  const producer = batch.producer === undefined ? '' : producerKey(batch.producer.id)
  return { sent: batch, producer, batch, done, identified: undefined, search: undefined, catalogue: undefined }
}

function wellFormed({ batch }: FeatureAppend): Verdict {
  return refuseIf(checkAppendBatch(batch))
}

function leading(_: FeatureAppend, { replica }: AppendParts): Verdict {
  return refuseIf(replica.appendRefusal())
}

/** Delays jobs of flows until the catalogue has caught up, so that none is attributed to a deleted topic. */
function currentCatalogue(append: FeatureAppend, parts: AppendParts): Verdict {
  if (append.batch.hasFlows !== true || append.catalogue === 'current') return ACCEPT
  append.catalogue ??= readCatalogue(append, parts)
  return append.catalogue === undefined ? ACCEPT : { type: 'wait', over: append.catalogue }
}

function readCatalogue(append: FeatureAppend, { catalogue }: AppendParts): Promise<void> | undefined {
  return catalogue.confirm()?.then(async () => {
    await invariants?.pause('a job waits for the catalogue')
    append.catalogue = 'current'
  })
}

function producerOrder(append: FeatureAppend, _: AppendParts, admission: Pick<Admission, 'behindEarlier'>): Verdict {
  return admission.behindEarlier(append.producer)
}

function featureLevel({ batch }: FeatureAppend, { replica }: AppendParts): Verdict {
  return refuseIf(batchRefusal(batch, replica.level))
}

/** Refuses ids until a new leader has caught up with the catalogue, and jobs while it tracks flows of deleted topics. */
function knownCatalogue({ batch }: FeatureAppend, { replica, catalogue, staleTopicsRefusal }: AppendParts): Verdict {
  if (batch.notes?.ids !== undefined && !catalogue.isKnown) {
    const message = `${replica.name} takes records with ids when its new leader has caught up with the catalogue; try again`
    return refuseIf(new MillraceError('LEADER_STARTING', message))
  }
  return batch.hasFlows === true ? refuseIf(staleTopicsRefusal()) : ACCEPT
}

function findIds(append: FeatureAppend, { ids }: AppendParts): Verdict {
  return append.batch.notes?.ids === undefined ? ACCEPT : ids.identify(append)
}

/** Checks the producer's epoch and sequence, the expected offset, and the number of batches in flight. */
function sequenceAndOffset({ batch, producer, identified }: FeatureAppend, { replica }: AppendParts): Verdict {
  // A duplicate succeeds even if its condition no longer holds.
  const decision = replica.machine.decide(identified?.ids.isRepeated ? unconditional(batch) : batch, producer)
  if (identified === undefined || decision.type !== 'stored') return decision
  return retryWithIds(decision.batch, identified, replica.machine)
}

function unconditional({ expect: _, ...batch }: AppendBatch): AppendBatch {
  return batch
}

function retryWithIds(stored: StoredBatch, { hashes, find }: Identified, { ids }: PartitionMachine): Verdict {
  const findAny: FindId = (id, hash) => find(id, hash) ?? ids.get(hash, Number.NEGATIVE_INFINITY)
  const answer = answerRetry(hashes, stored, findAny)
  if (answer !== undefined) return { type: 'stored', batch: answer }
  const message = 'the batch was stored, but the offsets of some records are unknown because their ids have expired'
  return refuseIf(new MillraceError('PRODUCER_UNKNOWN', message))
}

function duplicateJobs({ batch, identified }: FeatureAppend, { jobs }: AppendParts): Verdict {
  return identified !== undefined && mayRefuseJobs(batch) ? jobs.decide(batch, identified) : ACCEPT
}

function keyConditions({ batch, identified }: FeatureAppend, { replica, conditions }: AppendParts): Verdict {
  return batch.conditions === undefined ? ACCEPT : conditions.decide(batch, replica.term, identified?.ids)
}

function distinctTimestamp(append: FeatureAppend, { ties }: AppendParts): Verdict {
  const over = ties.wait(append.batch)
  if (over !== undefined) {
    invariants?.reached('a batch waits for a distinct timestamp')
    return { type: 'wait', over }
  }
  append.done = ties.watch(append.batch, append.done)
  return ACCEPT
}

function dropDuplicates(append: FeatureAppend, parts: AppendParts, admission: Pick<Admission, 'propose'>): Verdict {
  if (append.identified === undefined) return ACCEPT
  const { replica } = parts
  const { ids } = append.identified
  const added = ids.newOf(append.batch, replica.level.current)
  const { isActive, isInterrupted } = replica.machine.schedules
  // Replicas track record ids only once a command has enabled that for the partition, so the leader proposes an empty
  // command.
  if (!isActive && (added !== undefined || isInterrupted)) admission.propose(newAppend(NOTHING, IGNORE_OUTCOME))
  // After lost entries the leader resyncs its schedules, and replicas then forget all earlier record ids.
  if (isInterrupted)
    return refuseIf(
      new MillraceError('LEADER_STARTING', `${replica.name} takes ids again soon, after a loss of entries`),
    )
  // A batch of duplicates still uses its sequence number, so that the producer's next batch follows it.
  append.batch = added ?? { ...append.batch, ...NOTHING }
  append.done = parts.ids.accepted(ids, append.done)
  return ACCEPT
}

/** Refuses jobs if the partition can track no more of them, or if their flow was cancelled. */
function openFlows({ batch }: FeatureAppend, { replica, timeMs }: AppendParts): Verdict {
  if (batch.hasFlows !== true) return ACCEPT
  const { results } = replica.machine
  return refuseIf(
    results.jobsRefusal() ?? (mayRefuseJobs(batch) ? results.cancelRefusal(batch.payload, timeMs()) : undefined),
  )
}

/**
 * Whether the leader can reject this batch for one invalid job without failing unrelated appends. Older SDKs cannot
 * split a rejected batch, so for them this holds only if all its records belong to one flow.
 */
function mayRefuseJobs({ hasFlows, producer, payload }: AppendBatch): boolean {
  if (hasFlows !== true) return false
  return producer === undefined || producer.splitsBatches === true || new Set(recordSetFlows(payload)).size === 1
}

function reserveMemory(append: FeatureAppend, parts: AppendParts): Verdict {
  const { batch, identified } = append
  if (batch.hasFlows !== true && identified === undefined) return ACCEPT
  const end = parts.takeMemory(memoryFor(batch, identified?.ids.added.size ?? 0, parts))
  append.done = endingFirst(end, append.done)
  return ACCEPT
}

function memoryFor(batch: AppendBatch, newIds: number, { replica, memory }: AppendParts): MemoryRequest {
  const { payload, hasFlows, isCommand } = batch
  const idBytes = newIds * MEMORY_SIZES.recordId
  if (hasFlows === true && isCommand !== true) {
    const { bytes, newFlows } = replica.machine.results.tables.jobs.growthBy(recordSetFlows(payload) ?? [])
    // Jobs of known flows may use the memory reserve, since finishing a flow frees memory. So may a flow's first jobs
    // in this partition if other kinds of state fill the memory: the flow may already be running in other partitions.
    const mayUseReserve = newFlows === 0 || memory?.isCrowdedOut('flowJobs') === true
    return { bytes: bytes + idBytes, what: 'jobs of flows', code: 'SCHEDULE_FULL', mayUseReserve }
  }
  // Do not charge memory for the id of a forwarded scheduled record, because its arrival frees memory in the source
  // partition.
  const isFree = newIds === 0 || recordSetIndex(payload).wasScheduled
  return { bytes: isFree ? 0 : idBytes, what: 'ids of records', code: 'THROTTLED' }
}
