/** Checks a record set, and appends it to a partition of this node. */
import {
  PartitionCommandSchema,
  type KeyCondition as WireCondition,
  type Expectation as WireExpectation,
  type ProducerPosition as WireProducer,
} from '@millrace/proto'
import {
  checkNumber,
  crc32,
  FrameCodec,
  LIMITS,
  MillraceError,
  type RecordSetIndex,
  type RecordSetNotes,
  recordSetFlows,
  recordSetIndex,
  recordSetNotes,
  validateTopicName,
} from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import {
  type AppendBatch,
  type AppendDone,
  type Appended,
  batchRefusal,
  type Expectation,
  isSchedule,
  type Partition,
  type ProducerPosition,
} from '@millrace/topics'
import { ValueCounter } from '../../base/slicing/value-counter.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { NodeDirectory } from '../cluster/node-directory.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { conditionsOf, withShortLists } from './key-conditions.ts'

export interface BatchParts {
  readonly payload: Uint8Array
  /** Whether the buffer around the payload is otherwise unused, so that the frame may be built in place. */
  readonly payloadOwned?: boolean
  /** Checksum from the client, if the request has one. */
  readonly payloadCrc?: number
  /** Record count declared by the request; must match the record set. */
  readonly count?: number
  readonly codec?: number
  readonly producer?: WireProducer | undefined
  readonly expect?: WireExpectation | undefined
  readonly keyConditions?: readonly WireCondition[] | undefined
  /**
   * Whether another node forwarded the batch. Only such a batch may carry the due times of released scheduled records.
   */
  readonly forwarded?: boolean
}

/**
 * Checks a record set, or a command that schedules one, against its checksum, its own index and the limits. The payload is
 * not copied.
 *
 * @throws MillraceError CORRUPT_BATCH, RECORD_TOO_LARGE naming the limit, INVALID_ARGUMENT
 */
export function checkBatch(parts: BatchParts): AppendBatch {
  const { payload } = parts
  if (payload.length > LIMITS.recordSetBytesMax) {
    throw new MillraceError(
      'RECORD_TOO_LARGE',
      `record set bytes: ${payload.length} is above the limit of ${LIMITS.recordSetBytesMax} (recordSetBytesMax)`,
      { details: { limit: 'recordSetBytesMax', size: payload.length, max: LIMITS.recordSetBytesMax } },
    )
  }
  const payloadCrc = crc32(payload)
  if (parts.payloadCrc !== undefined && parts.payloadCrc !== payloadCrc) {
    throw new MillraceError(
      'CORRUPT_BATCH',
      `record set of ${payload.length} bytes: its checksum is ${payloadCrc}, the request says ${parts.payloadCrc}`,
    )
  }
  const batch: AppendBatch = {
    payload,
    payloadCrc,
    ...(isSchedule(payload) ? commandParts(payload) : recordSetParts(parts)),
  }
  const producer = producerPosition(parts.producer)
  const expect = expectation(parts.expect)
  const conditions = conditionsOf(parts.keyConditions, parts.expect)
  if (conditions !== undefined && batch.isCommand === true)
    throw new MillraceError('INVALID_ARGUMENT', 'key_conditions: scheduled records cannot have conditions')
  const owned = parts.payloadOwned === true && { payloadOwned: true }
  return {
    ...batch,
    ...owned,
    ...(producer && { producer }),
    ...(expect && { expect }),
    ...(conditions && { conditions }),
  }
}

/** Maximum protobuf fields in a schedule command, which is decoded synchronously. A full SDK batch has fewer. */
const COMMAND_VALUES_MAX = 131_072

function commandParts(payload: Uint8Array): Pick<AppendBatch, 'isCommand' | 'codec' | 'count'> {
  if (hasFewValues(payload)) return { isCommand: true, codec: FrameCodec.none, count: 0 }
  const message = `schedules: they have more than ${COMMAND_VALUES_MAX} fields; schedule fewer records in one call`
  throw new MillraceError('INVALID_ARGUMENT', message)
}

function hasFewValues(command: Uint8Array): boolean {
  try {
    const counter = new ValueCounter(PartitionCommandSchema, command)
    return counter.count(COMMAND_VALUES_MAX) && counter.values <= COMMAND_VALUES_MAX
  } catch (cause) {
    throw new MillraceError('CORRUPT_BATCH', `no command: ${String(cause)}`, { cause })
  }
}

function recordSetParts(parts: BatchParts): Pick<AppendBatch, 'codec' | 'count' | 'notes' | 'hasFlows'> {
  const { payload, forwarded } = parts
  const index = recordSetIndex(payload)
  checkIndex(index, parts)
  const { codec, count, hasNotes, wasScheduled } = index
  if (wasScheduled && forwarded !== true) throw new MillraceError('CORRUPT_BATCH', 'due_times: only nodes may set them')
  if (index.hasStreams)
    throw new MillraceError('CORRUPT_BATCH', 'stream_states: only the leader of a partition may set them')
  const notes = hasNotes && { notes: checkedNotes(recordSetNotes(payload)!) }
  return { codec, count, ...notes, ...(index.hasFlows && { hasFlows: hasFlows(payload) }) }
}

function hasFlows(payload: Uint8Array): true {
  const flows = recordSetFlows(payload)
  if (flows === undefined) throw new MillraceError('CORRUPT_BATCH', 'flow_names: they are of a wrong wire type')
  for (const flow of new Set(flows)) if (flow !== undefined) validateTopicName(flow.topic)
  return true
}

function checkedNotes(notes: RecordSetNotes): RecordSetNotes {
  const { released, idWindowMs } = notes
  if (released.length > 0)
    throw new MillraceError('CORRUPT_BATCH', 'released: only the leader of a partition may set it')
  checkNumber('idWindowMs', idWindowMs)
  return notes
}

function checkIndex(index: RecordSetIndex, { count, codec }: BatchParts): void {
  if (count !== undefined && count !== index.count) {
    throw new MillraceError('CORRUPT_BATCH', `count: the request says ${count}, its record set holds ${index.count}`)
  }
  if (codec !== undefined && codec !== index.codec) {
    throw new MillraceError('CORRUPT_BATCH', `codec: the request says ${codec}, its record set ${index.codec}`)
  }
  // A compressed block reveals only its total size, so the record size limit can be checked only for single-record
  // batches.
  if (index.count === 1 && index.keys.length + index.blockLength > LIMITS.recordBytesMax + VALUE_BLOCK_OVERHEAD_BYTES) {
    throw new MillraceError(
      'RECORD_TOO_LARGE',
      `record bytes: about ${index.keys.length + index.blockLength} is above the limit of ${LIMITS.recordBytesMax} (recordBytesMax)`,
      { details: { limit: 'recordBytesMax', max: LIMITS.recordBytesMax } },
    )
  }
}

/**
 * Upper bound on one record's encoding overhead in a value block: lengths, tags, and at most 64 headers of about 20
 * bytes.
 */
const VALUE_BLOCK_OVERHEAD_BYTES = 4_096

function producerPosition(wire: WireProducer | undefined): ProducerPosition | undefined {
  if (wire === undefined) return undefined
  if (wire.id.length !== 16) {
    throw new MillraceError('INVALID_ARGUMENT', `producer.id: must have 16 bytes, not ${wire.id.length}`)
  }
  // Copy the producer id: the partition retains it, while the request's memory may be reused for the frame. `slice` of
  // a Buffer would only be a view.
  return {
    id: new Uint8Array(wire.id),
    epoch: wire.epoch,
    sequence: wire.sequence,
    retry: wire.retry,
    splitsBatches: wire.splitsBatches,
  }
}

/** Extracts a partition offset expectation. Key expectations are handled as key conditions instead. */
function expectation(wire: WireExpectation | undefined): Expectation | undefined {
  const condition = wire?.condition
  return condition?.case === 'partitionOffset'
    ? { type: 'partitionOffset', offset: Number(condition.value) }
    : undefined
}

/**
 * Checks a batch against the feature level. Call it before forwarding too: an older leader would ignore fields that it
 * does not know.
 *
 * @throws MillraceError UNSUPPORTED if some node may be unable to read the batch
 */
export function checkSupported({ topics }: Pick<BrokerContext, 'topics'>, batch: AppendBatch): void {
  const refusal = batchRefusal(batch, topics.level)
  if (refusal !== undefined) throw refusal
}

type CountingContext = Pick<BrokerContext, 'counters' | 'directory' | 'topics'>

/** Calls `partition.append` and updates the node's counters. Adds the URL of the leader to NOT_LEADER. */
export function appendCounted(
  context: CountingContext,
  partition: Partition,
  batch: AppendBatch,
  done: AppendDone,
): void {
  partition.append(batch, new CountedAppend(context, partition, batch.payload.length, done))
}

/**
 * Appends a schedule command and updates the node's counters. To preserve order, await it before appending later
 * batches.
 */
export function scheduleCounted(
  context: CountingContext,
  partition: Partition,
  batch: AppendBatch,
  done: AppendDone,
): Promise<void> {
  const counted = new CountedAppend(context, partition, batch.payload.length, done)
  return partition.schedules.appendInPieces(batch, counted, yieldIfDue)
}

export function countAppended(
  { counters }: Pick<BrokerContext, 'counters'>,
  topic: string,
  records: number,
  bytes: number,
): void {
  counters.recordsAppended += records
  counters.topicRecords.set(topic, (counters.topicRecords.get(topic) ?? 0) + records)
  counters.bytesAppended += bytes
}

class CountedAppend implements AppendDone {
  readonly #context: CountingContext
  readonly #partition: Partition
  readonly #bytes: number
  readonly #done: AppendDone
  readonly #startedMs = performance.now()

  constructor(context: CountingContext, partition: Partition, bytes: number, done: AppendDone) {
    this.#context = context
    this.#partition = partition
    this.#bytes = bytes
    this.#done = done
  }

  stored(place: Appended): void {
    const { counters } = this.#context
    counters.appendSeconds.observe((performance.now() - this.#startedMs) / 1_000)
    if (!place.duplicate)
      countAppended(this.#context, this.#partition.topic, place.count - (place.known?.length ?? 0), this.#bytes)
    this.#done.stored(place)
  }

  failed(error: unknown): void {
    this.#context.counters.appendsRefused++
    this.#done.failed(withLeaderUrl(this.#context.directory, this.#partition, withShortLists(error)))
  }
}

/** Adds the leader's URL to a NOT_LEADER error, since partitions do not know node addresses. */
function withLeaderUrl(directory: NodeDirectory, partition: Partition, error: unknown): unknown {
  if (!(error instanceof MillraceError) || error.code !== 'NOT_LEADER' || error.details.leaderUrl !== undefined)
    return error
  const { topic, partition: number, leaderNode, term } = partition.core
  return notLeader(directory, { what: `${topic}/${number}`, leaderNode, term })
}
