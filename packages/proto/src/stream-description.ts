/** A stream as a plain object. The SDK returns it and the command prints it as JSON. */
import type { StreamInfo } from './gen/millrace/v1alpha1/streams_pb.ts'

export interface StreamDescription {
  readonly name: string
  readonly partition: number
  readonly contentType: string
  /** Its end. */
  readonly offset: string
  readonly closed: boolean
  /** It is closed because its writer has lost its lease. */
  readonly abandoned: boolean
  /** The size of its data, without what a fork inherits. Undefined for streams from before feature level 17. */
  readonly bytes: number | undefined
  readonly ttlMs: number | undefined
  /** All times are milliseconds since 1970. */
  readonly expireTime: number | undefined
  readonly createTime: number
  /** The time of its newest record. */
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
