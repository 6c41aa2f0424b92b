/**
 * Computes the next configuration from the current one and a change. Pure. Raft thesis, sections 4.1 (one voter at a
 * time) and 4.3 (joint consensus). An impossible change is returned as a refusal with the reason, not thrown.
 */
import type { ConfigChange, ConfigChangeStep, Configuration } from '../interface/configuration.ts'
import { NONE, type ReplicaId } from '../interface/ids.ts'

export type ChangeResult =
  | {
      readonly type: 'changed'
      readonly configuration: Configuration
      /** Members that one change removed and added again. Their replication progress must be reset. */
      readonly renewed: readonly ReplicaId[]
    }
  | { readonly type: 'refused'; readonly message: string }

/** The configuration of a replica that has none yet. */
export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
}

/** Applies a change to `current`: leaves a joint configuration, enters one, or makes a simple change. */
export function applyChange(current: Configuration, change: ConfigChange): ChangeResult {
  if (change.steps.length === 0) return leaveJoint(current)
  if (change.transition !== 'auto' || change.steps.length > 1) {
    return enterJoint(current, change.transition !== 'explicit', change.steps)
  }
  return changeSimply(current, change.steps)
}

/** Makes a simple change, which may add or remove at most one voter. */
export function changeSimply(current: Configuration, steps: readonly ConfigChangeStep[]): ChangeResult {
  if (isJoint(current)) return refused("can't apply simple config change in joint config")
  const draft = new Draft(current)
  const failure = draft.run(steps)
  if (failure !== undefined) return refused(failure)
  if (draft.votersChanged(current) > 1) return refused('more than one voter changed without entering joint config')
  return draft.finish()
}

/**
 * Enters a joint configuration with any number of membership changes. Until it is left, decisions need both the old and
 * the new voters.
 */
export function enterJoint(
  current: Configuration,
  autoLeave: boolean,
  steps: readonly ConfigChangeStep[],
): ChangeResult {
  if (isJoint(current)) return refused('config is already joint')
  if (current.voters.length === 0) return refused("can't make a zero-voter config joint")
  const draft = new Draft(current)
  draft.outgoing = new Set(current.voters)
  draft.autoLeave = autoLeave
  const failure = draft.run(steps)
  return failure === undefined ? draft.finish() : refused(failure)
}

/** Leaves a joint configuration: removes the outgoing voters, or makes them learners. */
export function leaveJoint(current: Configuration): ChangeResult {
  if (!isJoint(current)) return refused("can't leave a non-joint config")
  const draft = new Draft(current)
  for (const id of draft.learnersNext) draft.learners.add(id)
  draft.learnersNext.clear()
  draft.outgoing.clear()
  draft.autoLeave = false
  return draft.finish()
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0
}

function refused(message: string): ChangeResult {
  return { type: 'refused', message }
}

/** A configuration that is being changed. */
class Draft {
  readonly voters: Set<ReplicaId>
  outgoing: Set<ReplicaId>
  readonly learners: Set<ReplicaId>
  readonly learnersNext: Set<ReplicaId>
  autoLeave: boolean
  readonly #removed: Set<ReplicaId> = new Set()
  readonly #renewed: Set<ReplicaId> = new Set()

  constructor(from: Configuration) {
    this.voters = new Set(from.voters)
    this.outgoing = new Set(from.votersOutgoing)
    this.learners = new Set(from.learners)
    this.learnersNext = new Set(from.learnersNext)
    this.autoLeave = from.autoLeave
  }

  /** @returns why the membership changes are impossible; undefined if they are possible */
  run(steps: readonly ConfigChangeStep[]): string | undefined {
    for (const step of steps) {
      if (step.id === NONE) continue
      if (step.kind === 'addVoter') this.#addVoter(step.id)
      else if (step.kind === 'addLearner') this.#addLearner(step.id)
      else if (step.kind === 'remove') this.#remove(step.id)
    }
    return this.voters.size === 0 ? 'removed all voters' : undefined
  }

  votersChanged(before: Configuration): number {
    const added = [...this.voters].filter(id => !before.voters.includes(id))
    const removed = before.voters.filter(id => !this.voters.has(id))
    return added.length + removed.length
  }

  finish(): ChangeResult {
    return {
      type: 'changed',
      renewed: [...this.#renewed].filter(id => this.#isMember(id)),
      configuration: {
        voters: sorted(this.voters),
        votersOutgoing: sorted(this.outgoing),
        learners: sorted(this.learners),
        learnersNext: sorted(this.learnersNext),
        autoLeave: this.autoLeave,
      },
    }
  }

  #isMember(id: ReplicaId): boolean {
    return this.voters.has(id) || this.outgoing.has(id) || this.learners.has(id)
  }

  #noteReadded(id: ReplicaId): void {
    if (this.#removed.has(id)) this.#renewed.add(id)
  }

  #addVoter(id: ReplicaId): void {
    if (!this.#isMember(id)) this.#noteReadded(id)
    this.learners.delete(id)
    this.learnersNext.delete(id)
    this.voters.add(id)
  }

  #addLearner(id: ReplicaId): void {
    if (!this.#isMember(id)) {
      this.#noteReadded(id)
      this.learners.add(id)
      return
    }
    if (this.learners.has(id)) return
    this.voters.delete(id)
    this.learnersNext.delete(id)
    // A demoted voter of the outgoing set becomes a learner only when the joint configuration is left.
    if (this.outgoing.has(id)) this.learnersNext.add(id)
    else this.learners.add(id)
  }

  #remove(id: ReplicaId): void {
    if (!this.#isMember(id)) return
    this.voters.delete(id)
    this.learners.delete(id)
    this.learnersNext.delete(id)
    if (!this.outgoing.has(id)) this.#removed.add(id)
  }
}

function sorted(ids: ReadonlySet<ReplicaId>): ReplicaId[] {
  return [...ids].sort((a, b) => a - b)
}
