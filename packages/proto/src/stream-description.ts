/** A stream as a plain object. The SDK returns it and the command prints it as JSON. */
import type { StreamInfo } from './gen/millrace/v1alpha1/streams_pb.ts'

/** A stream's settings and current state. */
export interface StreamDescription {
  readonly name: string
  readonly partition: number
  readonly contentType: string
  /** The offset of the stream's current end. */
  readonly offset: string
  readonly closed: boolean
  /** Whether the stream was closed because its writer lost its lease. */
  readonly abandoned: boolean
  /**
   * The size of the stream's data, excluding data that a fork inherits. Undefined for streams from before feature level
   * 17.
   */
  readonly bytes: number | undefined
  readonly ttlMs: number | undefined
  /** When the stream expires. Like all times here, in milliseconds since 1970. */
  readonly expireTime: number | undefined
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
