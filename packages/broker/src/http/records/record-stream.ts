/**
 * Sends the records of open reads, as lines of JSON or as events. Renders more records only as the client takes them.
 * An error after the headers is sent at the end of the body.
 */
import { framePayload, MillraceError, RecordSetReader } from '@millrace/record'
import type { CallAccess } from '../../access/call-access.ts'
import type { BrokerContext } from '../../cluster/broker-context.ts'
import { mergeEvents } from '../../read/added-partitions.ts'
import { type MergedEvent, mergeReads } from '../../read/merged-read.ts'
import type { PositionVector } from '../../read/position-vector.ts'
import type { OpenRead, ReadEvent } from '../../read/read-event.ts'
import { toMillraceError } from '../../support/connect-error.ts'
import { giveWay } from '../../support/give-way.ts'
import { renderRecord } from '../../text/record-line.ts'

/** How records and errors are written in the body. */
export interface RecordFormat {
  /** @param positions the next offset of every partition after this record */
  record(line: string, positions: PositionVector): string
  error(error: MillraceError, positions: PositionVector): string
  /** Resolves when the client can take more, to false if it has disconnected. */
  write(text: string | Uint8Array): Promise<boolean>
}

export interface RecordStream {
  /** Checked for each batch. */
  readonly access: CallAccess
  readonly topic: string
  readonly reads: readonly OpenRead[]
  readonly live: boolean
  /** Records of partitions that are added to the topic meanwhile. */
  readonly added?: AsyncIterator<MergedEvent> | undefined
  /** Records after which the stream ends. */
  readonly max: number
}

/** Records are written in chunks of about this size. */
const CHUNK_CHARS = 65_536

/** The next offset of each partition that is read. */
export function startPositions(reads: readonly OpenRead[]): Map<number, number> {
  return new Map(reads.map(read => [read.partition, read.startOffset]))
}

/** Resolves when everything is sent or the client has disconnected. The caller ends the response. Never rejects. */
export async function sendRecords(context: BrokerContext, stream: RecordStream, format: RecordFormat): Promise<void> {
  const positions = startPositions(stream.reads)
  try {
    const isComplete = await sendBatches(context, stream, format, positions)
    // Reads end without an error when the node stops.
    if (!isComplete && context.stopping.aborted) throw stoppingError(context)
  } catch (error) {
    // While the node stops, reads fail in several ways. The client needs the cause only.
    const shown = context.stopping.aborted ? stoppingError(context) : toMillraceError(error)
    await format.write(format.error(shown, positions))
  }
}

/** Whether the client got everything that it requested, or has disconnected. */
async function sendBatches(
  { counters }: BrokerContext,
  { access, topic, reads, added, live, max }: RecordStream,
  format: RecordFormat,
  positions: Map<number, number>,
): Promise<boolean> {
  let left = max
  const events = added === undefined ? mergeReads(reads) : mergeEvents([mergeReads(reads), added])
  for await (const { partition, event } of left > 0 ? events : []) {
    access.recheck()
    if (event.type !== 'frames') continue
    let records = 0
    for (const chunk of renderFrames(topic, partition, event, positions, left, format)) {
      if (records > 0) await giveWay()
      access.recheck()
      records += chunk.records
      if (!(await format.write(chunk.bytes))) return true
      await access.pace(chunk.bytes.length)
    }
    left -= records
    counters.recordsRead += records
    counters.bytesRead += event.frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    if (left <= 0) return true
  }
  return !live && reads.every(read => positions.get(read.partition)! >= read.highWatermark)
}

function stoppingError({ nodeId }: BrokerContext): MillraceError {
  return new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping; continue at another one`)
}

/** Renders a batch in chunks of about {@link CHUNK_CHARS}, and updates `positions`. */
function* renderFrames(
  topic: string,
  partition: number,
  event: Extract<ReadEvent, { type: 'frames' }>,
  positions: Map<number, number>,
  max: number,
  format: RecordFormat,
): Generator<{ readonly bytes: Uint8Array; readonly records: number }> {
  let text = ''
  let records = 0
  let total = 0
  for (const frame of event.frames) {
    const { baseOffset, timestamp } = frame.header
    const set = new RecordSetReader(framePayload(frame))
    // A partition that was added has no position before its first record.
    for (let i = Math.max(0, (positions.get(partition) ?? 0) - baseOffset); i < set.count && total < max; i++) {
      const offset = baseOffset + i
      positions.set(partition, offset + 1)
      text += format.record(renderRecord({ topic, partition, offset, timestamp, record: set.record(i) }), positions)
      records++
      total++
      if (text.length < CHUNK_CHARS) continue
      const chunk = { bytes: Buffer.from(text), records }
      // Released before the chunk is written, which takes as long as the client does not read.
      text = ''
      records = 0
      yield chunk
    }
  }
  if (records > 0) yield { bytes: Buffer.from(text), records }
}
