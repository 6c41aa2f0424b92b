/** Applies the ends of hand-outs, and what operators do with the records that have failed. */

import { CONSUMER_LIMITS, NO_LOCK } from '../tables/consumer-limits.ts'
import type { EndedRecords } from './change-effect.ts'
import type { ChangePosition, HandOutEnd, Release } from './consumer-change.ts'
import type { OpenRecord } from './hand-out-records.ts'
import type { HandOut } from './hand-out-table.ts'
import { keyMarksOf } from './key-marks.ts'
import type { RecordLedger } from './record-ledger.ts'

type Ledger = Pick<RecordLedger, 'past' | 'handOuts' | 'listed' | 'outcomes' | 'settleAs'>

/**
 * @param ended gets the records whose hand-outs have ended, in the order in which their members must hear of it
 * @returns whether the hand-out still had one of the records
 */
export function applyEnd(
  ledger: Ledger,
  group: number,
  end: HandOutEnd,
  at: ChangePosition,
  ended: EndedRecords[],
): boolean {
  const handOut = ledger.handOuts.all.get(end.fence)
  if (handOut === undefined) return false
  const { records } = handOut
  const offsets = end.offsets === undefined ? records.offsets() : records.among(end.offsets)
  if (offsets.length === 0) return false
  if (end.results !== undefined)
    at.onResults?.({ group, fence: end.fence, offset: offsets[0]!, lock: records.lockOf(offsets[0]!)! }, end.results)
  if (end.outcome === 'done') finish(ledger, handOut, offsets)
  else {
    const failed = fail(ledger, handOut, offsets, end, at)
    // Revoke the later records first, because a member continues with the key once it is notified of the failed one.
    if (failed.size > 0) ended.push(...revokeLater(ledger, failed, at))
  }
  ended.push({ fence: end.fence, member: handOut.member, offsets, outcome: end.outcome })
  return true
}

/** Retries or drops parked records, frees their keys, or makes pending retries due. */
export function applyRelease(ledger: Pick<Ledger, 'listed' | 'settleAs'>, release: Release, timeMs: number): void {
  const { listed } = ledger
  for (const offset of release.offsets) {
    const record = listed.all.get(offset)
    if (record === undefined) continue
    const isParked = record.dueMs === undefined
    if (release.waiting === true) {
      if (!isParked) listed.set(offset, { ...record, dueMs: timeMs, waitMs: 0 })
      continue
    }
    if (!isParked) continue
    const { blocksKey: _, ...unblocked } = record
    if (release.freesKey === true) listed.set(offset, unblocked)
    else if (release.drop) {
      listed.delete(offset)
      ledger.settleAs('dropped', offset)
    } else listed.set(offset, { ...unblocked, attempts: 0, deaths: 0, dueMs: timeMs, waitMs: 0, parkedMs: undefined })
  }
}

function finish({ handOuts, past, outcomes }: Ledger, handOut: HandOut, offsets: readonly number[]): void {
  outcomes?.noteDone(offsets)
  if (handOuts.releaseRun(handOut, offsets)) {
    past.addRange(offsets[0]!, offsets[0]! + offsets.length)
    return
  }
  for (const offset of offsets) {
    handOuts.release(handOut, offset)
    past.add(offset)
  }
}

/** @returns by key lock, the first of the records that hold up their keys, if members hold further records of the key */
function fail(
  ledger: Ledger,
  handOut: HandOut,
  offsets: readonly number[],
  end: HandOutEnd,
  at: ChangePosition,
): ReadonlyMap<number, number> {
  const failed = new Map<number, number>()
  for (const offset of offsets) {
    const record = handOut.records.get(offset)!
    ledger.handOuts.release(handOut, offset)
    putBack(ledger, offset, record, end, at)
    const isPassed = end.outcome === 'parked' && ledger.listed.all.get(offset)?.blocksKey !== true
    const blocks = !isPassed && record.lock !== NO_LOCK
    if (blocks && !failed.has(record.lock)) failed.set(record.lock, offset)
  }
  for (const lock of failed.keys()) if (!ledger.handOuts.holdsLock(lock)) failed.delete(lock)
  return failed
}

/** Revokes the records that follow a failed one of their key, to preserve order. The newest hand-out is reported first. */
function revokeLater(ledger: Ledger, failed: ReadonlyMap<number, number>, at: ChangePosition): readonly EndedRecords[] {
  const superseded: EndedRecords[] = []
  for (const handOut of [...ledger.handOuts.all.values()]) {
    const later = [...handOut.records]
      .filter(([offset, { lock }]) => offset > (failed.get(lock) ?? Number.POSITIVE_INFINITY))
      .map(([offset]) => offset)
    if (later.length === 0) continue
    for (const offset of later) {
      const record = handOut.records.get(offset)!
      ledger.handOuts.release(handOut, offset)
      putBack(ledger, offset, record, { fence: handOut.fence, outcome: 'returned' }, at)
    }
    superseded.unshift({ fence: handOut.fence, member: handOut.member, offsets: later, outcome: 'superseded' })
  }
  return superseded
}

function putBack(ledger: Ledger, offset: number, record: OpenRecord, end: HandOutEnd, at: ChangePosition): void {
  if (offset < at.logStartOffset) {
    ledger.settleAs('removed', offset)
    return
  }
  const { past, listed } = ledger
  const { lock } = record
  const attempts = record.attempts + (end.outcome === 'retry' || end.outcome === 'parked' ? 1 : 0)
  const deaths = record.deaths + (end.outcome === 'died' ? 1 : 0)
  // A returned record that has never failed needs no stored state: it counts as not handed out yet.
  if (end.outcome !== 'postponed' && attempts + deaths === 0 && !past.has(offset)) return
  const waitMs = end.waitMs ?? 0
  const dueMs = end.outcome === 'parked' ? undefined : at.timeMs + waitMs
  const error = (end.error ?? listed.all.get(offset)?.error ?? '').slice(0, CONSUMER_LIMITS.errorCharactersMax)
  past.add(offset)
  const parkedMs = end.keepsTime === true ? at.timeMs : undefined
  const blocking = end.blocksKey === true && lock !== NO_LOCK && { blocksKey: true }
  listed.set(offset, { lock, attempts, deaths, dueMs, waitMs, error, parkedMs, ...keyMarksOf(end), ...blocking })
}
