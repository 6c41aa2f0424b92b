/** The answer to a search for the control records of streams. */
import type { PartitionOffsets } from './gen/millrace/v1alpha1/log_pb.ts'

/** @param end of the search. A node of an earlier version ignores the question, and has no control records up to there */
export function controlPage(
  { controlOffsets, controlNext, gapBounds }: PartitionOffsets,
  end: number,
): { readonly offsets: readonly number[]; readonly gapBounds: readonly number[]; readonly nextOffset: number } {
  return {
    offsets: controlOffsets.map(Number),
    gapBounds: gapBounds.map(Number),
    nextOffset: Number(controlNext) || end,
  }
}
