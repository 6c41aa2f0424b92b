/**
 * Looks for records that wait although a handler is idle that could take them: with a member that is busy with others, behind
 * records of other keys, or with the leader.
 */
import type { ConsumerGroupState, HandOut } from '@millrace/topics/consumers'
import { invariant } from '../../simulation/invariants/violation.ts'
import type { StoredRecord } from '../cluster/frames.ts'
import { START_MS } from '../cluster/world.ts'
import type { Member } from '../workloads/member.ts'

/** Members find out that a handler takes long, give back what waits behind it, and the leader hands that out again. */
const WAIT_MAX_MS = 2_500

export interface Situation {
  readonly nowMs: number
  /** The leader's term. */
  readonly term: number
  readonly members: ReadonlyMap<number, Member>
  readonly state: ConsumerGroupState
  readonly deathsMax: number
  readonly stored: readonly StoredRecord[]
  /** Records that are being handled. */
  readonly running: ReadonlySet<number>
}

export class IdleHandlers {
  #term = 0
  /** Since when records can be handled, by offset. */
  #recordsSince = new Map<number, number>()
  /** Since when members have an idle handler, by member. */
  #membersSince = new Map<number, number>()

  /** The member has begun to handle a record. */
  started(member: number): void {
    this.#membersSince.delete(member)
  }

  /** To be called several times in `WAIT_MAX_MS`. */
  check(now: Situation): void {
    const { nowMs, term, members, deathsMax } = now
    if (term !== this.#term) {
      this.#recordsSince.clear()
      this.#membersSince.clear()
    }
    this.#term = term
    const lastTries = [...now.state.handOuts.values()].filter(handOut => isLastTry(handOut, deathsMax))
    const onTrial = new Set(lastTries.map(({ member }) => member))
    const mayWork = (member: Member): boolean => !member.isOld && member.isIdle && !onTrial.has(member.id)
    const idle = [...members.values()].filter(member => mayWork(member) && member.takesPart(term)).map(({ id }) => id)
    this.#membersSince = since(this.#membersSince, idle, nowMs)
    this.#recordsSince = since(this.#recordsSince, free(now), nowMs)
    const isLong = (sinceMs: number): boolean => nowMs - sinceMs > WAIT_MAX_MS
    const member = [...this.#membersSince].find(([, sinceMs]) => isLong(sinceMs))
    const record = [...this.#recordsSince].find(([, sinceMs]) => isLong(sinceMs))
    invariant(
      member === undefined || record === undefined,
      'no record waits that an idle handler could take',
      () => `record ${record![0]}, member ${member![0]}`,
    )
  }
}

/** Whether a record is parked if its member is lost, too: that member gets no other one until it is done. */
function isLastTry({ records }: HandOut, deathsMax: number): boolean {
  return [...records.values()].some(({ deaths }) => deaths + 1 >= deathsMax)
}

function since(before: ReadonlyMap<number, number>, now: readonly number[], nowMs: number): Map<number, number> {
  return new Map(now.map(one => [one, before.get(one) ?? nowMs]))
}

/** Records that could be handled now: the first ones of their key, if none of that is being handled or waits. */
function free({ nowMs, term, members, state, stored, running }: Situation): readonly number[] {
  const taken = new Set(running)
  const seen = new Set(Array.from(running, offset => stored[offset]!.lock))
  for (const { member: id, records } of state.handOuts.values()) {
    const member = members.get(id)!
    const isThere = !member.isOld && member.isAwake && member.takesPart(term)
    for (const [offset, { deaths }] of records) {
      // The leader waits for a member that is away, and gives out one by one what others died with.
      if (isThere && deaths === 0) continue
      taken.add(offset)
      seen.add(stored[offset]!.lock)
    }
  }
  for (const { lock } of state.lockedByCancel.values()) seen.add(lock)
  for (const [lock] of state.blocking.all()) seen.add(lock)
  seen.delete(0)
  const found: number[] = []
  for (let offset = 0; offset < stored.length; offset++) {
    if (state.isSettled(offset)) continue
    const key = stored[offset]!.lock
    const { dueMs = 0, deaths = 0 } = state.listed.get(offset) ?? {}
    const isParked = state.listed.has(offset) && state.listed.get(offset)!.dueMs === undefined
    if (isParked || taken.has(offset) || seen.has(key)) continue
    if (key !== 0) seen.add(key)
    if (dueMs <= START_MS + nowMs && deaths === 0) found.push(offset)
  }
  return found
}
