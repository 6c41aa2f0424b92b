/**
 * Who gets which record: the rules that a record must pass, in order. The first one that refuses decides.
 *
 * | Rule | Why it stands here |
 * |---|---|
 * | `credit` | It concerns the member alone, and ends the search before any key is examined |
 * | `keyOrder`, `earlierRecords`, `postponedKey`, `concurrency` | They only compare counters. The end of the record that is in the way offers the key again |
 * | `rate` | A refusal sets a timer for the key, which would be in vain while a rule above holds it |
 * | `oldestFirst` | After the rules that take a key out of its member's queue, before those that are asked only about the chosen record |
 * | `failureShare` | A refusal is remembered and counted as lag, so it must be the real reason |
 * | `movedKey` | The last rule about the key: a refusal queries other partitions, and their permission excludes them from the key |
 * | `openLimit`, `suspects`, `returningKey` | They depend on the member or on this round, so a refused key keeps its place |
 *
 * The rules are asked twice. Without a `taker` they decide whether a key joins the ready queue. With one they decide the
 * hand-out, because the queue may be stale.
 *
 * Before the rules, `HandOutPlanner` checks what stops the whole group: a pause, its rate, and a full outbox. hand-out-plan.ts
 * divides the members' credit. run-shortcut.ts is the only path around the rules.
 *
 * A new rule that blocks a key must also call `RecordQueues.offerAgain` when the key may continue.
 */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../state/consumer-limits.ts'
import type { FailureShare } from './failure-share.ts'
import type { Holders, MemberCapacity } from './holders.ts'
import type { KeyRates } from './key-rates.ts'
import type { Lock } from './locks.ts'
import type { MovedKeys } from './moved-keys.ts'

const HAND_OUT_RULES: readonly Rule[] = [
  credit,
  keyOrder,
  earlierRecords,
  postponedKey,
  concurrency,
  rate,
  oldestFirst,
  failureShare,
  movedKey,
  openLimit,
  suspects,
  returningKey,
]

export type HandOutRefusal =
  /** The key leaves its queue until an event offers it again. */
  | 'blocked'
  /** The record keeps its place, for another member or a later round. */
  | 'notNow'
  /** The member has an older record to get first. */
  | 'overtaken'
  /** The member gets no further record of the keys that it holds. */
  | 'noCredit'

/** @returns undefined if the record goes on to the next rule */
type Rule = (candidate: Candidate, parts: RuleParts) => HandOutRefusal | undefined

/** A record that could be handed out next. */
export interface Candidate {
  readonly offset: number
  /** {@link NO_LOCK} if the record has no key, or if its group has neither order nor per-key limits. */
  readonly key: number
  /** Whether the record has failed or was postponed. */
  readonly isListed: boolean
  /** The key's state in an ordered group. */
  readonly lock: Readonly<Lock> | undefined
  /** The key's state in an unordered group. */
  readonly limited: LimitedKey | undefined
  /** How many records of the key would start, counting this one. Above 1 only in an unordered group. */
  readonly count: number
  readonly taker: Taker | undefined
  /** Set if the taker holds the key already: the offset under which the key stands in the taker's own queue. */
  readonly queuedAt: number | undefined
}

export interface LimitedKey {
  readonly held: number
  /** Number of postponed records that block the whole key. */
  readonly postponing: number
  readonly limit: { readonly concurrency: number }
}

/** A member in one round of hand-outs. */
export interface Taker extends MemberCapacity {
  /** The records that the member has got in this round. */
  readonly offsets: number[]
  readonly round: PlanRound
}

export interface PlanRound {
  readonly nowMs: number
  /** Number of lost members after which a record is parked. */
  readonly deathsMax: number
  /** The key locks of the records that pending changes return for redelivery. */
  readonly returning: ReadonlySet<number>
}

export interface RuleParts {
  readonly state: Pick<ConsumerGroupState, 'listed'>
  readonly holders: Pick<Holders, 'mayQueue' | 'isTrying'>
  readonly rates: Pick<KeyRates, 'allows'>
  readonly share: Pick<FailureShare, 'allows'>
  /** Absent if no record can wait for another partition. */
  readonly moved: Pick<MovedKeys, 'isOrdered' | 'mayStart'> | undefined
  /** A lower bound on how many more records may be handed out for the first time. */
  readonly roomForNew: () => number
}

export function firstRefusal(candidate: Candidate, parts: RuleParts): HandOutRefusal | undefined {
  for (let i = 0; i < HAND_OUT_RULES.length; i++) {
    const refusal = HAND_OUT_RULES[i]!(candidate, parts)
    if (refusal !== undefined) return refusal
  }
  return undefined
}

/** Whether a handler has failed the record, or a member was lost with it. */
export function wasTried({ listed }: RuleParts['state'], offset: number): boolean {
  const { attempts = 0, deaths = 0 } = listed.get(offset) ?? {}
  return attempts + deaths > 0
}

/** A record that would queue behind another of its key must not use the credit that idle handlers need. */
function credit({ taker, queuedAt }: Candidate, { holders }: RuleParts): HandOutRefusal | undefined {
  if (taker === undefined || queuedAt === undefined) return undefined
  return holders.mayQueue(taker, taker.room - taker.offsets.length) ? undefined : 'noCredit'
}

/**
 * One member at a time holds records of a key, and handles them in offset order. So a parked record that is retried
 * waits until the member's later records have ended. Otherwise they would run after it with a lower fence.
 */
function keyOrder({ lock, offset, queuedAt }: Candidate): HandOutRefusal | undefined {
  if (lock === undefined || lock.held === 0) return undefined
  return queuedAt !== undefined && offset >= lock.lastHeld ? undefined : 'blocked'
}

/** An ordered key waits for its retries, for results in transit, and for cancelled records whose handlers may run. */
function earlierRecords({ lock }: Candidate): HandOutRefusal | undefined {
  return lock !== undefined && lock.waiting > 0 ? 'blocked' : undefined
}

/** A handler can delay a whole key of an unordered group. */
function postponedKey({ limited }: Candidate): HandOutRefusal | undefined {
  return limited !== undefined && limited.postponing > 0 ? 'blocked' : undefined
}

function concurrency({ limited, count }: Candidate): HandOutRefusal | undefined {
  return limited !== undefined && limited.held + count > limited.limit.concurrency ? 'blocked' : undefined
}

function rate({ key, count }: Candidate, { rates }: RuleParts): HandOutRefusal | undefined {
  return key === NO_LOCK || rates.allows(key, count) ? undefined : 'blocked'
}

/**
 * A member gets the oldest record of its keys first. A key that is far behind would hold up the whole group, and records
 * that are next to each other are sent with fewer frames.
 */
function oldestFirst({ offset, queuedAt }: Candidate): HandOutRefusal | undefined {
  return queuedAt !== undefined && offset > queuedAt ? 'overtaken' : undefined
}

/** A key with many failed records gets no new one. Its retries are exempt. */
function failureShare(
  { key, isListed, lock, limited, queuedAt }: Candidate,
  { share }: RuleParts,
): HandOutRefusal | undefined {
  if (key === NO_LOCK || isListed || share.allows(key, (lock ?? limited)!.held)) return undefined
  // The key's held records count too, and their ends do not offer it to its member again.
  return queuedAt === undefined ? 'blocked' : 'notNow'
}

/** A key waits for its older records in other partitions. In an ordered group, a retry has had its turn already. */
function movedKey({ key, offset, isListed }: Candidate, { moved, state }: RuleParts): HandOutRefusal | undefined {
  if (moved === undefined || (isListed && moved.isOrdered && wasTried(state, offset))) return undefined
  return moved.mayStart(key, offset) ? undefined : 'blocked'
}

/** At the limit on open records only listed ones are handed out, since they count already. */
function openLimit({ taker, isListed }: Candidate, { roomForNew }: RuleParts): HandOutRefusal | undefined {
  return taker === undefined || isListed || roomForNew() > 0 ? undefined : 'notNow'
}

/** A member gets suspected poison records one at a time, and a streaming member only after the preceding record. */
function suspects(
  { taker, isListed, offset, queuedAt }: Candidate,
  { state, holders }: RuleParts,
): HandOutRefusal | undefined {
  const deaths = isListed ? state.listed.get(offset)!.deaths : 0
  if (taker === undefined || deaths === 0) return undefined
  const { deathsMax, nowMs } = taker.round
  const isTooEarly = queuedAt !== undefined && taker.leaseMs === 0
  return isTooEarly || holders.isTrying(taker, deaths, deathsMax, nowMs) ? 'notNow' : undefined
}

/** A change that returns a record revokes the later ones of its key, so none is added to them meanwhile. */
function returningKey({ key, taker, queuedAt }: Candidate): HandOutRefusal | undefined {
  return queuedAt !== undefined && taker?.round.returning.has(key) === true ? 'notNow' : undefined
}
