/** The state of a stream in words. */
import { duration } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import type { Answer } from '../base/wire.ts'

export type StreamInfo = Answer<'StreamService', 'listStreams'>['streams'][number]

export function expiryText({ ttlSeconds, expireTime, createTime, retentionMs }: StreamInfo): string {
  const [ttlMs, keptMs] = [Number(ttlSeconds ?? Infinity) * 1_000, Number(retentionMs) || Infinity]
  const lifeMs = expireTime === undefined ? ttlMs : Number(expireTime) - Number(createTime)
  if (keptMs < lifeMs) return `with the topic’s retention of ${duration(keptMs)}`
  if (ttlSeconds !== undefined) return `${duration(ttlMs)} after its last use`
  return expireTime === undefined ? 'never' : clock(expireTime)
}

/** The CSS colour class of each stream state. */
export const STATE_TONES = { open: 'ok', closed: 'soft', abandoned: 'warn' } as const

export function stateOf({ isClosed, isAbandoned }: StreamInfo): keyof typeof STATE_TONES {
  return isAbandoned ? 'abandoned' : isClosed ? 'closed' : 'open'
}
