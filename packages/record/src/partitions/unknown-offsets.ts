/** Recognises a described partition of which no replica has answered. Its offsets are 0, and must not be shown as such. */
export function hasUnknownOffsets(partition: {
  readonly leaderNode: number
  readonly term: bigint
  readonly highWatermark: bigint
}): boolean {
  return partition.leaderNode === 0 && partition.term === 0n && partition.highWatermark === 0n
}

/** The fields to spread over a partition's JSON, which remove its counts if they are unknown. */
export function withoutUnknownOffsets(partition: Parameters<typeof hasUnknownOffsets>[0]): object {
  return hasUnknownOffsets(partition)
    ? { logStartOffset: undefined, highWatermark: undefined, scheduled: undefined }
    : {}
}
