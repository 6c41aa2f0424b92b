/**
 * Builds the GetRecords response, which may be hundreds of megabytes and must be complete, since a missing record means
 * that it was removed. Records are fetched one at a time. A large response takes two passes: one for its length, which
 * gRPC sends first and which lets clients detect truncation, and one as the client reads.
 */
import { ConsoleService, FoundRecordSchema, type GetRecordsRequest, type RecordAddress } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import type { CallRights } from '../../access/call-rights.ts'
import { Chunks, type Encoding, encodeSliced } from '../../base/slicing/encode-sliced.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkRequest } from '../../calls/check-request.ts'
import { findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { CallOptions } from '../../core/cluster/call-options.ts'
import type { EncodedAnswer } from './large-messages.ts'

const { getRecords } = ConsoleService.method

/**
 * Records fetched to compute the response length are cached up to this total size, instead of being fetched again for
 * sending.
 */
const KEPT_BYTES_MAX = 1_048_576
/** Memory reserved per call: one record's batch plus the encoded record. */
const HELD_BYTES = 2 * LIMITS.recordSetBytesMax
const MEMORY_WAIT_MS = 30_000

export interface RecordsCall extends CallOptions {
  readonly access: CallRights
  /** Fires when the response has been sent or the connection is lost. */
  readonly signal: AbortSignal
  readonly encoding: Encoding
}

/** @throws MillraceError THROTTLED and the errors of GetRecords */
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
  // The memory reservation is released automatically when the call ends.
  const hold = await access.held.waitToHold('answer', HELD_BYTES, { ms: MEMORY_WAIT_MS, signal })

  const encode = async (address: RecordAddress, call: CallOptions): Promise<Chunks> => {
    if (signal.aborted) throw new MillraceError('CANCELLED', 'the call was cancelled')
    await yieldIfDue()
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
      // Refetch without the caller's rate limit, which the first fetch of this record was already charged to.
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

/** Binary protobuf needs no brackets or separators between records: concatenated messages parse as one. */
const BINARY = { opening: '', separator: '', closing: '' }
const JSON_RECORDS = { opening: '{"records":[', separator: ',', closing: '],"lines":[]}' }
const JSON_LINES = { opening: '{"records":[],"lines":[', separator: ',', closing: ']}' }

/** @returns the encoded record; empty if it does not exist */
async function encodedRecord(
  context: BrokerContext,
  request: GetRecordsRequest,
  encoding: Encoding,
  options: CallOptions,
): Promise<Chunks> {
  const answer = await context.call(getRecords, request, options)
  if (encoding === 'binary') return encodeSliced(getRecords.output, answer, encoding)
  const [record] = answer.records
  if (record !== undefined) return encodeSliced(FoundRecordSchema, record, encoding)
  const chunks = new Chunks()
  for (const line of answer.lines) chunks.add(JSON.stringify(line))
  return chunks
}
