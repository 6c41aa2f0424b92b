/**
 * Kafka consumers receive records with their producer's compression. Each frame is compressed once for all readers:
 * results go into an LRU cache, and concurrent readers share one compression.
 */
import { COMPRESSIONS, type Compression, compressBatch } from '@millrace/kafka'
import { type Frame, FrameRecords, kafkaCompressionOf, zstdSupported } from '@millrace/record'
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { kafkaBatchesOf, type SentBatch } from '../record-conversion.ts'

const KEPT_BYTES_MAX = 32 * 1_048_576
/** Estimated overhead of a cache entry, excluding its batches. */
const ENTRY_BYTES = 768
/** Fixed CPU cost of starting a compression, as the number of record bytes that could be converted in that time. */
const START_COST_BYTES = 2_048
/** Clients that send an earlier version of Fetch do not know zstd. */
const ZSTD_VERSION = 10

/** How the records of a frame are sent in the answer to a Fetch of this version. @throws MillraceError CORRUPT_BATCH */
export function sentCompression(frame: Frame, version: number): Compression {
  const noted = COMPRESSIONS[kafkaCompressionOf(new FrameRecords(frame).setBytes)] ?? 'none'
  return noted === 'zstd' && (version < ZSTD_VERSION || !zstdSupported) ? 'none' : noted
}

interface Kept {
  readonly batches: readonly SentBatch[]
  readonly bytes: number
}

export class CompressedFrames {
  readonly #bytesMax: number
  /** Cached compressed batches, least recently used first. */
  readonly #kept = new Map<string, Kept>()
  readonly #running = new Map<string, Promise<readonly SentBatch[]>>()
  #bytes = 0

  constructor(bytesMax: number = KEPT_BYTES_MAX) {
    this.#bytesMax = bytesMax
  }

  /**
   * Returns all records of a committed frame as compressed batches. Clients skip those before their fetch offset.
   *
   * @param compression the producer's compression, as recorded in the frame
   * @throws MillraceError CORRUPT_BATCH
   */
  async batchesOf(frame: Frame, compression: Compression): Promise<readonly SentBatch[]> {
    // The cache key needs offset and checksum, because compacted frames have no log index and change with each fold.
    // `headerCrc` would not do: it is the same for all frames whose chain begins at 0.
    const { group, index, baseOffset, chain } = frame.header
    const key = `${group}/${index}/${baseOffset}/${chain}`
    const kept = this.#kept.get(key)
    if (kept !== undefined) {
      this.#kept.delete(key)
      this.#kept.set(key, kept)
      return kept.batches
    }
    const running = this.#running.get(key)
    if (running !== undefined) return await running
    const started = compress(frame, compression)
    this.#running.set(key, started)
    try {
      const batches = await started
      this.#keep(key, batches)
      return batches
    } finally {
      this.#running.delete(key)
    }
  }

  #keep(key: string, batches: readonly SentBatch[]): void {
    const bytes = batches.reduce((sum, batch) => sum + batch.bytes.length, ENTRY_BYTES)
    this.#kept.set(key, { batches, bytes })
    this.#bytes += bytes
    if (this.#bytes <= this.#bytesMax) return
    // Evict an eighth at a time: finding a Map's oldest entry requires skipping all entries deleted before it.
    for (const [oldest, entry] of this.#kept) {
      if (this.#bytes <= this.#bytesMax * (7 / 8)) return
      this.#kept.delete(oldest)
      this.#bytes -= entry.bytes
    }
  }
}

async function compress(frame: Frame, compression: Compression): Promise<readonly SentBatch[]> {
  const batches: SentBatch[] = []
  await yieldIfDue()
  for (const { bytes: plain, nextOffset, costBytes } of kafkaBatchesOf(frame, frame.header.baseOffset)) {
    await yieldIfDue()
    const bytes = await compressBatch(plain, compression, yieldIfDue)
    batches.push({ bytes, nextOffset, costBytes: costBytes + START_COST_BYTES })
    await yieldIfDue()
  }
  return batches
}
