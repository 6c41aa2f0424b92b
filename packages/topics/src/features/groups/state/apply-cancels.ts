/** Applies the cancellation of single records, and of the ranges that compaction has removed. */
import type { OffsetSpan } from '@millrace/proto'
import type { EndedRecords } from './change-effect.ts'
import type { ChangePosition } from './consumer-change.ts'
import type { RecordLedger } from './record-ledger.ts'

type Ledger = Pick<RecordLedger, 'past' | 'handOuts' | 'listed' | 'outcomes' | 'settleAs'>

/**
 * @param ended gets the record if a member held it
 * @returns whether this call cancelled the record
 */
export function applyCancel(ledger: Ledger, offset: number, at: ChangePosition, ended: EndedRecords[]): boolean {
  const handOut = ledger.handOuts.containing(offset)
  if (handOut !== undefined) {
    ledger.handOuts.release(handOut, offset)
    ended.push({ fence: handOut.fence, member: handOut.member, offsets: [offset], outcome: 'superseded' })
  } else if (!ledger.listed.delete(offset) && !mayCancel(ledger, offset, at)) return false
  ledger.settleAs('cancelled', offset)
  return true
}

/**
 * Settles the offsets that compaction has removed as `cancelled`, except for open or already settled records. A gap that
 * starts with the window is settled whole; others only up to the window's end.
 *
 * @returns the ranges that were settled
 */
export function applyGaps(
  { past, handOuts, outcomes }: Ledger,
  gaps: readonly OffsetSpan[],
  nextOffset: number,
): OffsetSpan[] {
  const lowest = gaps[0]?.[0] ?? nextOffset
  const held = [...handOuts.held.keys()].filter(offset => offset >= lowest).sort((a, b) => b - a)
  const cancelled: OffsetSpan[] = []
  for (const [first, end] of gaps) {
    for (let from = past.firstAbsent(first); from < end; ) {
      while (held.length > 0 && held.at(-1)! < from) held.pop()
      const reach = from === past.windowStart ? end : past.reach
      const limit = Math.min(end, reach, nextOffset)
      if (from >= limit) break
      const to = past.firstPresent(from, Math.min(limit, held.at(-1) ?? limit))
      if (to > from) {
        outcomes?.add('cancelled', from, to)
        past.addRange(from, to)
        cancelled.push([from, to])
      }
      from = past.firstAbsent(Math.max(to, from + 1))
    }
  }
  return cancelled
}

/** A record that is neither held nor listed must exist, be unsettled, and lie below the window's end. */
function mayCancel({ past }: Ledger, offset: number, { logStartOffset, nextOffset }: ChangePosition): boolean {
  const isThere = offset >= logStartOffset && offset < nextOffset && !past.has(offset)
  return isThere && offset < past.reach
}
