/** The state of a stream in words. */
import { duration } from '../base/quantities.ts'
import { clock } from '../base/time.ts'
import type { Answer } from '../base/wire.ts'

export type StreamInfo = Answer<'StreamService', 'listStreams'>['streams'][number]

export function expiryText({ ttlSeconds, expireTime }: StreamInfo): string {
  if (ttlSeconds !== undefined) return `${duration(Number(ttlSeconds) * 1_000)} after its last use`
  return expireTime === undefined ? 'never' : clock(expireTime)
}
