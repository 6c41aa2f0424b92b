/**
 * The next step from a Raft group's configuration to the members that the catalogue desires. Pure.
 *
 * Every step follows from the configuration alone, so a new leader continues where the last one stopped. A voter is not
 * removed while its replacement catches up. A stale list of desired members is ignored: the configuration then has a
 * replica id that the local catalogue has not assigned yet.
 */
import type { GroupConfiguration, MemberChange } from '@millrace/raft-node'
import type { DesiredMembers } from '../placement/desired-members.ts'

export type NextChange =
  | { readonly type: 'change'; readonly what: string; readonly change: MemberChange }
  /** A learner must catch up first. */
  | { readonly type: 'catchUp'; readonly replica: number }
  /** This replica will be removed, so another one must lead first. */
  | { readonly type: 'handOver'; readonly toNodes: readonly number[] }
  /** No membership change is possible right now. */
  | { readonly type: 'wait' }
  /** The group has its desired members. */
  | { readonly type: 'settled' }
  /** No membership change leads to the desired members. */
  | { readonly type: 'stuck'; readonly reason: string }

export interface GroupSituation {
  /** The leader's own replica. */
  readonly self: number
  readonly configuration: GroupConfiguration
  readonly configurationIndex: number
  /** Above this number of voters, further replicas stay learners. Existing voters keep their votes. */
  readonly votersMax: number
  /** Whether the replica has almost all entries of the log. */
  isCaughtUp(replica: number): boolean
  /** Whether the replica has answered recently. */
  isActive(replica: number): boolean
  /** Whether a replica that is no longer desired must keep receiving the log, as a learner. Default: none must. */
  needsLog?(replica: number): boolean
}

export function nextChange({ replicas: wanted, nextReplica }: DesiredMembers, view: GroupSituation): NextChange {
  const { voters, votersOutgoing, learners } = view.configuration
  const members = [...voters, ...learners]
  if (votersOutgoing.length > 0 || members.some(member => member >= nextReplica)) return { type: 'wait' }
  const replicas = accepted(wanted, view)
  const desiredReplicas = new Map(replicas.map(place => [place.replica, place]))
  const obsolete = learners.find(learner => !desiredReplicas.has(learner) && view.needsLog?.(learner) !== true)
  if (obsolete !== undefined) {
    return changeOf(view, `learner ${obsolete} is removed`, [{ kind: 'remove', id: obsolete }])
  }
  // Add replicas in id order: once a higher id has been a member, a lower one can never be added.
  const [missing] = replicas.filter(({ replica }) => !members.includes(replica)).sort((a, b) => a.replica - b.replica)
  const joining = nextVoter(desiredReplicas, view)
  if (joining !== undefined) {
    if (view.isCaughtUp(joining)) return promotion(joining, desiredReplicas, view)
    if (missing !== undefined && !view.isActive(joining) && hasSilentVoter(missing.node, view))
      return addition(missing.replica, missing.node, view)
    const node = view.configuration.places.find(place => place.replica === joining)?.node
    return blockingRemoval(node, desiredReplicas, view) ?? catchUp(joining)
  }
  if (missing !== undefined)
    return blockingRemoval(missing.node, desiredReplicas, view) ?? addition(missing.replica, missing.node, view)
  return removal(desiredReplicas, view)
}

/** The learner that should become a voter next. */
function nextVoter(desiredReplicas: ReadonlyMap<number, unknown>, view: GroupSituation): number | undefined {
  const { voters, learners } = view.configuration
  const staying = voters.filter(voter => desiredReplicas.has(voter)).length
  if (staying >= view.votersMax) return undefined
  const candidates = learners.filter(learner => desiredReplicas.has(learner))
  return candidates.find(learner => view.isActive(learner)) ?? candidates[0]
}

/** The replacement of such a voter must not wait for the learner of a node that is down. */
function hasSilentVoter(node: number, { configuration: { voters, places }, isActive }: GroupSituation): boolean {
  return places.some(place => place.node === node && voters.includes(place.replica) && !isActive(place.replica))
}

const catchUp = (replica: number): NextChange => ({ type: 'catchUp', replica })

/**
 * Adjusts the desired replicas, since a node can host only one per Raft group. A node keeps its existing voter instead
 * of the desired replica if that voter leads, or if the desired id is too low: new replica ids must rise.
 */
function accepted(replicas: DesiredMembers['replicas'], view: GroupSituation): DesiredMembers['replicas'] {
  const { voters, learners, places } = view.configuration
  return replicas.map(wanted => {
    if (voters.includes(wanted.replica)) return wanted
    const mayBeAdded = learners.includes(wanted.replica) || wanted.replica > highestOf(view)
    const there = places.find(({ node, replica }) => node === wanted.node && voters.includes(replica))
    return there !== undefined && (there.replica === view.self || !mayBeAdded) ? there : wanted
  })
}

/**
 * Before a new replica is added on `node`, removes an unwanted voter that still runs on that node, because a node hosts
 * only one replica per Raft group.
 */
function blockingRemoval(
  node: number | undefined,
  desiredReplicas: ReadonlyMap<number, unknown>,
  view: GroupSituation,
): NextChange | undefined {
  const { voters, places } = view.configuration
  const old = places.find(place => place.node === node && voters.includes(place.replica))?.replica
  if (old === undefined || desiredReplicas.has(old) || !view.isActive(old)) return undefined
  return keepsMajority(old, view) ? removalOf(old, view) : { type: 'wait' }
}

/** The highest replica id that the Raft group ever had. */
function highestOf({ configuration: { lastReplica = 0, places } }: GroupSituation): number {
  return Math.max(lastReplica, ...places.map(place => place.replica))
}

function addition(replica: number, node: number, view: GroupSituation): NextChange {
  if (replica <= highestOf(view)) {
    return { type: 'stuck', reason: `replica ${replica} was a member before, and an id is never used again` }
  }
  // The change carries no address: addresses live in the catalogue, where they may change later.
  const what = `replica ${replica} on node ${node} is added`
  return changeOf(view, what, [{ kind: 'addLearner', id: replica }], [{ replica, node }])
}

/** Makes the learner a voter. In the same step it replaces an old voter, preferably the one on its own node. */
function promotion(replica: number, desiredReplicas: ReadonlyMap<number, unknown>, view: GroupSituation): NextChange {
  const { voters, places } = view.configuration
  const nodeOf = (id: number): number | undefined => places.find(place => place.replica === id)?.node
  const going = voters.filter(voter => !desiredReplicas.has(voter) && voter !== view.self)
  const old = going.find(voter => nodeOf(voter) === nodeOf(replica)) ?? going[0]
  const vote = { kind: 'addVoter', id: replica } as const
  if (old === undefined) return changeOf(view, `replica ${replica} votes`, [vote])
  return changeOf(view, `replica ${replica} takes the vote of replica ${old}`, [vote, endOfVote(old, view)])
}

function removal(desiredReplicas: ReadonlyMap<number, { readonly node: number }>, view: GroupSituation): NextChange {
  const { voters, learners } = view.configuration
  const going = voters.filter(voter => !desiredReplicas.has(voter))
  const others = going.filter(voter => voter !== view.self)
  const first = others.find(voter => !view.isActive(voter)) ?? others[0]
  if (first !== undefined && view.isActive(first) && !keepsMajority(first, view)) return { type: 'wait' }
  if (first !== undefined) return removalOf(first, view)
  if (going.length === 0) return { type: learners.every(id => desiredReplicas.has(id)) ? 'settled' : 'wait' }
  return { type: 'handOver', toNodes: [...desiredReplicas.values()].map(({ node }) => node) }
}

function removalOf(replica: number, view: GroupSituation): NextChange {
  const step = endOfVote(replica, view)
  return changeOf(view, `replica ${replica} ${step.kind === 'remove' ? 'is removed' : 'becomes a learner'}`, [step])
}

/** Removes a voter, or demotes one that still needs the log. */
function endOfVote(id: number, view: GroupSituation): MemberChange['steps'][number] {
  return { kind: view.needsLog?.(id) === true ? 'addLearner' : 'remove', id }
}

/** Whether the Raft group still has an active majority without this voter. */
function keepsMajority(without: number, { self, configuration: { voters }, isActive }: GroupSituation): boolean {
  const active = voters.filter(voter => voter !== without && (voter === self || isActive(voter)))
  return active.length * 2 > voters.length - 1
}

function changeOf(
  { configurationIndex: expectedIndex }: GroupSituation,
  what: string,
  steps: MemberChange['steps'],
  joining: MemberChange['joining'] = [],
): NextChange {
  return { type: 'change', what, change: { steps, joining, expectedIndex } }
}
