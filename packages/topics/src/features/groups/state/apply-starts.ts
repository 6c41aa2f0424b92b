/** Applies the hand-outs of a consumer group's change. */
import { invariants } from '@millrace/record'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import { isRun } from '../tables/offset-run.ts'
import type { ChangePosition, HandOutStart } from './consumer-change.ts'
import { HandOutRecords, type OpenRecord } from './hand-out-records.ts'
import { copyOf, type HandOut } from './hand-out-table.ts'
import type { RecordLedger } from './record-ledger.ts'

type Ledger = Pick<RecordLedger, 'past' | 'handOuts' | 'listed' | 'isFree' | 'areFree'>

/**
 * Whether a hand-out is valid: its offsets ascend, none is held, parked or settled, and it respects the limits on open
 * records and the window's end.
 */
export function isValidStart(ledger: Ledger, { offsets, locks }: HandOutStart, at: ChangePosition): boolean {
  if (offsets.length === 0 || offsets.length !== locks.length) return false
  const listed = ledger.listed.all
  const { reach } = ledger.past
  let open = ledger.handOuts.held.size + listed.size
  if (isRun(offsets) && open + offsets.length <= CONSUMER_LIMITS.openMax) {
    const from = offsets[0]!
    const to = from + offsets.length
    if (from >= at.logStartOffset && to <= Math.min(at.nextOffset, reach) && ledger.areFree(from, to)) return true
  }
  let last = -1
  for (const offset of offsets) {
    // Retention removed the record after the leader had planned the hand-out.
    if (offset < at.logStartOffset) continue
    const isListed = listed.get(offset)?.dueMs !== undefined
    if (offset <= last || offset >= at.nextOffset || (!isListed && !ledger.isFree(offset))) return false
    if (offset >= reach) return false
    if (!isListed && ++open > CONSUMER_LIMITS.openMax) return false
    last = offset
  }
  return true
}

/** @returns undefined if retention has removed all records of the hand-out */
export function applyStart(
  { handOuts, listed }: Pick<Ledger, 'handOuts' | 'listed'>,
  { member, leaseMs, offsets, locks }: HandOutStart,
  logStartOffset: number,
  nextFence: () => number,
): HandOut | undefined {
  // Offsets are ascending, so retention has removed a prefix.
  const removed = offsets.findIndex(offset => offset >= logStartOffset)
  if (removed === -1) return undefined
  const left = removed === 0 ? offsets : offsets.slice(removed)
  const tried = new Map<number, Pick<OpenRecord, 'attempts' | 'deaths'>>()
  if (listed.all.size > 0) {
    for (const offset of left) {
      const record = listed.all.get(offset)
      if (record === undefined) continue
      listed.delete(offset)
      const { attempts, deaths } = record
      if (attempts + deaths > 0) tried.set(offset, { attempts, deaths })
    }
  }
  const records = new HandOutRecords(left, removed === 0 ? locks : locks.slice(removed), tried)
  const handOut = { fence: nextFence(), member, leaseMs, records }
  invariants?.check(!handOuts.all.has(handOut.fence), 'each hand-out has a new fence')
  handOuts.add(handOut)
  return copyOf(handOut)
}
