/** A stream as a plain object. The SDK returns it and the command prints it as JSON. */
import type { StreamInfo } from './gen/millrace/v1alpha1/streams_pb.ts'

export interface StreamDescription {
  readonly name: string
  readonly partition: number
  readonly contentType: string
  /** Its end. */
  readonly offset: string
  readonly closed: boolean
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
    ttlMs: ttlSeconds === undefined ? undefined : Number(ttlSeconds) * 1_000,
    expireTime: expireTime === undefined ? undefined : Number(expireTime),
    createTime: Number(info.createTime),
    updateTime: Number(info.updateTime),
  }
}
