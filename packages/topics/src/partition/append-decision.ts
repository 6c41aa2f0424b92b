/**
 * Decides whether the leader accepts a batch, from the applied state and the batches that it has accepted since.
 * Synchronous and without side effects. Followers do not decide: they apply what was committed.
 *
 * Invariant: a batch is accepted only if every producer's sequence stays unique and without gaps when it is stored at
 * the leader's next offset. A response that depends on an uncommitted batch names that batch, and must wait for it.
 */
import type { ErrorCode } from '@millrace/record'
import { LIMITS, MillraceError } from '@millrace/record'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'
import type { AppendBatch, ProducerPosition } from './partition.ts'
import type { PendingAppend } from './pending-append.ts'
import type { PendingAppends } from './pending-appends.ts'
import { countsRecords, sequenceAfter } from './producer-sequence.ts'
import type { ProducerEntry, ProducerTable, StoredBatch } from './producer-table.ts'

export type AppendDecision =
  | { readonly type: 'accept' }
  /** The batch is already stored. */
  | { readonly type: 'stored'; readonly batch: StoredBatch }
  /** The same batch is in flight: its result also answers this request. */
  | { readonly type: 'join'; readonly pending: PendingAppend }
  | Refusal

export interface Refusal {
  readonly type: 'refuse'
  readonly error: MillraceError
  /** An in-flight batch on which the refusal depends: the refusal is valid only if that batch commits. */
  readonly cause?: PendingAppend
  /**
   * The refusal claims that something is *not* stored, but a newer leader may have stored it. It is valid only if this
   * replica was still the leader after the decision.
   */
  readonly confirm?: true
}

/** The state on which the leader's decision to accept a batch depends. */
export interface DecisionState {
  readonly producers: ProducerTable
  readonly pending: PendingAppends
  /** Next offset after everything the leader accepted. */
  readonly leaderOffset: number
}

const ACCEPT: AppendDecision = { type: 'accept' }

/** @param key the batch's producer key; '' if it has no producer */
export function decideAppend(state: DecisionState, batch: AppendBatch, key: string): AppendDecision {
  if (batch.producer !== undefined) {
    const decision = decideProducer(state, batch, batch.producer, key)
    if (decision.type !== 'accept') return decision
  }
  // Check the expected offset only after deduplication. The retry of a stored batch would fail that condition, but must
  // get the result of its first attempt.
  if (batch.expect !== undefined) {
    const decision = decideOffset(state, batch.expect.offset)
    if (decision.type !== 'accept') return decision
  }
  if (state.pending.size < TOPIC_LIMITS.pendingBatchesMax) return ACCEPT
  return refuse('THROTTLED', `${state.pending.size} batches of the partition wait for commit, the limit`)
}

function decideProducer(state: DecisionState, batch: AppendBatch, at: ProducerPosition, key: string): AppendDecision {
  const known = state.producers.get(key)
  const pending = state.pending.ofProducer(key)
  const tail = pending?.at(-1)
  const epoch = tail?.epoch ?? known?.epoch
  const isCounting = countsRecords(key)
  // Kafka clients continue their sequence even if the partition has forgotten them, so accept any sequence.
  if (epoch === undefined) return isCounting ? ACCEPT : decideUnknown(state.producers, at)
  if (at.epoch < epoch) return fenced(at, known, pending)
  const next = at.epoch > epoch ? 0 : sequenceAfter(key, tail ?? known!.batches.at(-1)!)
  if (at.sequence !== next) {
    if (isCounting) return decideCounted(batch, at, known, pending) ?? gap(at, next)
    return at.sequence < next ? decideRetry(batch, at, known, pending) : gap(at, next)
  }
  const inFlight = pending?.length ?? 0
  if (inFlight < LIMITS.producerRememberedBatches) return ACCEPT
  return refuse('THROTTLED', `${inFlight} batches of the producer are in flight, the limit`)
}

/**
 * An unknown producer must start with sequence 0. A retry of that first batch is accepted only if no producer was ever
 * forgotten: otherwise the first attempt may have been stored and forgotten.
 */
function decideUnknown(producers: ProducerTable, at: ProducerPosition): AppendDecision {
  const fresh = at.sequence === 0 && (at.retry !== true || producers.complete)
  return fresh ? ACCEPT : unknownProducer(at)
}

/**
 * Decides a batch whose producer sequence number was already used: either a retry, or a different batch with the same
 * number.
 */
function decideRetry(
  batch: AppendBatch,
  at: ProducerPosition,
  known: ProducerEntry | undefined,
  pending: readonly PendingAppend[] | undefined,
): AppendDecision {
  const inFlight = pending?.find(p => p.epoch === at.epoch && p.sequence === at.sequence)
  if (inFlight !== undefined) {
    const same = inFlight.sentCrc === batch.payloadCrc && inFlight.sentCount === batch.count
    return same ? { type: 'join', pending: inFlight } : { ...conflict(at), cause: inFlight }
  }
  const stored = known?.epoch === at.epoch ? known.batches.find(b => b.sequence === at.sequence) : undefined
  // Deduplication by id may have dropped records from the stored batch, so its checksum can differ.
  const same =
    (stored?.payloadCrc === batch.payloadCrc && stored.count === batch.count) || batch.notes?.ids !== undefined
  return stored !== undefined && same ? { type: 'stored', batch: stored } : conflict(at)
}

/**
 * Finds the original of a retried Kafka batch. A retry may have different timestamps, so checksums are not compared.
 * @returns undefined if there is no original
 */
function decideCounted(
  { count }: AppendBatch,
  at: ProducerPosition,
  known: ProducerEntry | undefined,
  pending: readonly PendingAppend[] | undefined,
): AppendDecision | undefined {
  const inFlight = pending?.find(p => p.epoch === at.epoch && p.sequence === at.sequence && p.count === count)
  if (inFlight !== undefined) return { type: 'join', pending: inFlight }
  const stored = known?.epoch === at.epoch ? known.batches : []
  const found = stored.find(b => b.sequence === at.sequence && b.count === count)
  return found && { type: 'stored', batch: found }
}

function decideOffset(state: DecisionState, expected: number): AppendDecision {
  if (expected === state.leaderOffset) return ACCEPT
  if (state.pending.size === 0) {
    const actual = state.leaderOffset
    const message = `the partition's next offset is ${actual}, not ${expected} as expected`
    const refusal = refuse('EXPECTATION_FAILED', message, { expected, actual })
    return expected > actual ? { ...refusal, confirm: true } : refusal
  }
  // Omit the actual next offset from the error: it depends on appends that are not committed yet.
  const refusal = refuse('EXPECTATION_FAILED', `the partition's next offset is not ${expected} as expected`, {
    expected,
  })
  const cause = state.pending.covering(expected)
  if (cause !== undefined) return { ...refusal, cause }
  return expected > state.leaderOffset ? { ...refusal, confirm: true } : refusal
}

function unknownProducer(at: ProducerPosition): AppendDecision {
  const message = `the partition knows nothing of this producer, so sequence ${at.sequence} may be stored already; start a new epoch at 0`
  return { ...refuse('PRODUCER_UNKNOWN', message, { epoch: at.epoch, sequence: at.sequence }), confirm: true }
}

/**
 * Refuses a batch with an outdated producer epoch. If the newer epoch is not committed yet, the refusal waits until
 * that epoch's first batch is.
 */
function fenced(
  at: ProducerPosition,
  known: ProducerEntry | undefined,
  pending: readonly PendingAppend[] | undefined,
): AppendDecision {
  const cause = known !== undefined && known.epoch > at.epoch ? undefined : pending?.find(p => p.epoch > at.epoch)
  const current = pending?.at(-1)?.epoch ?? known!.epoch
  const refusal = refuse('PRODUCER_FENCED', `epoch ${at.epoch} of the producer ended: ${current} has written`, {
    epoch: at.epoch,
    currentEpoch: current,
  })
  return cause === undefined ? refusal : { ...refusal, cause }
}

/**
 * Refuses a batch that leaves a gap in its producer's sequence. Leadership must be confirmed first, because a newer
 * leader may have stored the missing batches and this one.
 */
function gap(at: ProducerPosition, next: number): AppendDecision {
  const message = `sequence ${at.sequence} came before ${next} of epoch ${at.epoch}`
  const details = { sequence: at.sequence, expectedSequence: next }
  return { ...refuse('PRODUCER_SEQUENCE_GAP', message, details), confirm: true }
}

function conflict(at: ProducerPosition): Refusal {
  return refuse(
    'PRODUCER_CONFLICT',
    `sequence ${at.sequence} of epoch ${at.epoch} was used for another batch; does another process use this producer id?`,
    { epoch: at.epoch, sequence: at.sequence },
  )
}

function refuse(code: ErrorCode, message: string, details: Record<string, number> = {}): Refusal {
  return { type: 'refuse', error: new MillraceError(code, message, { details }) }
}
