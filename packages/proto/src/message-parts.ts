/**
 * Encodes messages as lists of buffers that reference their payload. Protobuf-es would copy the payload once per
 * nesting level.
 */
import { toBinary } from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { type AppendStreamRequest, AppendStreamRequestSchema } from './gen/millrace/v1alpha1/log_pb.ts'

/** Consecutive buffers of a message. They must not be changed until they are sent. */
export type MessageParts = readonly Uint8Array[]

const NOTHING = new Uint8Array(0)
/** Field numbers of ReadResponse and FrameBatch. */
const FRAMES_FIELD = 2
const BATCH_FRAMES_FIELD = 1
const BATCH_HIGH_WATERMARK_FIELD = 2

export function appendStreamRequestParts(request: AppendStreamRequest): MessageParts {
  const { recordSet } = request
  if (recordSet.length === 0) return [toBinary(AppendStreamRequestSchema, request)]
  const before = toBinary(AppendStreamRequestSchema, { ...request, recordSet: NOTHING })
  return [payloadHead(before, AppendStreamRequestSchema.field.recordSet.number, recordSet.length), recordSet]
}

/**
 * Encodes a ReadResponse with a FrameBatch.
 *
 * @param frames one or more complete frames, in order
 */
export function frameBatchParts(frames: readonly Uint8Array[], highWatermark: number): MessageParts {
  const length = frames.reduce((sum, frame) => sum + frame.length, 0)
  const head = payloadHead(NOTHING, BATCH_FRAMES_FIELD, length)
  const tail =
    highWatermark === 0
      ? NOTHING
      : new BinaryWriter().tag(BATCH_HIGH_WATERMARK_FIELD, WireType.Varint).uint64(highWatermark).finish()
  const outer = new BinaryWriter()
    .tag(FRAMES_FIELD, WireType.LengthDelimited)
    .uint32(head.length + length + tail.length)
    .raw(head)
    .finish()
  return tail.length === 0 ? [outer, ...frames] : [outer, ...frames, tail]
}

/** @returns `before`, followed by the tag and length of a payload field of `length` bytes */
export function payloadHead(before: Uint8Array, field: number, length: number): Uint8Array {
  return new BinaryWriter().raw(before).tag(field, WireType.LengthDelimited).uint32(length).finish()
}
