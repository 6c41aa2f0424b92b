/** Decodes the response to a search for the control records of streams. */
import type { PartitionOffsets } from './gen/millrace/v1alpha1/log_pb.ts'

/**
 * @param end end offset of the search for control records. A node that predates them returns no result, which is read
 * as "none up to `end`"
 */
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
