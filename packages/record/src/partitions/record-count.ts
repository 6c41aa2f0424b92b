type Count = number | bigint

interface CountedPartition {
  readonly logStartOffset: Count
  readonly highWatermark: Count
  readonly compaction?: { readonly endOffset: Count; readonly records: Count } | undefined
}

/** The number of records in a partition, excluding compaction gaps. */
export function recordCount({ logStartOffset, highWatermark, compaction }: CountedPartition): number {
  const { endOffset = 0, records = 0 } = compaction ?? {}
  return Math.max(0, Number(highWatermark) - Math.max(Number(logStartOffset), Number(endOffset) - Number(records)))
}
