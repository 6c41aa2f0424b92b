/**
 * Applies dead letters. The flag and the outbox item change in one entry, so a parking gets at most one letter whichever
 * leader proposes it, and no record is dropped without its letter.
 *
 * A job of an unfinished flow gets its letter without being dropped. A later `Letter` without records drops it.
 */
import { ClosedFlowSchema, storedLevel } from '@millrace/proto'
import type { ChangePosition, Letter } from './consumer-change.ts'
import { lacksLetter } from './listed-records.ts'
import type { RecordLedger } from './record-ledger.ts'

/** From this feature level on, a `Letter` can drop a record that has had its letter. */
export const LATE_DROP_LEVEL: number = storedLevel(ClosedFlowSchema.field.keepsOpen)

/** @returns the offsets of the dropped records */
export function applyLetters(
  ledger: Pick<RecordLedger, 'listed' | 'settleAs'>,
  group: number,
  letters: readonly Letter[],
  at: ChangePosition,
): readonly number[] {
  const dropped: number[] = []
  for (const { offset, parkedMs, records, drop } of letters) {
    const record = ledger.listed.all.get(offset)
    if (record === undefined || record.dueMs !== undefined || (record.parkedMs ?? 0) !== parkedMs) continue
    if (lacksLetter(record)) {
      ledger.listed.set(offset, { ...record, hasLetter: true })
      if (records === undefined) continue
      at.onLetter?.({ group, offset }, records)
    } else if (records !== undefined || (at.level ?? 0) < LATE_DROP_LEVEL) continue
    if (!drop) continue
    ledger.listed.delete(offset)
    ledger.settleAs('dropped', offset)
    dropped.push(offset)
  }
  return dropped
}
