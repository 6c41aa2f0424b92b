/**
 * Changes of the configuration. Raft thesis, chapter 4, with one difference: as in etcd-io/raft, a change takes effect
 * when it is committed and applied, not when it is appended.
 */
import type { ConfigChange, Configuration } from '../interface/configuration.ts'
import type { Entry } from '../interface/entry.ts'
import { type LogIndex, NONE } from '../interface/ids.ts'
import type { DropReason, StepResult } from '../interface/input.ts'
import type { SnapshotMeta } from '../interface/message.ts'
import { applyChange } from '../membership/changer.ts'
import type { DatedConfiguration } from '../membership/configuration-history.ts'
import type { GroupState } from './group-state.ts'
import { confirmReads, releaseWaitingReads } from './reads.ts'
import { appendEmpty, appendOwn, broadcastAppend, maybeCommit, sendAppend } from './replication.ts'
import { abortTransfer, becomeFollower } from './roles.ts'

interface Refusal {
  readonly reason: DropReason
  readonly message: string
}

/** Proposes a change at the leader. */
export function proposeChange<P>(s: GroupState<P>, change: ConfigChange, payload: P | null): StepResult {
  const refusal = s.settings.validateConfigChanges ? refusalOf(s, change) : undefined
  if (refusal !== undefined) return { type: 'dropped', leader: s.leader, ...refusal }
  const result = applyChange(latestConfiguration(s), change)
  if (result.type === 'refused') {
    return { type: 'dropped', leader: s.leader, reason: 'invalidConfigChange', message: result.message }
  }
  const config = { change, result: result.configuration }
  const index = appendOwn(s, [{ kind: 'config', size: s.settings.ownEntryBytes, payload, config }])
  s.pendingConfigIndex = index
  broadcastAppend(s)
  return { type: 'accepted', index, term: s.term }
}

function refusalOf<P>(s: GroupState<P>, change: ConfigChange): Refusal | undefined {
  if (change.expectedIndex !== undefined && change.expectedIndex !== s.history.newestIndex) {
    const message = `the newest configuration has index ${s.history.newestIndex}, expected was ${change.expectedIndex}`
    return { reason: 'expectedIndex', message }
  }
  if (s.pendingConfigIndex > s.apply.applied) {
    const message = `possible unapplied change at index ${s.pendingConfigIndex}, applied is ${s.apply.applied}`
    return { reason: 'configChangePending', message }
  }
  const leaves = change.steps.length === 0
  if (s.tracker.isJoint() && !leaves) {
    return { reason: 'invalidConfigChange', message: 'the configuration is joint: leave it first' }
  }
  if (!s.tracker.isJoint() && leaves) {
    return { reason: 'invalidConfigChange', message: 'the configuration is not joint: nothing to leave' }
  }
  return undefined
}

/** The configuration after everything in the log is applied, which is the basis for the next change. */
function latestConfiguration<P>(s: GroupState<P>): Configuration {
  const newest = s.log.configIndexes.at(-1)
  const entry = newest === undefined ? undefined : s.log.window.get(newest)
  return entry?.config !== undefined && entry.index > s.history.newestIndex ? entry.config.result : s.configuration
}

/**
 * A configuration entry was applied, so its configuration is in force now.
 *
 * @throws Error when the entry has no configuration
 */
export function applyConfigEntry<P>(s: GroupState<P>, entry: Entry<P>): void {
  // Skipping the entry would give this replica a different configuration from the others.
  if (entry.config === undefined) throw new Error(`configuration entry ${entry.index} has no configuration`)
  const newest = s.history.newestIndex
  s.history.record({ index: entry.index, configuration: entry.config.result })
  // After a restart the state machine may be behind the configuration that the Raft group started with.
  if (entry.index <= newest) return
  switchTo(s, entry.config.result)
}

/** A snapshot has replaced the log, so its configuration is in force immediately. */
export function adoptSnapshotConfiguration<P>(s: GroupState<P>, meta: SnapshotMeta<P>): void {
  s.history.restart({ index: meta.configurationIndex ?? meta.index, configuration: meta.configuration })
  switchTo(s, meta.configuration)
}

/**
 * Adopts a configuration whose log entry this replica cannot read. The previous configuration applied up to `knownTo`;
 * there may have been others in between.
 */
export function configurationOutsideLog<P>(s: GroupState<P>, dated: DatedConfiguration, knownTo: LogIndex): void {
  s.history.jump(dated, knownTo)
  switchTo(s, dated.configuration)
}

function switchTo<P>(s: GroupState<P>, configuration: Configuration): void {
  s.tracker.adopt(configuration, s.log.lastIndex)
  s.trace({ type: 'configurationChanged', id: s.id, index: s.history.newestIndex, configuration })
  if (s.role !== 'leader') return
  if (!s.tracker.members.includes(s.id) || s.tracker.isLearner(s.id)) {
    // By default a removed leader continues to lead, because the other replicas may not know of the change yet.
    if (s.settings.stepDownOnRemoval) becomeFollower(s, s.term, NONE)
    return
  }
  s.finalizingIndex = s.log.lastIndex + 1
  if (s.settings.finalizeChanges && !s.tracker.isJoint()) appendEmpty(s)
  // With fewer voters, more entries may be committed and more reads confirmed.
  confirmReads(s)
  if (maybeCommit(s)) {
    releaseWaitingReads(s)
    broadcastAppend(s)
  } else {
    for (const id of s.tracker.members) {
      if (id !== s.id) sendAppend(s, id, false)
    }
  }
  if (s.transferee !== NONE && !s.tracker.isVoter(s.transferee)) abortTransfer(s)
}

/**
 * Leaves a joint configuration automatically after it was applied, if it was entered that way. Called whenever the
 * applied index changes, so that a new leader, or one that was delayed by a transfer, tries again.
 */
export function leaveJointWhenApplied<P>(s: GroupState<P>): void {
  if (s.role !== 'leader' || !s.configuration.autoLeave || s.apply.applied < s.pendingConfigIndex) return
  // A removed leader also leaves the joint configuration, because no other replica can.
  if (s.transferee !== NONE) return
  proposeChange(s, { steps: [], transition: 'auto' }, null)
}

/** Promotes a learner to voter once it has caught up. Raft thesis, section 4.2.1. */
export function promoteLearner<P>(s: GroupState<P>, id: number): void {
  if (!s.settings.autoPromoteLearners || !s.tracker.isLearner(id) || s.tracker.isJoint()) return
  const progress = s.tracker.progress.get(id)
  if (progress?.state !== 'replicate' || progress.match < s.log.commit || s.log.commit === 0) return
  if (s.pendingConfigIndex > s.apply.applied || s.transferee !== NONE || !s.tracker.isVoter(s.id)) return
  proposeChange(s, { steps: [{ kind: 'addVoter', id }], transition: 'auto' }, null)
}
