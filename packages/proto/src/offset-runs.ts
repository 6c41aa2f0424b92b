/** Run-length encoding of ascending offsets. */
import { create } from '@bufbuild/protobuf'
import { type OffsetRuns, OffsetRunsSchema } from './gen/millrace/v1alpha1/groups_pb.ts'

/** Maximum run length in the run-length encoding of offsets: a uint32. */
const RUN_MAX = 0xffff_ffff

/** @param offsets in ascending order */
export function encodeOffsets(offsets: readonly number[]): OffsetRuns {
  const runs: number[] = []
  let last: number | undefined
  // Use an index loop: the lists are long, and an iterator allocates for each offset.
  for (let i = 0; i < offsets.length; i++) {
    const offset = offsets[i]!
    if (last === undefined) runs.push(1)
    else if (offset === last + 1) runs[runs.length - 1]! += 1
    else {
      let gap = offset - last - 1
      // Run lengths have 32 bits, so split a longer offset gap with zero-length runs. Parked records may be that far
      // apart.
      for (; gap > RUN_MAX; gap -= RUN_MAX) runs.push(RUN_MAX, 0)
      runs.push(gap, 1)
    }
    last = offset
  }
  return create(OffsetRunsSchema, { first: BigInt(offsets[0] ?? 0), runs })
}

export function decodeOffsets(encoded: OffsetRuns | undefined): readonly number[] {
  const offsets: number[] = []
  let next = Number(encoded?.first ?? 0n)
  const runs = encoded?.runs ?? []
  for (let at = 0; at < runs.length; at++) {
    const length = runs[at]!
    if (at % 2 === 0) for (let i = 0; i < length; i++) offsets.push(next + i)
    next += length
  }
  return offsets
}

/** The offsets [from, to). */
export type OffsetSpan = readonly [from: number, to: number]

/** @param spans ascending, non-empty, non-overlapping offset ranges */
export function encodeSpans(spans: readonly OffsetSpan[]): OffsetRuns {
  const runs: number[] = []
  const push = (length: number): void => {
    let left = length
    for (; left > RUN_MAX; left -= RUN_MAX) runs.push(RUN_MAX, 0)
    runs.push(left)
  }
  for (const [at, [from, to]] of spans.entries()) {
    if (at > 0) push(from - spans[at - 1]![1])
    push(to - from)
  }
  return create(OffsetRunsSchema, { first: BigInt(spans[0]?.[0] ?? 0), runs })
}

/** Decodes run-length encoded offsets into ranges, merging adjacent ones. */
export function decodeSpans({ first, runs }: OffsetRuns): readonly OffsetSpan[] {
  const spans: OffsetSpan[] = []
  let next = Number(first)
  for (const [at, length] of runs.entries()) {
    if (at % 2 === 0 && length > 0) spans.push([spans.at(-1)?.[1] === next ? spans.pop()![0] : next, next + length])
    next += length
  }
  return spans
}

export function countOffsets(encoded: OffsetRuns | undefined): number {
  return (encoded?.runs ?? []).reduce((sum, length, at) => (at % 2 === 0 ? sum + length : sum), 0)
}
