/** A stream as a plain object. The SDK returns it and the command prints it as JSON. */
import type { StreamInfo } from './gen/millrace/v1alpha1/streams_pb.ts'

/** A stream's settings and current state. */
export interface StreamDescription {
  /** The stream's name, which is unique within its topic. */
  readonly name: string
  /** The partition that stores the stream's records. */
  readonly partition: number
  /** The media type of the stream's data, set at its creation. */
  readonly contentType: string
  /** The offset of the stream's current end. */
  readonly offset: string
  /** Whether the stream has ended, and accepts no more appends. */
  readonly closed: boolean
  /** Whether the stream was closed because its writer lost its lease. */
  readonly abandoned: boolean
  /**
   * The size of the stream's data, excluding data that a fork inherits. Undefined for streams from before feature level
   * 17.
   */
  readonly bytes: number | undefined
  /** How long the stream lasts without a read or write. Undefined if it was created without `ttlMs`. */
  readonly ttlMs: number | undefined
  /** When the stream expires. Like all times here, in milliseconds since 1970. */
  readonly expireTime: number | undefined
  /** When the stream was created, in milliseconds since 1970. */
  readonly createTime: number
  /** The time of the stream's newest record. */
  readonly updateTime: number
}

export function streamDescription(info: StreamInfo): StreamDescription {
  const { name, partition, contentType, offset, ttlSeconds, expireTime } = info
  return {
    name,
    partition,
    contentType,
    offset,
    closed: info.isClosed,
    abandoned: info.isAbandoned,
    bytes: info.bytes === undefined ? undefined : Number(info.bytes),
    ttlMs: ttlSeconds === undefined ? undefined : Number(ttlSeconds) * 1_000,
    expireTime: expireTime === undefined ? undefined : Number(expireTime),
    createTime: Number(info.createTime),
    updateTime: Number(info.updateTime),
  }
}
