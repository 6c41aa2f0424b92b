/**
 * Encodes the responses of Consume as lists of buffers. Frames are referenced. Single records, of which a member with
 * keys gets thousands a second, are written directly, because protobuf-es converts each 64-bit field slowly.
 */
import { toBinary } from '@bufbuild/protobuf'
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
import { ByteSink, WireType } from '@millrace/record'

const NOTHING = new Uint8Array(0)
const FIELDS = ReadRecordSchema.field
const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER)

/** The encoded records of one hand-out, and the current record up to its value. Both are empty between calls. */
const items = new ByteSink()
const head = new ByteSink()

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
  const outer = payloadHead(own, ConsumeEventSchema.field.handedOut.number, innerLength)
  const heads = Buffer.concat([payloadHead(NOTHING, number, outer.length + innerLength), outer, inner])
  return [heads, frames, records].filter(part => part.length > 0)
}

/** Encodes all items of `HandedOut.records`. */
function encodeRecords(records: readonly ReadRecord[]): Uint8Array {
  if (records.length === 0) return NOTHING
  try {
    for (const record of records) {
      if (isPlain(record)) writePlain(record)
      else writeItem(toBinary(ReadRecordSchema, record))
    }
    // The sink may have borrowed a far larger buffer, which a stalled member would retain.
    return items.view().slice()
  } finally {
    items.clear()
  }
}

/** Whether the record has only the fields and numbers that {@link writePlain} can write. */
function isPlain(record: ReadRecord): boolean {
  for (const _name in record.headers) return false
  const { offset, timestamp, createTime, headerList, scheduledFor, id, partOf, isControl, $unknown } = record
  if (headerList.length > 0 || isControl || (scheduledFor ?? id ?? partOf ?? $unknown) !== undefined) return false
  return isSafe(offset) && isSafe(timestamp) && isSafe(createTime)
}

function isSafe(value: bigint): boolean {
  return value >= 0n && value <= SAFE_MAX
}

function writePlain({ offset, timestamp, createTime, key, value, contentType }: ReadRecord): void {
  writeNumber(FIELDS.offset.number, offset)
  writeNumber(FIELDS.timestamp.number, timestamp)
  writeNumber(FIELDS.createTime.number, createTime)
  if (contentType !== '') {
    writeLength(head, FIELDS.contentType.number, Buffer.byteLength(contentType))
    head.text(contentType)
  }
  if (key !== undefined) {
    writeLength(head, FIELDS.key.number, key.length)
    head.append(key)
  }
  if (value !== undefined) writeLength(head, FIELDS.value.number, value.length)
  writeItem(value ?? NOTHING)
}

/** Moves the content of `head`, followed by `rest`, into a new item. */
function writeItem(rest: Uint8Array): void {
  writeLength(items, HandedOutSchema.field.records.number, head.length + rest.length)
  items.append(head.view())
  items.append(rest)
  head.clear()
}

function writeNumber(field: number, value: bigint): void {
  head.varint((field << 3) | WireType.varint)
  head.varint(Number(value))
}

function writeLength(sink: ByteSink, field: number, length: number): void {
  sink.varint((field << 3) | WireType.bytes)
  sink.varint(length)
}
