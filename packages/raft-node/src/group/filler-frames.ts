/**
 * Filler frames close a hole whose entries were abandoned, so that the log can be copied again. They take the hole's
 * indexes and offsets, and end in its chain value, so the entries after it stay valid.
 *
 * Replicas need not agree on the bounds of their holes. Every filler has the term and chain of the hole's last entry, so
 * any of them continues the log, and no leader has given that term to another entry at its index. Only the ends of a
 * run of fillers are the same in all logs.
 */
import { type GroupLog, type Hole, LogDamaged, type LogPosition, positionAfter } from '@millrace/log-store'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload, sealFrameWithChain } from '@millrace/record'
import { plainBody } from './entry-frame.ts'

const RECORD_COUNT_MAX = 0xffff_ffff
/** Maximum fillers that are sent together, which is below the 1 MiB of an append. */
const RUN_FILLERS_MAX = 8_192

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

/** Whether the last of these frames is a filler. */
export function endsInFiller(frames: readonly Frame[]): boolean {
  return frames.at(-1)?.header.kind === FrameKind.filler
}

/**
 * Shortens or extends the frames of an append, so that it does not end inside a run of fillers. Another leader could
 * not continue the follower's log from there. A run that is too long for one append is split nevertheless.
 *
 * @throws LogError
 */
export async function withWholeRuns(log: GroupLog, frames: readonly Frame[]): Promise<readonly Frame[]> {
  const runStart = frames.findLastIndex(({ header }) => header.kind !== FrameKind.filler) + 1
  if (runStart > 0) return frames.slice(0, runStart)
  let run = frames
  while (run.length < RUN_FILLERS_MAX) {
    const { header, bytes } = run.at(-1)!
    if (header.index === log.end.index) break
    const next = await log.read(header.index + 1, log.end.index + 1, (RUN_FILLERS_MAX - run.length) * bytes.length)
    const runEnd = next.findIndex(frame => frame.header.kind !== FrameKind.filler)
    if (runEnd >= 0) return [...run, ...next.slice(0, runEnd)]
    run = [...run, ...next]
  }
  return run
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
