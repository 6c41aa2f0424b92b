/** What a rule of hand-out-rules.ts sees of a record, and what it may answer. */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { Holders } from './holders.ts'
import type { FailureShare } from './limits/failure-share.ts'
import type { KeyRates } from './limits/key-rates.ts'
import type { QueuedBehind } from './limits/queued-behind.ts'
import type { Lock } from './locks.ts'
import type { MemberShare } from './member-shares.ts'
import type { MovedKeys } from './moved-keys.ts'
import type { StoppedKeys } from './stopped-keys.ts'

export type HandOutRefusal =
  /** The key leaves its queue until an event offers it again. */
  | 'blocked'
  /** The record keeps its place, for another member or a later round. */
  | 'notNow'
  /** The member has an older record to get first. */
  | 'overtaken'
  /** The member gets no further record of the keys that it holds. */
  | 'noCredit'

/** A record that could be handed out next. A rule must not keep it, because its owner reuses the object. */
export interface Candidate {
  readonly offset: number
  /**
   * The hash of the record's key. It is `NO_LOCK` if the record has no key, or if its group has neither order nor per-key
   * limits. With the order `partition`, all records have the key 1.
   */
  readonly key: number
  /** Whether the record has failed or was postponed. */
  readonly isListed: boolean
  /** The key's state in an ordered group. */
  readonly ordered: Readonly<Lock> | undefined
  /** The key's state in an unordered group. */
  readonly limited: LimitedKey | undefined
  /** How many records of the key would start, counting this one. Above 1 only in an unordered group. */
  readonly count: number
  readonly taker: Taker | undefined
  /** Set if the taker holds the key already: the offset under which the key stands in the taker's own queue. */
  readonly queuedAt: number | undefined
}

export type ReusedCandidate = { -readonly [Field in keyof Candidate]: Candidate[Field] }

/** A record without a key. Its owner fills in the fields for each check, so that the check allocates nothing. */
export function reusedCandidate(): ReusedCandidate {
  const record = { offset: 0, key: NO_LOCK, isListed: false, ordered: undefined, limited: undefined }
  return { ...record, count: 1, taker: undefined, queuedAt: undefined }
}

export interface LimitedKey {
  readonly held: number
  /** Number of postponed records that block the whole key. */
  readonly postponing: number
  readonly limit: { readonly concurrency: number }
}

/** A member in one round of hand-outs. */
export interface Taker extends MemberShare {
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
  readonly state: Pick<ConsumerGroupState, 'listed' | 'paused' | 'lockedByCancel'>
  readonly holders: Pick<Holders, 'mayQueue' | 'isTrying'>
  readonly stopped: Pick<StoppedKeys, 'allows'>
  readonly behind: Pick<QueuedBehind, 'allows' | 'count'>
  readonly rates: Pick<KeyRates, 'allows'>
  readonly share: Pick<FailureShare, 'allows'>
  /** Absent if no record can wait for another partition. */
  readonly moved: Pick<MovedKeys, 'isOrdered' | 'mayStart'> | undefined
  /** A lower bound on how many more records may be handed out for the first time. */
  readonly roomForNew: () => number
}
