/**
 * Decides one stream operation against the stream's newest state, including in-flight changes. Pure.
 *
 * The first operation after the expiry time writes a deletion, so a stream that was reported as expired never comes
 * back.
 */
import { MillraceError } from '@millrace/record'
import { mediaTypeOf, NO_DATA, type StreamData } from './stream-body.ts'
import { applyChange, type Change, type Stream, type StreamRecord } from './stream-change.ts'
import { streamOffset, WIDE_ID_MIN } from './stream-offset.ts'
import { judgeProducer, NO_PRODUCERS } from './stream-producers.ts'
import { hasOpenLease, type StreamState } from './stream-state.ts'
import type { AppendStep, BackStep, CreateStep, PartStep, RenewStep, StreamStep } from './stream-step.ts'

export interface Question {
  readonly name: string
  readonly step: Exclude<StreamStep, PartStep | RenewStep | BackStep>
  /** The operation's body, split into record values. */
  readonly data: StreamData
}

export interface Situation {
  readonly stream: Stream | undefined
  /** An upper bound on the time of the stream's last read or write. */
  readonly usedAtMs: number
  readonly nowMs: number
  /** The offset that the next record gets. */
  readonly offset: number
  /** Whether the stream's lease has ended with a restore, a recovery or another loss of entries. */
  readonly isLeaseLost: boolean
}

export interface Decision {
  readonly stream: Stream | undefined
  readonly usedAtMs: number
  readonly records: readonly StreamRecord[]
  /**
   * Number of records that the stream operation itself writes. Further records may persist an expiry, a lost lease or
   * the time of last use; the response is valid without those.
   */
  readonly stored: number
  readonly refusal: MillraceError | undefined
  readonly producerSequence: number | undefined
}

interface Verdict {
  readonly change?: Change
  /** The stream's initial state, if the operation creates it. */
  readonly created?: Stream
  readonly refusal?: MillraceError
  readonly producerSequence?: number | undefined
}

const ABANDON: Change = { event: 'abandoned', state: { isClosed: true, isAbandoned: true } }
const USE_GRACE_MS_MIN = 5_000

/**
 * A stream's use is persisted only if its newest record is older than this. A new leader assumes a use at the end of
 * this period, so a stream may outlive its TTL by that much, but never expires early.
 */
export function useGraceMs({ ttlSeconds = 0 }: StreamState): number {
  return Math.max(USE_GRACE_MS_MIN, ttlSeconds * 100)
}

export function decideStep(question: Question, situation: Situation): Decision {
  const { nowMs } = situation
  let { stream, usedAtMs } = situation
  let records: readonly StreamRecord[] = []
  const write = (before: Stream, change: Change): number => {
    const changed = applyChange(before, change, situation.offset + records.length, nowMs)
    stream = changed.stream
    records = records.concat(changed.records)
    return changed.records.length
  }
  if (stream !== undefined && isExpired(stream.state, usedAtMs, nowMs))
    write(stream, { event: 'expired', state: { isDeleted: true } })
  // Close a stream that has lost its lease, or its writer would continue appending after data that was lost.
  if (hasOpenLease(stream?.state) && situation.isLeaseLost) write(stream, ABANDON)
  if (stream?.state.isDeleted && stream.state.lastFork === undefined) stream = undefined
  const offset = situation.offset + records.length
  const { change, created, refusal, producerSequence } = judge(question, stream, offset, nowMs)
  const stored = change === undefined ? 0 : write(created ?? stream!, change)
  const isUse = stored > 0 || question.step.type === 'append' || question.step.type === 'read'
  if (isUse && stream !== undefined && !stream.state.isDeleted) {
    usedAtMs = Math.max(usedAtMs, nowMs)
    const isDue = stream.state.ttlSeconds !== undefined && nowMs > stream.updateTimeMs + useGraceMs(stream.state)
    if (isDue) write(stream, { event: 'used' })
  }
  return { stream, usedAtMs: created === undefined ? usedAtMs : nowMs, records, stored, refusal, producerSequence }
}

/** A stream is in use while its writer holds a lease. */
function isExpired(state: StreamState, usedAtMs: number, nowMs: number): boolean {
  const { isDeleted, ttlSeconds, expireTimeMs = Infinity } = state
  if (isDeleted) return false
  return ttlSeconds === undefined
    ? nowMs >= expireTimeMs
    : !hasOpenLease(state) && nowMs >= usedAtMs + ttlSeconds * 1_000
}

function judge({ name, step, data }: Question, stream: Stream | undefined, offset: number, nowMs: number): Verdict {
  if (step.type === 'forks') return {}
  if (step.type === 'release') {
    const isCurrent = stream?.state.isDeleted === true && stream.state.lastFork === step.from
    return isCurrent ? { change: { event: 'released', state: { lastFork: step.to } } } : {}
  }
  if (stream === undefined && step.type === 'abandon' && step.isListed)
    return expireRemoved(step.streamId, offset, nowMs)
  if (stream === undefined)
    return step.type === 'create' ? create(step, data, offset, nowMs) : { refusal: unknownStream(name) }
  const { state } = stream
  if ('streamId' in step && (step.streamId ?? state.id) !== state.id) return { refusal: replacedStream(name) }
  if (state.isDeleted) {
    const message = `stream ${name} was deleted or has expired, and its name stays taken while it has forks`
    return { refusal: new MillraceError('STREAM_GONE', message, { details: { stream: name, deletedId: state.id } }) }
  }
  switch (step.type) {
    case 'append':
      return append(name, step, data, stream)
    case 'abandon':
      return hasOpenLease(state) ? { change: ABANDON } : {}
    case 'delete':
      return { change: { event: 'deleted', state: { isDeleted: true } } }
    case 'fork': {
      if (step.id !== state.id) return { refusal: unknownStream(name) }
      const fork = { ...step.fork, previous: state.lastFork }
      return { change: { event: 'forked', fork, state: { lastFork: offset } } }
    }
    case 'create':
    case 'describe':
    case 'read':
      return {}
  }
}

function create(step: Omit<CreateStep, 'type' | 'body'>, data: StreamData, offset: number, nowMs: number): Verdict {
  const { id, contentType, ttlSeconds, expireTimeMs, isClosed, origin, leaseMs } = step
  const state: StreamState = {
    id,
    generation: origin?.parts.length ?? 0,
    isFork: origin !== undefined,
    contentType,
    createTimeMs: nowMs,
    ttlSeconds,
    expireTimeMs,
    created: offset,
    end: offset,
    isClosed,
    isAbandoned: false,
    isDeleted: false,
    leaseMs,
    bytes: id < WIDE_ID_MIN ? undefined : 0,
    order: undefined,
    lastFork: undefined,
  }
  return {
    created: { state, origin, newest: offset, updateTimeMs: nowMs, producers: NO_PRODUCERS },
    change: { creates: true, data, event: isClosed ? 'closed' : undefined },
  }
}

/**
 * Writes an expiry record for a leased stream whose records retention has all removed. Replicas drop a lease only when
 * they apply a record of its stream.
 */
function expireRemoved(id: number, offset: number, nowMs: number): Verdict {
  const settings = { contentType: '', ttlSeconds: undefined, expireTimeMs: undefined, origin: undefined }
  const verdict = create({ ...settings, id, isClosed: false }, NO_DATA, offset, nowMs)
  return { ...verdict, change: { event: 'expired', state: { isDeleted: true } } }
}

function append(name: string, step: AppendStep, data: StreamData, { state, producers }: Stream): Verdict {
  const { producer, closes, order } = step
  const hasData = data.values.length > 0
  const verdict = producer && judgeProducer(producers, producer)
  // Check for duplicates first: a stored append is never refused, even if the stream has been closed since.
  if (verdict?.type === 'repeated') return { producerSequence: verdict.highest }
  if (verdict?.type === 'fenced') return { refusal: verdict.error }
  if (state.isClosed) {
    if (!hasData) return { producerSequence: producer?.sequence }
    const details = { stream: name, offset: streamOffset(state, state.end) }
    return {
      refusal: new MillraceError(
        'STREAM_CLOSED',
        `stream ${name} is closed${state.isAbandoned ? ', because its lease has ended' : ''}`,
        { details },
      ),
    }
  }
  if (hasData && mediaTypeOf(step.contentType) !== mediaTypeOf(state.contentType))
    return conflict(name, `has the content type ${state.contentType}, not ${step.contentType}`)
  if (verdict?.type === 'out of order') return { refusal: verdict.error }
  if (order !== undefined && state.order !== undefined && Buffer.from(order).compare(Buffer.from(state.order)) <= 0)
    return conflict(name, `has had Stream-Seq ${JSON.stringify(state.order)}: ${JSON.stringify(order)} is not above it`)
  const after = { isClosed: closes, order: order ?? state.order }
  return {
    change: { data, event: closes ? 'closed' : undefined, state: after, producer },
    producerSequence: producer?.sequence,
  }
}

function conflict(name: string, problem: string): Verdict {
  return { refusal: new MillraceError('STREAM_CONFLICT', `stream ${name} ${problem}`, { details: { stream: name } }) }
}

export function unknownStream(name: string): MillraceError {
  const message = `there is no stream ${name}: it was never created, was deleted, or has expired`
  return new MillraceError('UNKNOWN_STREAM', message, { details: { stream: name } })
}

export function replacedStream(name: string): MillraceError {
  const message = `stream ${name} was deleted or has expired, and another stream has its name now`
  return new MillraceError('UNKNOWN_STREAM', message, { details: { stream: name } })
}
