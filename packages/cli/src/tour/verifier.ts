/**
 * Verifies the tour by comparing the lines that were expected, acknowledged and read. Tests inject each kind of fault.
 *
 * Lines are sent to each partition in ascending sequence, so order is preserved exactly if sequence numbers rise with
 * offsets.
 */
import { createHash } from 'node:crypto'
import type { LedgerEntry } from './ledger.ts'

export interface Evidence {
  /** Digest of each line that `millrace tour` appends, by sequence number. */
  readonly expected: readonly string[]
  /** The records that the producer of `millrace tour` logged as acknowledged, in that order. */
  readonly acknowledged: readonly LedgerEntry[]
  /** The records that the consumer of `millrace tour` logged, in read order. Partitions may be interleaved. */
  readonly read: readonly LedgerEntry[]
}

export interface Verdict {
  readonly linesExpected: number
  /** Number of input lines whose append was acknowledged. */
  readonly linesAppended: number
  /** Number of records that were read back. */
  readonly linesRead: number
  /** Number of records that were read back as duplicates. */
  readonly duplicates: number
  /** Number of records that were acknowledged but not read back. */
  readonly missing: number
  /** Number of records whose content is corrupt or unknown. */
  readonly changed: number
  /** Number of records whose sequence number does not rise with the offset in their partition. */
  readonly outOfOrder: number
  /** Number of records that were read at another partition or offset than was acknowledged. */
  readonly moved: number
  /** Number of gaps between consecutive offsets. */
  readonly offsetGaps: number
  /** SHA-256 over all records of `millrace tour` in sequence order, as expected and as read. */
  readonly hashExpected: string
  readonly hashRead: string
  readonly ok: boolean
}

export function verify(evidence: Evidence): Verdict {
  const { expected, acknowledged, read } = evidence
  const acknowledgedAt = new Map(acknowledged.map(entry => [entry.sequence, entry]))
  const readOnce = firstReads(read)
  const counts = {
    linesExpected: expected.length,
    linesAppended: acknowledgedAt.size,
    linesRead: read.length,
    duplicates: read.length - readOnce.size - read.filter(entry => entry.sequence < 0).length,
    missing: [...acknowledgedAt.keys()].filter(sequence => !readOnce.has(sequence)).length,
    changed: read.filter(entry => expected[entry.sequence] !== entry.digest).length,
    moved: acknowledged.filter(entry => isElsewhere(entry, readOnce.get(entry.sequence))).length,
    ...orderOf(read),
    hashExpected: hashOf(expected),
    hashRead: hashOf([...readOnce.values()].toSorted((a, b) => a.sequence - b.sequence).map(entry => entry.digest)),
  }
  return { ...counts, ok: isFaultless(counts) }
}

function isFaultless(counts: Omit<Verdict, 'ok'>): boolean {
  const faults = [counts.duplicates, counts.missing, counts.changed, counts.outOfOrder, counts.moved, counts.offsetGaps]
  return (
    counts.linesExpected > 0 &&
    counts.linesAppended === counts.linesExpected &&
    counts.linesRead === counts.linesExpected &&
    faults.every(count => count === 0) &&
    counts.hashRead === counts.hashExpected
  )
}

function firstReads(read: readonly LedgerEntry[]): Map<number, LedgerEntry> {
  const first = new Map<number, LedgerEntry>()
  for (const entry of read) if (entry.sequence >= 0 && !first.has(entry.sequence)) first.set(entry.sequence, entry)
  return first
}

function isElsewhere(acknowledged: LedgerEntry, read: LedgerEntry | undefined): boolean {
  return read !== undefined && (read.partition !== acknowledged.partition || read.offset !== acknowledged.offset)
}

/** Counts out-of-order sequence numbers and offset gaps within each partition. */
function orderOf(read: readonly LedgerEntry[]): { outOfOrder: number; offsetGaps: number } {
  const last = new Map<number, LedgerEntry>()
  let outOfOrder = 0
  let offsetGaps = 0
  for (const entry of read) {
    const before = last.get(entry.partition)
    if (before !== undefined && entry.sequence <= before.sequence) outOfOrder += 1
    if (entry.offset !== (before === undefined ? 0 : before.offset + 1)) offsetGaps += 1
    last.set(entry.partition, entry)
  }
  return { outOfOrder, offsetGaps }
}

function hashOf(digests: readonly string[]): string {
  const hash = createHash('sha256')
  for (const digest of digests) hash.update(digest)
  return hash.digest('hex')
}
