type Count = number | bigint

interface CountedPartition {
  readonly logStartOffset: Count
  readonly highWatermark: Count
  readonly compaction?: { readonly endOffset: Count; readonly records: Count } | undefined
}

/** The records of a partition, without its gaps. */
export function recordCount({ logStartOffset, highWatermark, compaction }: CountedPartition): number {
  const { endOffset = 0, records = 0 } = compaction ?? {}
  return Math.max(0, Number(highWatermark) - Math.max(Number(logStartOffset), Number(endOffset) - Number(records)))
}
