/**
 * Applies dead letters. The flag and the outbox item change in one entry, so a parking gets at most one letter whichever
 * leader proposes it, and no record is dropped without its letter.
 */
import type { ChangePosition, Letter } from './consumer-change.ts'
import { lacksLetter } from './listed-records.ts'
import type { RecordLedger } from './record-ledger.ts'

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
    if (record === undefined || !lacksLetter(record) || (record.parkedMs ?? 0) !== parkedMs) continue
    ledger.listed.set(offset, { ...record, hasLetter: true })
    if (records === undefined) continue
    at.onLetter?.({ group, offset }, records)
    if (!drop) continue
    ledger.listed.delete(offset)
    ledger.settleAs('dropped', offset)
    dropped.push(offset)
  }
  return dropped
}
