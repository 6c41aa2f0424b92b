/**
 * Decides how to renumber a drained lane when some batches are removed permanently. Pure. The cases below preserve the
 * invariants of `append-lane.ts`.
 *
 * A lane holds uncertain batches u (possibly stored), then numbered batches c (certainly not stored), then unnumbered
 * batches:
 *
 *     u u u c c c - - -        prefix = 3
 *
 * - No batch is removed: all keep their sequence numbers and are resent.
 * - A c is removed: the other c lose their numbers. Numbering restarts at the first c if no c was ever uncertain.
 *   Otherwise a late attempt could carry a reused number, so a new epoch starts.
 * - A u is removed: each later u is either stored already or never can be, because of the sequence gap. They fail as
 *   `unknown`, and the rest gets a new epoch.
 * - The partition has forgotten the producer: retries can no longer be deduplicated, so every u fails as `unknown`, and
 *   a new epoch starts.
 *
 * An abandoned u (already reported as `unknown`) stays while a caller still waits for a later u.
 */
import type { Outcome } from '@millrace/record'
import type { Failure } from './answer.ts'
import { type Slot, uncertainPrefix } from './lane-slot.ts'

export interface Renumbering {
  /** The batches to remove from the lane, in order. `failure` is null if the caller already has the outcome. */
  readonly leaving: readonly { readonly slot: Slot; readonly failure: Failure | null; readonly outcome: Outcome }[]
  /** The batches that stay in the lane without a sequence number, and get a new one when they are next sent. */
  readonly unnumbered: readonly Slot[]
  /** How the lane's sequence numbers continue: unchanged, from a lower number, or from 0 in a new epoch. */
  readonly next: 'same' | { readonly sequence: number } | 'new-epoch'
}

/**
 * Decides, after a rejection or timeout, which batches of a lane fail and which are resent with new sequence numbers.
 * @param slots the lane's batches, none in flight
 * @param forgotten the partition's error if it no longer knows the producer, otherwise null
 */
export function renumber(slots: readonly Slot[], forgotten: Failure | null): Renumbering {
  const prefix = uncertainPrefix(slots)
  const needed = slots.findLastIndex((s, i) => i < prefix && !s.abandoned && s.refusal === null)
  const leaves = (slot: Slot, i: number): boolean =>
    slot.refusal !== null || (slot.abandoned && i > needed) || (forgotten !== null && i < prefix)
  const first = slots.findIndex(leaves)
  if (first === -1 && forgotten === null) return { leaving: [], unnumbered: [], next: 'same' }
  const cutsPrefix = first !== -1 && first < prefix
  const cause = forgotten ?? slots[first]?.refusal ?? null
  const leaving: { slot: Slot; failure: Failure | null; outcome: Outcome }[] = []
  const unnumbered: Slot[] = []
  for (const [i, slot] of slots.entries()) {
    const stranded = cutsPrefix && i >= first && i < prefix
    const outcome = i < prefix ? 'unknown' : 'not_stored'
    if (leaves(slot, i) || stranded) leaving.push({ slot, failure: slot.refusal ?? cause, outcome })
    else if (i >= prefix) unnumbered.push(slot)
  }
  const certain = slots.slice(prefix).filter(slot => slot.sequence >= 0)
  if (cutsPrefix || forgotten !== null || certain.some(slot => slot.uncertain)) {
    return { leaving, unnumbered, next: 'new-epoch' }
  }
  const sequence = certain[0]?.sequence
  return { leaving, unnumbered, next: sequence === undefined ? 'same' : { sequence } }
}
