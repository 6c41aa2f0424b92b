import type { SoughtPartition } from './gen/millrace/v1alpha1/groups_pb.ts'

/** A partition's part of the answer to a seek, without the counts that are 0. */
export function plainSought({ partition, from, to, kept, skipped }: SoughtPartition): {
  readonly partition: number
  readonly from: number
  readonly to: number
  readonly kept?: number
  readonly skipped?: number
} {
  return {
    partition,
    from: Number(from),
    to: Number(to),
    ...(kept > 0n && { kept: Number(kept) }),
    ...(skipped > 0n && { skipped: Number(skipped) }),
  }
}
