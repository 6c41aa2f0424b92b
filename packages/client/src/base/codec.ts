/**
 * Codecs convert values and keys to and from bytes. A codec never receives `null`: a null value is a tombstone, and a
 * null key means that the record has no key.
 */
import { type DescMessage, fromBinary, type MessageShape, toBinary } from '@bufbuild/protobuf'

/** Turns values of type `T` into bytes and back. */
export interface Codec<T> {
  /** Media type stored with each value. An empty string stores no media type. */
  readonly contentType: string
  /** Encodes a value. A returned string is stored as UTF-8. Returned bytes are copied, so the array may be reused. */
  encode(value: T & {}): Uint8Array | string
  /**
   * Decodes a value.
   * @param bytes a view into the batch; retaining the view keeps the whole batch in memory
   */
  decode(bytes: Uint8Array): T
}

/** A decoder that throws on invalid UTF-8. */
export const strictUtf8: { decode(bytes: Uint8Array): string } = new TextDecoder('utf-8', {
  fatal: true,
  ignoreBOM: true,
})

/** Codec for strings, stored as UTF-8. Decoding fails on invalid UTF-8. */
export const text: Codec<string> = {
  contentType: 'text/plain; charset=utf-8',
  encode: value => value,
  decode: bytes => strictUtf8.decode(bytes),
}

/**
 * Codec for raw bytes. A decoded value is a view into its batch: copy it if you keep it, or the batch stays in memory.
 */
export const bytes: Codec<Uint8Array> = {
  contentType: 'application/octet-stream',
  encode: value => value,
  decode: value => value,
}

/** Creates a codec for messages of a protobuf-es schema, in the binary format. */
export function protobuf<Desc extends DescMessage>(schema: Desc): Codec<MessageShape<Desc>> {
  return {
    contentType: `application/protobuf; messageType="${schema.typeName}"`,
    encode: value => toBinary(schema, value),
    decode: value => fromBinary(schema, value),
  }
}

/** Widens a codec's type to include `null`, for a topic with tombstones. */
export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  return codec as Codec<T | null>
}
