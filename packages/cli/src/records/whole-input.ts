/** Stores a whole input with one call. Nothing is sent unless the input was read to its end. */
import type { Client, Flow, FlowInput, Topic } from '@millrace/client'
import { LIMITS } from '@millrace/record'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { printable } from '../terminal/printable.ts'
import { formatBytes, formatCount } from '../terminal/quantities.ts'
import type { AppendCounts } from './append-stream.ts'
import { appendBatch, type BatchResult } from './batch-result.ts'
import { failedBatch } from './failed-batch.ts'
import type { InputRecord, ParseRecord } from './record-input.ts'

type Lines = AsyncIterable<readonly Uint8Array[]>

interface WholeInputOptions {
  readonly topic: Topic<Uint8Array>
  readonly parse: ParseRecord
  /** Aborting stops reading the input, and is not reported as an error. */
  readonly signal: AbortSignal
}

export interface AtomicOptions extends WholeInputOptions {
  readonly client: Client
}

export interface LastRecordOptions
  extends WholeInputOptions,
    Pick<FlowInput<Uint8Array>, 'id' | 'after' | 'onParked'> {}

/** Appends all records or none. Never rejects: any error is returned in the append summary. */
export function appendAtomically(input: Lines, options: AtomicOptions): Promise<AppendCounts> {
  const { client, topic } = options
  return storeWhole(input, options, '--atomic', records => {
    const outgoing = records.map(record => topic.record(record))
    return appendBatch(records, async () => (outgoing.length === 0 ? [] : client.appendAll(outgoing)))
  })
}

/**
 * Schedules the input's single record as a flow's last record. Never rejects: any error is returned in the append
 * summary.
 */
export async function scheduleLastRecord(
  input: Lines,
  options: LastRecordOptions,
): Promise<{ readonly counts: AppendCounts; readonly flow: Flow | undefined }> {
  const { topic, id, after, onParked } = options
  let flow: Flow | undefined
  const counts = await storeWhole(input, options, '--after', async ([record]) => {
    if (record === undefined) throw new CliError('--after needs a record, and the input has none', EXIT.usage)
    const none = { stored: 0, partitions: new Map(), bytes: 0, failed: { not_stored: 0, unknown: 0 }, error: undefined }
    try {
      flow = await topic.schedule({ ...record, id, after, onParked })
    } catch (error) {
      const { stored: _stored, ...failed } = failedBatch(error, 1)
      return { ...none, failed, error }
    }
    if (flow.state === 'cancelled')
      throw new CliError(`flow ${printable(id)} was cancelled, and stays so for a day: use another id`)
    return { ...none, stored: 1, bytes: record.value.length }
  })
  return { counts, flow }
}

/**
 * Reads the whole input and stores it as one batch.
 * @param store must throw only if it has stored nothing
 */
async function storeWhole(
  input: Lines,
  { parse, signal }: WholeInputOptions,
  option: string,
  store: (records: readonly InputRecord[]) => Promise<BatchResult>,
): Promise<AppendCounts> {
  const records: InputRecord[] = []
  try {
    await collectBatch(input, parse, records, option)
    signal.throwIfAborted()
    const { stored, partitions, ...rest } = await store(records)
    return { ...rest, appended: stored, partitions: new Map([...partitions].toSorted(([a], [b]) => a - b)) }
  } catch (error) {
    return nothingSent(records, signal.aborted ? undefined : error)
  }
}

/** Adds the records of the input to `records`. @throws CliError as soon as they cannot fit into a batch */
export async function collectBatch(
  input: Lines,
  parse: ParseRecord,
  records: InputRecord[],
  option: string,
): Promise<void> {
  let number = 0
  let bytes = 0
  for await (const lines of input) {
    for (const line of lines) {
      const record = parse(line, ++number)
      if (record === undefined) continue
      records.push(record)
      bytes += record.value.length
      if (bytes > LIMITS.recordSetBytesMax || records.length > LIMITS.recordsPerSetMax) {
        const most = `${formatCount(LIMITS.recordsPerSetMax)} records and ${formatBytes(LIMITS.recordSetBytesMax)}`
        throw new CliError(`${option} stores the input as one batch, which has at most ${most}`, EXIT.usage)
      }
    }
  }
}

/** Returns the append summary for input records that were read but never sent. */
export function nothingSent(records: readonly InputRecord[], error: unknown): AppendCounts {
  return { appended: 0, partitions: new Map(), failed: { not_stored: records.length, unknown: 0 }, bytes: 0, error }
}
