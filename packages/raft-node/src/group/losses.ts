/** The part of a replicated state that remembers abandoned ranges, and how `lostRange` entries change it. Pure. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import type { Hole } from '@millrace/log-store'
import { type AbandonedRange as AbandonedRangeMessage, AbandonedRangeSchema } from '@millrace/proto'
import type { LogIndex } from '@millrace/raft-core'
import { type Frame, framePayload } from '@millrace/record'
import { covers, encodeLostRange, LOST_RANGE_BYTES, type LostRange } from './lost-range.ts'

/** @internal Unreadable entries that an operator has abandoned. */
export interface AbandonedRange extends LostRange {
  /** Offset of the first abandoned record. */
  readonly firstOffset: number
  /** Index of the `lostRange` entry. */
  readonly givenUpAt: LogIndex
  /** Replicas that were not asked for the entries, and may still have them. */
  readonly skippedReplicas: readonly number[]
  /** The cluster of those replicas. A restored cluster uses their ids again. */
  readonly clusterId: string
  /** Whether the state machine's jobs are held from the `lostRange` entry on. */
  readonly holds: boolean
}

/** @internal A state machine's knowledge of abandoned entries. Every change makes a new object. */
export interface Losses {
  /** In the order of their `lostRange` entries. */
  readonly ranges: readonly AbandonedRange[]
  /** Whether jobs wait for an operator, because they may repeat. */
  readonly isHeld: boolean
}

/** @internal The losses of a new state machine. */
export const NO_LOSSES: Losses = { ranges: [], isHeld: false }

/** The payload of a `lostRange` entry from feature level 21 on. */
export function encodeAbandonment(range: Omit<AbandonedRange, 'givenUpAt'>): Uint8Array {
  const details = toBinary(AbandonedRangeSchema, abandonedRangeMessage({ ...range, givenUpAt: 0 }))
  return Buffer.concat([encodeLostRange(range), details])
}

/** @internal Applies a `lostRange` entry. One that skips a failing entry, or is from below level 21, changes nothing. */
export function lossesAfter(losses: Losses, frame: Frame): Losses {
  const details = framePayload(frame).subarray(LOST_RANGE_BYTES)
  if (details.length === 0) return losses
  const range = { ...abandonedRangeOf(fromBinary(AbandonedRangeSchema, details)), givenUpAt: frame.header.index }
  return { ranges: [...losses.ranges, range], isHeld: range.holds }
}

/** The index of the entry by which all of a hole was abandoned, if it was. */
export function abandonedAt({ ranges }: Losses, hole: Hole): LogIndex | undefined {
  return ranges.find((_, at) => covers(ranges.slice(0, at + 1), hole))?.givenUpAt
}

/** @internal Converts a range to its stored form. */
export function abandonedRangeMessage(range: AbandonedRange): AbandonedRangeMessage {
  return create(AbandonedRangeSchema, {
    first: BigInt(range.first),
    last: BigInt(range.last),
    firstOffset: BigInt(range.firstOffset),
    nextOffset: BigInt(range.nextOffset),
    givenUpAt: BigInt(range.givenUpAt),
    skippedReplicas: [...range.skippedReplicas],
    clusterId: range.clusterId,
    holds: range.holds,
  })
}

/** @internal Converts a range from its stored form. */
export function abandonedRangeOf(message: AbandonedRangeMessage): AbandonedRange {
  return {
    first: Number(message.first),
    last: Number(message.last),
    firstOffset: Number(message.firstOffset),
    nextOffset: Number(message.nextOffset),
    givenUpAt: Number(message.givenUpAt),
    skippedReplicas: message.skippedReplicas,
    clusterId: message.clusterId,
    holds: message.holds,
  }
}
