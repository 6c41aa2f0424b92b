/**
 * Who gets which record: the rules that a record must pass, in order. The first one that refuses decides. Rules that share
 * a row give the same refusal, so their order among each other does not matter.
 *
 * | Rule | Why it stands here |
 * |---|---|
 * | `credit` | It concerns the member alone, and ends the search before any key is examined |
 * | `stoppedKey` | A refusal has the record's key read, which must not wait for a retry or a handler: lists and lag show the result |
 * | `keyOrder`, `earlierRecords`, `postponedKey`, `concurrency` | They only compare counters. The end of the record that is in the way offers the key again |
 * | `rate` | A refusal sets a timer for the key, which would be in vain while a rule above holds it |
 * | `queuedBehind` | A refusal hastens the member's settlements, which would be in vain while the rate holds the key |
 * | `slowHolder` | It only compares offsets. The key is offered to all members when its held records have ended |
 * | `oldestFirst` | An overtaken key is asked again at once, so it must not hide a block above, nor be remembered by a rule below |
 * | `failureShare` | A refusal is remembered and counted as lag, so it must be the real reason |
 * | `movedKey` | The last rule about the key: a refusal queries other partitions, and their permission excludes them from the key |
 * | `openLimit`, `earlierRun`, `suspects`, `returningKey` | They depend on the member or on this round, so a refused key keeps its place |
 *
 * A key is checked twice. Without a `taker`, the rules decide whether it joins the ready queue. With one they decide the
 * hand-out, because the queue may be stale. A record without a key is checked only then.
 *
 * What stops a whole group comes before the rules: `GroupLeader.nextChange` waits for exclusive changes, the outbox and
 * postponed keys in flight, and `HandOutPlanner` for a pause, a stop and the group's rate. member-shares.ts and
 * distribute.ts then divide the records among the members. run-shortcut.ts is the only path around the rules.
 *
 * A new rule that blocks keys needs:
 * - its state in `RuleParts`, and a call of `RecordQueues.offerAgain` when a key may continue;
 * - a term in `isLimited` of key-limiter.ts, if it applies to unordered groups. Otherwise their keys are not read, and
 *   their records take the shortcut;
 * - a term in queue-reports.ts, if the blocked records count as delayed in the group's lag.
 */
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { Candidate, HandOutRefusal, RuleParts } from './hand-out-candidate.ts'

/**
 * The rules are called by name, because a loop over an array of functions is not inlined.
 * @returns undefined if the record may be handed out
 */
export function firstRefusal(candidate: Candidate, parts: RuleParts): HandOutRefusal | undefined {
  return (
    credit(candidate, parts) ??
    stoppedKey(candidate, parts) ??
    keyOrder(candidate) ??
    earlierRecords(candidate) ??
    postponedKey(candidate) ??
    concurrency(candidate) ??
    rate(candidate, parts) ??
    queuedBehind(candidate, parts) ??
    slowHolder(candidate) ??
    oldestFirst(candidate) ??
    failureShare(candidate, parts) ??
    movedKey(candidate, parts) ??
    openLimit(candidate, parts) ??
    earlierRun(candidate, parts) ??
    suspects(candidate, parts) ??
    returningKey(candidate)
  )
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

/** A key waits while it is paused, or one of its earlier records is parked. */
function stoppedKey({ key, offset }: Candidate, { stopped }: RuleParts): HandOutRefusal | undefined {
  return stopped.allows(key, offset) ? undefined : 'blocked'
}

/**
 * One member at a time holds records of a key, and handles them in offset order. So a parked record that is retried
 * waits until the member's later records have ended. Otherwise they would run after it with a lower fence.
 */
function keyOrder({ ordered, offset, queuedAt }: Candidate): HandOutRefusal | undefined {
  if (ordered === undefined || ordered.held === 0) return undefined
  return queuedAt !== undefined && offset >= ordered.lastHeld ? undefined : 'blocked'
}

/** An ordered key waits for its retries, for results in transit, and for cancelled records whose handlers may run. */
function earlierRecords({ ordered }: Candidate): HandOutRefusal | undefined {
  return ordered !== undefined && ordered.waiting > 0 ? 'blocked' : undefined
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

/** Under a rate, few records wait in a member. The key is offered again when the member has none of them left. */
function queuedBehind({ ordered, queuedAt }: Candidate, { behind }: RuleParts): HandOutRefusal | undefined {
  return queuedAt === undefined || behind.allows(ordered!.held) ? undefined : 'blocked'
}

/** A slow member gets no further record of a key that it should pass on, so that a faster one can take it over. */
function slowHolder({ offset, taker, queuedAt }: Candidate): HandOutRefusal | undefined {
  return queuedAt !== undefined && offset < taker!.passesBelow ? 'blocked' : undefined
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
  { key, isListed, ordered, limited, queuedAt }: Candidate,
  { share }: RuleParts,
): HandOutRefusal | undefined {
  if (key === NO_LOCK || isListed || share.allows(key, (ordered ?? limited)!.held)) return undefined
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

/** A record that a seek repeats waits for the handler that the seek has interrupted, even if its key has room. */
function earlierRun({ taker, offset }: Candidate, { state }: RuleParts): HandOutRefusal | undefined {
  return taker !== undefined && state.lockedByCancel.has(offset) ? 'notNow' : undefined
}

/** A member gets suspected poison records one at a time, and a streaming member only after the preceding record. */
function suspects(
  { taker, isListed, offset, queuedAt }: Candidate,
  { state, holders }: RuleParts,
): HandOutRefusal | undefined {
  const deaths = isListed ? (state.listed.get(offset)?.deaths ?? 0) : 0
  if (taker === undefined || deaths === 0) return undefined
  const { deathsMax, nowMs } = taker.round
  const isTooEarly = queuedAt !== undefined && taker.leaseMs === 0
  return isTooEarly || holders.isTrying(taker, deaths, deathsMax, nowMs) ? 'notNow' : undefined
}

/** A change that returns a record revokes the later ones of its key, so none is added to them meanwhile. */
function returningKey({ key, taker, queuedAt }: Candidate): HandOutRefusal | undefined {
  return queuedAt !== undefined && taker?.round.returning.has(key) === true ? 'notNow' : undefined
}
