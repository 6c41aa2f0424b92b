/** Counts how often each fault, operation and transition occurred, so that a run shows what it did not exercise. */

/** Faults that the simulator can inject. Each seed enables some of them. */
export const FAULTS = [
  'loss',
  'duplication',
  'reordering',
  'clog',
  'partition',
  'oneWayPartition',
  'unevenPartition',
  'isolatedLeader',
  'halfOpen',
  'crash',
  'cleanRestart',
  'crashNewLeader',
  'powerLoss',
  'pause',
  'slowDisk',
  'diskStall',
  'tornWrite',
  'syncError',
  'diskFull',
  'readError',
  'lostTail',
  'bitFlip',
  'bitRot',
  'wipe',
  'clockDrift',
  'snapshotLost',
  'checkpointLost',
  'lostSegments',
  'liveRot',
  'damagedLastWrite',
  'olderFolder',
] as const
export type FaultName = (typeof FAULTS)[number]

/** Operations of clients and operators. Each seed enables some of them. */
export const OPERATIONS = [
  'propose',
  'proposeBurst',
  'forwardProposal',
  'read',
  'transfer',
  'campaign',
  'forgetLeader',
  'compact',
  'offerSnapshot',
  'addLearner',
  'addVoter',
  'demote',
  'remove',
  'jointChange',
  'leaveJoint',
  'staleChange',
] as const
export type OperationName = (typeof OPERATIONS)[number]

/** Transitions of the algorithm that a run of many seeds must reach. */
export const TRANSITIONS = [
  'follower → preCandidate',
  'follower → candidate',
  'follower → follower',
  'preCandidate → candidate',
  'preCandidate → follower',
  'preCandidate → preCandidate',
  'candidate → leader',
  'candidate → follower',
  'candidate → candidate',
  'candidate → preCandidate',
  'leader → follower',
  'leaderForgotten',
  'voted',
  'campaignRefused',
  'quorumLost',
  'committed',
  'truncated',
  'snapshotRestored',
  'snapshotSent',
  'configurationChanged',
  'jointEntered',
  'jointLeft',
  'transferStarted',
  'transferAborted',
  'transferCompleted',
  'certain',
  'restarted',
  'replicaRefused',
  'holeFound',
  'holeFilled',
  'fetched',
  'proposalDropped',
  'readConfirmed',
  'readAborted',
  'leaseRead',
] as const
export type TransitionName = (typeof TRANSITIONS)[number]

export type CoverageName = FaultName | OperationName | TransitionName

/** Number of occurrences by name. */
export type CoverageCounts = Readonly<Record<string, number>>

export class Coverage {
  readonly #counts: Map<CoverageName, number> = new Map()

  hit(name: CoverageName): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1)
  }

  counts(): CoverageCounts {
    return Object.fromEntries(this.#counts)
  }
}

/** Names that never occurred, in the order of the lists above. */
export function neverOccurred(counts: CoverageCounts): CoverageName[] {
  return [...FAULTS, ...OPERATIONS, ...TRANSITIONS].filter(name => (counts[name] ?? 0) === 0)
}
