/**
 * The answer of GetRecords, which may have hundreds of megabytes and must be whole: a record that is missing counts as
 * removed. It is made one record at a time, wherever that lies, and twice where it is large: first for its length, which
 * gRPC sends ahead and by which every client can tell an answer that broke off, and then as the client reads it.
 */
import { ConsoleService, FoundRecordSchema, type GetRecordsRequest, type RecordAddress } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import type { CallRights } from '../../access/call-rights.ts'
import { Chunks, type Encoding, encodeInPieces } from '../../base/pieces/encode-in-pieces.ts'
import { giveWay } from '../../base/support/give-way.ts'
import { checkRequest } from '../../calls/check-request.ts'
import { findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { CallOptions } from '../../core/cluster/node-call.ts'
import type { EncodedAnswer } from './large-messages.ts'

const { getRecords } = ConsoleService.method

/** An answer up to this size is made only once. */
const KEPT_BYTES_MAX = 1_048_576
/** The batch that a record is in, and the encoded record. */
const HELD_BYTES = 2 * LIMITS.recordSetBytesMax
const ROOM_MS = 30_000

export interface RecordsCall extends CallOptions {
  readonly access: CallRights
  /** Fires when the answer is sent or lost. */
  readonly signal: AbortSignal
  readonly encoding: Encoding
}

/** @throws MillraceError as GetRecords; THROTTLED */
export async function recordsAnswer(
  context: BrokerContext,
  given: GetRecordsRequest,
  { encoding, access, ...options }: RecordsCall,
): Promise<EncodedAnswer> {
  const { signal } = options
  checkRequest(access, getRecords, given)
  access.countRequest()
  const { id } = await findTopic(context, given.topic, given.topicId)
  const request = { ...given, topicId: BigInt(id) }
  // It ends with the call.
  const hold = await access.held.waitToHold('answer', HELD_BYTES, { ms: ROOM_MS, signal })

  const encode = async (address: RecordAddress, call: CallOptions): Promise<Chunks> => {
    if (signal.aborted) throw new MillraceError('CANCELLED', 'the call was cancelled')
    await giveWay()
    const record = await encodedRecord(context, { ...request, records: [address] }, encoding, call)
    hold.resize(Math.max(HELD_BYTES, record.bytes))
    return record
  }
  const { opening, separator, closing } = encoding === 'binary' ? BINARY : request.asLines ? JSON_LINES : JSON_RECORDS
  const found: { readonly address: RecordAddress; readonly bytes: number; readonly kept: Chunks | undefined }[] = []
  let recordBytes = 0
  for (const address of [...Map.groupBy(request.records, ({ partition }) => partition).values()].flat()) {
    const record = await encode(address, { ...options, access })
    if (record.bytes === 0) continue
    recordBytes += record.bytes
    found.push({ address, bytes: record.bytes, kept: recordBytes <= KEPT_BYTES_MAX ? record : undefined })
  }

  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(opening)
    for (const [at, { address, bytes, kept }] of found.entries()) {
      // Without the caller: the record was counted towards its limits the first time.
      const record = kept ?? (await encode(address, options))
      access.recheck()
      if (record.bytes !== bytes)
        throw new MillraceError('OFFSET_OUT_OF_RANGE', `record ${address.offset} was removed during the answer`)
      if (at > 0) yield Buffer.from(separator)
      yield* record.all()
    }
    yield Buffer.from(closing)
  }
  const punctuation = opening.length + Math.max(0, found.length - 1) * separator.length + closing.length
  return { bytes: recordBytes + punctuation, chunks: chunks() }
}

/** Binary messages that follow each other are one message. */
const BINARY = { opening: '', separator: '', closing: '' }
const JSON_RECORDS = { opening: '{"records":[', separator: ',', closing: '],"lines":[]}' }
const JSON_LINES = { opening: '{"records":[],"lines":[', separator: ',', closing: ']}' }

/** @returns no bytes for a record that is not there */
async function encodedRecord(
  context: BrokerContext,
  request: GetRecordsRequest,
  encoding: Encoding,
  options: CallOptions,
): Promise<Chunks> {
  const answer = await context.call(getRecords, request, options)
  if (encoding === 'binary') return encodeInPieces(getRecords.output, answer, encoding)
  const [record] = answer.records
  if (record !== undefined) return encodeInPieces(FoundRecordSchema, record, encoding)
  const chunks = new Chunks()
  for (const line of answer.lines) chunks.add(JSON.stringify(line))
  return chunks
}
