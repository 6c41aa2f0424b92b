/** Appends a whole input under one condition on its key. Nothing is sent unless the input was read to its end. */
import type { Appended, Topic } from '@millrace/client'
import { keyHash, MillraceError, partitionOf } from '@millrace/record'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import type { AppendCounts } from './append-stream.ts'
import { appendBatch } from './batch-result.ts'
import { ConditionFailed, type Expected, type RecordPosition } from './key-condition.ts'
import type { InputRecord, ParseRecord } from './record-input.ts'
import { collectBatch, nothingSent } from './whole-input.ts'

export interface ConditionalAppendOptions {
  readonly topic: Topic<Uint8Array>
  /** The topic's partition count. */
  readonly partitions: number
  readonly expected: Expected
  readonly parse: ParseRecord
  /** Aborting stops reading the input, and is not reported as an error. */
  readonly signal: AbortSignal
}

export interface ConditionalResult {
  readonly counts: AppendCounts
  /** Position of the last record, if a conditional append succeeded. */
  readonly place?: RecordPosition | undefined
}

/**
 * Appends the input under a key condition. Never rejects: the result carries any error, a ConditionFailed if the key
 * has a conflicting record.
 */
export async function appendUnderCondition(
  input: AsyncIterable<readonly Uint8Array[]>,
  options: ConditionalAppendOptions,
): Promise<ConditionalResult> {
  const { topic, partitions, expected, parse, signal } = options
  const records: InputRecord[] = []
  try {
    await collect(input, parse, records)
    const key = records[0]!.key!
    const partition = expected.partition ?? partitionOf(keyHash(Buffer.from(key)), partitions)
    if (partition >= partitions)
      throw new CliError(`--expect: ${topic.name} has partitions 0 to ${partitions - 1}`, EXIT.usage)
    // Fail if the key's newest record is in another partition. The CLI must check this, because the broker looks at
    // other partitions only if the target has no record of the key.
    const newest = partitions === 1 ? undefined : await newestIfAllowed(topic, key, signal)
    if (newest !== undefined && newest.partition !== partition) {
      const isBare = expected.partition === undefined && expected.offset !== 'none'
      const advice = isBare ? `; an offset without a partition counts in the key's own, ${partition}` : ''
      throw new ConditionFailed(key, newest, { advice })
    }
    signal.throwIfAborted()
    return await store(topic, records, partition, expected.offset)
  } catch (error) {
    return { counts: nothingSent(records, signal.aborted ? undefined : error) }
  }
}

/** @throws CliError if the input is empty, has several keys, or exceeds one batch */
async function collect(
  input: AsyncIterable<readonly Uint8Array[]>,
  parse: ParseRecord,
  records: InputRecord[],
): Promise<void> {
  const parseOfOneKey: ParseRecord = (line, number) => {
    const record = parse(line, number)
    if (record === undefined || records.length === 0 || record.key === records[0]!.key) return record
    throw new CliError(`record ${number} of the input has another key: --expect is about one key`, EXIT.usage)
  }
  await collectBatch(input, parseOfOneKey, records, '--expect')
  if (records.length === 0) throw new CliError('--expect needs a record, and the input has none', EXIT.usage)
}

/** Returns the key's newest record. Tolerates a missing read permission, which a conditional append does not need. */
async function newestIfAllowed(
  topic: Topic<Uint8Array>,
  key: string,
  signal: AbortSignal,
): Promise<RecordPosition | undefined> {
  try {
    return await topic.latest(key, { signal })
  } catch (error) {
    if (error instanceof MillraceError && error.code === 'PERMISSION_DENIED') return undefined
    throw error
  }
}

async function store(
  topic: Topic<Uint8Array>,
  records: readonly InputRecord[],
  partition: number,
  keyOffset: Expected['offset'],
): Promise<ConditionalResult> {
  let places: readonly Appended[] = []
  const { stored, error, ...rest } = await appendBatch(records, async () => {
    places = await topic.appendMany(records, { partition, expect: { keyOffset } })
    return places
  })
  const details = error instanceof MillraceError && error.code === 'EXPECTATION_FAILED' ? error.details : {}
  const { actual, partition: found = partition } = details
  const failure =
    actual === undefined
      ? error
      : new ConditionFailed(records[0]!.key!, { partition: Number(found), offset: Number(actual) }, { cause: error })
  return { counts: { ...rest, appended: stored, error: failure }, place: places.at(-1) }
}
