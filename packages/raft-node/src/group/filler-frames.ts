/**
 * Filler frames close a hole whose entries were abandoned, so that the log can be copied again. They take the hole's
 * indexes and offsets, and end in its chain value, so the entries after it stay valid.
 *
 * Replicas need not agree on the bounds of their holes. Every filler has the term and chain of the hole's last entry, so
 * any of them continues the log, and no leader has given that term to another entry at its index.
 */
import { type Hole, LogDamaged, type LogPosition, positionAfter } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload, sealFrameWithChain } from '@millrace/record'
import { plainBody } from './entry-frame.ts'

const RECORD_COUNT_MAX = 0xffff_ffff

/**
 * The fillers for the start of a hole. The first ones take all its offsets.
 *
 * @param givenUpAt index of the entry that has abandoned the hole
 */
export function fillerFrames(group: number, { before, last }: Hole, givenUpAt: LogIndex, countMax: number): Frame[] {
  const payload = new Uint8Array(8)
  new DataView(payload.buffer).setBigUint64(0, BigInt(givenUpAt), true)
  const { term, timestamp, chain } = last
  const frames: Frame[] = []
  for (let at = before; at.index < last.index && frames.length < countMax; at = positionAfter(frames.at(-1)!)) {
    const recordCount = Math.min(last.nextOffset - at.nextOffset, RECORD_COUNT_MAX)
    const position = { group, index: at.index + 1, term, baseOffset: at.nextOffset, timestamp, previousChain: at.chain }
    frames.push(sealFrameWithChain({ ...plainBody(FrameKind.filler, payload), recordCount }, position, chain))
  }
  return frames
}

/** @internal The index of the entry that has abandoned the one for which a filler stands. */
export function givenUpAtOf(filler: Frame): LogIndex {
  const payload = framePayload(filler)
  return Number(new DataView(payload.buffer, payload.byteOffset, payload.length).getBigUint64(0, true))
}

/** @internal The error for a reader of a filler. Only index and offset of its hole's start are exact. */
export function abandonedError(filler: Frame): LogDamaged {
  const { group, index, baseOffset } = filler.header
  const last = positionAfter(filler)
  const before: LogPosition = { ...last, index: index - 1, nextOffset: baseOffset }
  return new LogDamaged(group, { before, last }, true)
}
