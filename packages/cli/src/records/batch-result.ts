/** The outcome of appending one batch. */
import type { Appended } from '@millrace/client'
import { MillraceError, type Outcome } from '@millrace/record'
import { failedBatch } from './failed-batch.ts'
import type { InputRecord } from './record-input.ts'

export interface BatchResult {
  readonly stored: number
  /** Number of stored records per partition. */
  readonly partitions: ReadonlyMap<number, number>
  /** Total size of the stored values. */
  readonly bytes: number
  /** Number of failed records by outcome. */
  readonly failed: Readonly<Record<Outcome, number>>
  readonly error: unknown
}

/**
 * Appends a batch. Never rejects, because a batch may fail in part.
 *
 * @param append calls `appendMany`, whose error has each record's outcome in `results`
 */
export async function appendBatch(
  records: readonly InputRecord[],
  append: () => Promise<readonly Appended[]>,
): Promise<BatchResult> {
  try {
    return resultOf(records, await append(), undefined)
  } catch (error) {
    if (error instanceof MillraceError && 'results' in error && Array.isArray(error.results))
      return resultOf(records, error.results, error)
    // An append error without per-record `results` only counts the records, and does not say which are stored.
    const { stored, ...failed } = failedBatch(error, records.length)
    return { stored, partitions: new Map(), bytes: 0, failed, error }
  }
}

/** @param results one per record: where it was stored, or why it was not */
function resultOf(records: readonly InputRecord[], results: readonly unknown[], error: unknown): BatchResult {
  const partitions = new Map<number, number>()
  const failed: Record<Outcome, number> = { not_stored: 0, unknown: 0 }
  let stored = 0
  let bytes = 0
  for (const [at, { value }] of records.entries()) {
    const result = results[at]
    if (isAppended(result)) {
      partitions.set(result.partition, (partitions.get(result.partition) ?? 0) + 1)
      stored += 1
      bytes += value.length
    } else failed[result instanceof MillraceError ? result.outcome : 'unknown'] += 1
  }
  return { stored, partitions, bytes, failed, error }
}

function isAppended(result: unknown): result is Appended {
  return typeof result === 'object' && result !== null && !(result instanceof Error) && 'partition' in result
}
