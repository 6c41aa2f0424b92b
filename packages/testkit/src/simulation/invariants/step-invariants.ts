/** Invariants after every step of a replica: terms, votes, leaders, commits, the active configuration. */
import type { GroupStatus, LogIndex, Term } from '@millrace/raft-core'
import { hasQuorum, isVoter, sameConfiguration, textOf } from './configuration.ts'
import type { GroupHistory } from './group-history.ts'
import type { Observed } from './observed.ts'
import { invariant } from './violation.ts'

/** Checks all invariants of this file except {@link checkDurable}, which also needs the state of the disk. */
export function checkStep(observed: Observed, history: GroupHistory, before: GroupStatus, now: GroupStatus): void {
  checkMonotonic(observed, before, now)
  checkLostTail(observed, before, now)
  checkElectionTimeout(observed, history, now)
  if (now.role === 'leader') {
    const isNew = before.role !== 'leader' || before.term !== now.term
    if (isNew) {
      checkCandidate(observed, now)
      checkLeader(observed, history, now)
    }
  }
  if (now.commit !== before.commit) checkCommit(observed, history, now)
  if (now.configurationIndex !== before.configurationIndex || now.applied !== before.applied) {
    checkConfiguration(observed, history, now)
  }
}

/** Within one process, term, commit and applied never decrease, and the vote never changes within a term. */
function checkMonotonic(observed: Observed, before: GroupStatus, now: GroupStatus): void {
  const who = () => `replica ${observed.id} went from ${summary(before)} to ${summary(now)}`
  invariant(now.term >= before.term, 'term is monotonic', who)
  const voteStands = now.term > before.term || before.vote === 0 || now.vote === before.vote
  invariant(voteStands, 'one vote per term', who)
  invariant(now.commit >= before.commit, 'commit is monotonic', who)
  invariant(now.applied >= before.applied, 'applied is monotonic', who)
  invariant(now.applied <= now.applying && now.applying <= now.commit && now.commit <= now.lastIndex, 'log order', who)
}

/** Conditional votes hide most effects of a vote by such a replica, so leader completeness alone would not show it. */
function checkLostTail(observed: Observed, before: GroupStatus, now: GroupStatus): void {
  if (now.uncertainUntil === undefined || now.uncertainUntil.isDoubt === true) return
  const hasVoted = now.vote !== 0 && (now.vote !== before.vote || now.term !== before.term)
  invariant(
    now.role === 'follower' && !hasVoted,
    'a replica that has lost entries neither votes nor campaigns',
    () => `replica ${observed.id} went from ${summary(before)} to ${summary(now)}`,
  )
}

/**
 * Only a replica that has never received anything from its leader may wait longer: that leader may not have started
 * yet.
 */
function checkElectionTimeout(observed: Observed, { electionTicks }: GroupHistory, now: GroupStatus): void {
  invariant(
    now.leader === 0 || now.electionTimeoutTicks < 2 * electionTicks,
    'a silent leader is replaced after an election timeout',
    () =>
      `replica ${observed.id} has leader ${now.leader} and times out after ${now.electionTimeoutTicks} ticks, ` +
      `with an election timeout of ${electionTicks}`,
  )
}

/** Entries that the core considers durable must be on the disk. */
export function checkDurable(observed: Observed, now: GroupStatus): void {
  const { durable, installing } = observed.disk
  const index = now.durableIndex
  // While a snapshot is being installed, the core is ahead of the disk.
  if (index < durable.base.index || installing) return
  invariant(
    durable.term(index) === observed.core.term(index),
    'durable only after the write',
    () =>
      `replica ${observed.id} considers ${index} of term ${observed.core.term(index)} durable, ` +
      `its disk holds (${durable.base.index}, ${durable.lastIndex}] with term ${durable.term(index)} there`,
  )
}

/**
 * A term has one leader. It is elected by durable votes of a majority and its own, and its log has every entry that
 * earlier terms committed.
 */
function checkLeader(observed: Observed, history: GroupHistory, now: GroupStatus): void {
  const { id, incarnation } = observed
  const other = history.leaders.get(now.term)
  if (other?.replica === id && other.incarnation === incarnation) return
  invariant(
    other === undefined,
    'one leader per term',
    () =>
      `replica ${id} (start ${incarnation}) leads term ${now.term}, ` +
      `which replica ${other?.replica} (start ${other?.incarnation}) led`,
  )
  history.leaders.set(now.term, { replica: id, incarnation })
  invariant(
    hasQuorum(now.configuration, voter => history.vote(voter, now.term) === id),
    'leaders are elected by durable votes',
    () => `replica ${id} leads term ${now.term} without a durable majority of ${textOf(now.configuration)}`,
  )
  // The majority may consist of others. If its own vote were not on disk, it could campaign in this term again after a
  // crash.
  invariant(
    history.vote(id, now.term) === id,
    'a leader has its own term on disk',
    () => `replica ${id} leads term ${now.term}, and its own vote in it is not durable`,
  )
  const last = history.committedBefore(now.term)
  const term = storedTerm(observed, last)
  invariant(
    now.lastIndex >= last && (last <= now.baseIndex || term === termAt(history, last)),
    'leader completeness',
    () =>
      `replica ${id} leads term ${now.term} with a log up to ${now.lastIndex} and term ${term} ` +
      `at ${last}, where term ${termAt(history, last)} was committed`,
  )
}

/**
 * Only a leader advances the commit index: to entries of its term that a majority of its active configuration holds.
 */
function checkCommit(observed: Observed, history: GroupHistory, now: GroupStatus): void {
  const { commit } = now
  if (now.role === 'leader' && commit > history.committedTo) {
    const term = observed.core.term(commit)
    invariant(
      term === now.term,
      'leaders commit only entries of their own term by counting',
      () => `replica ${observed.id} of term ${now.term} committed ${commit} of term ${term}`,
    )
    invariant(
      hasQuorum(now.configuration, voter => history.holds(voter, commit, now.term)),
      'commit needs a majority',
      () =>
        `replica ${observed.id} committed ${commit} of term ${term}, which no majority of ` +
        `${textOf(now.configuration)} holds`,
    )
    for (let index = history.committedTo + 1; index <= commit; index++) recordCommit(observed, history, index, now.term)
  }
  const known = history.committedTo
  invariant(
    commit <= known,
    'followers commit what was committed',
    () => `replica ${observed.id} has commit ${commit}, no leader has committed beyond ${known}`,
  )
  const term = observed.core.term(commit)
  invariant(
    term === undefined || term === termAt(history, commit),
    'committed entries never change',
    () => `replica ${observed.id} has term ${term} at ${commit}, where term ${termAt(history, commit)} was committed`,
  )
}

/** The core does not know the terms inside a hole that spans several. */
function storedTerm({ core, disk }: Observed, index: LogIndex): Term | undefined {
  return core.term(index) ?? disk.view.term(index)
}

function recordCommit(observed: Observed, history: GroupHistory, index: LogIndex, commitTerm: Term): void {
  const term = storedTerm(observed, index)
  const written = term === undefined ? undefined : history.written(index, term)
  invariant(
    term !== undefined && written !== undefined,
    'commit needs a majority',
    () => `replica ${observed.id} committed ${index} of term ${term}, which was never written`,
  )
  const { chain, command } = written
  history.commit({ term, commitTerm, chain, command, configuration: observed.disk.view.entry(index)?.config?.result })
}

/** The active configuration equals the one in its committed entry, and is not older than the newest applied one. */
function checkConfiguration(observed: Observed, history: GroupHistory, now: GroupStatus): void {
  const { configurationIndex } = now
  invariant(
    configurationIndex <= Math.max(now.commit, history.initialIndex) || now.configuration.voters.length === 0,
    'configurations are applied when committed',
    () => `replica ${observed.id} is under configuration ${configurationIndex} with commit ${now.commit}`,
  )
  const source = history.committed(configurationIndex)?.configuration
  invariant(
    source === undefined || sameConfiguration(source, now.configuration),
    'configurations come from the log',
    () =>
      `replica ${observed.id} is under ${textOf(now.configuration)}, entry ${configurationIndex} has ` +
      `${source === undefined ? 'nothing' : textOf(source)}`,
  )
  const newest = history.configurationIndexAt(now.applied)
  invariant(
    configurationIndex >= newest,
    'applied configurations are active',
    () =>
      `replica ${observed.id} applied ${now.applied} and is under configuration ${configurationIndex}, not ${newest}`,
  )
}

/** A leader was a voter when it was elected. */
function checkCandidate(observed: Observed, now: GroupStatus): void {
  invariant(
    isVoter(now.configuration, observed.id),
    'only voters are elected',
    () => `replica ${observed.id} was elected in term ${now.term} under ${textOf(now.configuration)}`,
  )
}

function termAt(history: GroupHistory, index: LogIndex): number | undefined {
  return index === history.initialIndex ? history.initialTerm : history.committed(index)?.term
}

function summary(status: GroupStatus): string {
  const { term, vote, role, commit, applying, applied, lastIndex } = status
  return `${role} term ${term} vote ${vote} applied ${applied} applying ${applying} commit ${commit} last ${lastIndex}`
}
