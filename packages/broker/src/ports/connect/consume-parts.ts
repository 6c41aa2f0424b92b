/**
 * Encodes the responses of Consume as lists of buffers. Frames are referenced. Single records, of which a member with
 * keys gets thousands a second, are written directly, because protobuf-es converts each 64-bit field slowly.
 */
import { toBinary } from '@bufbuild/protobuf'
import { WireType } from '@bufbuild/protobuf/wire'
import {
  type ConsumeEvent,
  ConsumeEventSchema,
  type ConsumeResponse,
  ConsumeResponseSchema,
  HandedOutSchema,
  type ReadRecord,
  ReadRecordSchema,
} from '@millrace/proto'
import { type MessageParts, payloadHead } from '@millrace/proto/message-parts'
import { ByteSink } from '@millrace/record'

const NOTHING = new Uint8Array(0)
const FIELDS = ReadRecordSchema.field
/** Room for a plain record's numbers, tags and a usual content type. */
const RECORD_HEAD_BYTES = 64

/** If the response has a hand-out, its events are written last, regardless of field order. */
export function consumeResponseParts(response: ConsumeResponse): MessageParts {
  if (!response.events.some(({ event }) => event.case === 'handedOut'))
    return [toBinary(ConsumeResponseSchema, response)]
  return [toBinary(ConsumeResponseSchema, { ...response, events: [] }), ...response.events.flatMap(eventParts)]
}

/** Encodes one item of `ConsumeResponse.events`. */
function eventParts(event: ConsumeEvent): MessageParts {
  const { number } = ConsumeResponseSchema.field.events
  const { case: name, value } = event.event
  if (name !== 'handedOut') {
    const whole = toBinary(ConsumeEventSchema, event)
    return [payloadHead(NOTHING, number, whole.length), whole]
  }
  const { frames } = value
  const records = encodeRecords(value.records)
  const others = toBinary(HandedOutSchema, { ...value, frames: NOTHING, records: [] })
  const inner = payloadHead(others, HandedOutSchema.field.frames.number, frames.length)
  const innerLength = inner.length + frames.length + records.length
  const own = toBinary(ConsumeEventSchema, { ...event, event: { case: undefined } })
  const head = payloadHead(own, ConsumeEventSchema.field.handedOut.number, innerLength)
  const heads = Buffer.concat([payloadHead(NOTHING, number, head.length + innerLength), head, inner])
  return [heads, frames, records].filter(part => part.length > 0)
}

/** Encodes all items of `HandedOut.records`. */
function encodeRecords(records: readonly ReadRecord[]): Uint8Array {
  if (records.length === 0) return NOTHING
  const { number } = HandedOutSchema.field.records
  const sink = new ByteSink(
    records.reduce((sum, { key, value }) => sum + RECORD_HEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0), 0),
  )
  const head = new ByteSink(RECORD_HEAD_BYTES)
  for (const record of records) {
    head.clear()
    const rest = isPlain(record) ? writeHead(head, record) : toBinary(ReadRecordSchema, record)
    writeLength(sink, number, head.length + rest.length)
    sink.append(head.view())
    sink.append(rest)
  }
  return sink.view()
}

/** Whether the record has only the fields that {@link writeHead} knows. */
function isPlain(record: ReadRecord): boolean {
  for (const _name in record.headers) return false
  const { headerList, scheduledFor, id, partOf, isControl, $unknown } = record
  return headerList.length === 0 && !isControl && (scheduledFor ?? id ?? partOf ?? $unknown) === undefined
}

/** Writes a plain record up to the bytes of its value. @returns those bytes */
function writeHead(sink: ByteSink, { offset, timestamp, createTime, key, value, contentType }: ReadRecord): Uint8Array {
  writeNumber(sink, FIELDS.offset.number, offset)
  writeNumber(sink, FIELDS.timestamp.number, timestamp)
  writeNumber(sink, FIELDS.createTime.number, createTime)
  if (contentType !== '') {
    writeLength(sink, FIELDS.contentType.number, Buffer.byteLength(contentType))
    sink.text(contentType)
  }
  if (key !== undefined) {
    writeLength(sink, FIELDS.key.number, key.length)
    sink.append(key)
  }
  if (value !== undefined) writeLength(sink, FIELDS.value.number, value.length)
  return value ?? NOTHING
}

/** @param value an offset or a time, so a safe integer from 0 on */
function writeNumber(sink: ByteSink, field: number, value: bigint): void {
  sink.varint((field << 3) | WireType.Varint)
  sink.varint(Number(value))
}

function writeLength(sink: ByteSink, field: number, length: number): void {
  sink.varint((field << 3) | WireType.LengthDelimited)
  sink.varint(length)
}
