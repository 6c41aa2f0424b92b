/**
 * What one seed does: sizes, settings, faults and operations. This is swarm testing (Groce et al., "Swarm Testing",
 * 2012): each seed enables only some of the faults and operations, since a run with all of them rarely reaches deep
 * states.
 */
import type { RaftConfig } from '@millrace/raft-core'
import { FAULTS, type FaultName, OPERATIONS, type OperationName } from './coverage.ts'
import { RandomStream } from './random-stream.ts'

/** A run that can be repeated: a seed, and what is left out of its plan. */
export interface Schedule {
  readonly seed: number
  /** Faults and operations that are left out although the seed has them. */
  readonly without: readonly (FaultName | OperationName)[]
  /** The replicas run in the host of a node, raft-node, instead of the simulator's own. */
  readonly hosted?: boolean
  /** Length of the safety phase instead of the seed's own, in simulated milliseconds. */
  readonly safetyMs?: number
}

export interface Plan {
  readonly seed: number
  readonly nodes: number
  /** Number of voters that each group is created with. The length is the number of groups. */
  readonly votersPerGroup: readonly number[]
  readonly safetyUs: number
  readonly tickUs: number
  readonly faults: ReadonlySet<FaultName>
  readonly operations: ReadonlySet<OperationName>
  /** Mean time between two faults of one kind, in microseconds. */
  readonly faultEveryUs: number
  /** Mean time between two proposals to one group, in microseconds. */
  readonly proposeEveryUs: number
  readonly config: Omit<RaftConfig, 'id' | 'priority' | 'trace'>
  readonly electionTicks: number
  /**
   * Whether the settings are as generous as those of a real node: an election timeout is many times as long as a round
   * trip to a quorum and its disks, and flow control does not delay what was accepted before.
   */
  readonly hasRoom: boolean
  readonly priorities: boolean
  readonly network: NetworkPlan
  readonly disk: DiskPlan
  readonly store: StorePlan
  /** A log is trimmed once it holds this many applied entries. */
  readonly trailingEntries: number
  /** Whether a snapshot has the index of the log's base and a later state, as for partitions, or the applied index. */
  readonly snapshotsOfBase: boolean
  /** Whether the voters of a group are created with a vote for the same replica. */
  readonly hasInitialLeader: boolean
  /** Longest time from the arrival of an input until the node handles it. */
  readonly turnUs: number
  /** Whether a node ticks its groups in batches, as it does with many groups. Only for hosted replicas. */
  readonly ticksTogether: boolean
  /** Whether the wall clock of each node is ahead now and then, so that the times in a log go back afterwards. */
  readonly clocksLeap: boolean
}

export interface NetworkPlan {
  readonly delayLeastUs: number
  readonly delayMostUs: number
  readonly lossProbability: number
  readonly duplicationProbability: number
  readonly reorderingProbability: number
}

export interface DiskPlan {
  readonly writeLeastUs: number
  readonly writeMostUs: number
}

/** Limits of the log stores. */
export interface StorePlan {
  readonly segmentBytesMax: number
  readonly segmentAgeMaxMs: number
  readonly roundBytesMax: number
  readonly recoveryScanBytesMin: number
  readonly tailCacheBytesMax: number
  readonly flushSlots: number
  readonly openFilesMax: number
  readonly trashKeepMs: number
  readonly journal?: { readonly savedWritesMin: number; readonly fileMs: number }
}

/** Syncs between a request and its response: two for a vote or a new segment, and those that were queued before. */
const SYNCS_PER_ROUND = 6
const ROUNDS_OF_ROOM = 8

/** Derives everything about a run from its schedule alone. */
export function planOf(schedule: Schedule): Plan {
  const random = new RandomStream(schedule.seed, 'plan')
  const nodes = random.pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 6, 7])
  const votersPerGroup = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => votersOf(random, nodes))
  const safetyMs = random.between(15, 60) * 1000
  const electionTicks = random.pick([4, 6, 10, 10, 15])
  const tickUs = random.pick([20_000, 50_000, 100_000])
  const config = configOf(random, electionTicks, (electionTicks * tickUs) / 1000)
  const faults = choose(random, FAULTS, schedule)
  // A torn sector may hold anything, which leaves a doubt on any number of replicas. Elections then need lost ones, too.
  if (faults.has('damagedLastWrite') && faults.has('tornWrite'))
    faults.delete(schedule.seed % 4 < 2 ? 'damagedLastWrite' : 'tornWrite')
  const operations = new Set<OperationName>(['propose', ...choose(random, OPERATIONS, schedule)])
  const faultEveryUs = random.pick([1_000_000, 2_000_000, 4_000_000, 8_000_000])
  const proposeEveryUs = random.pick([10_000, 20_000, 50_000, 200_000])
  const priorities = random.chance(0.3)
  const network = networkOf(random)
  const disk = diskOf(random)
  const turnUs = random.pick([0, 100, 2_000])
  const roundUs = 2 * (network.delayMostUs + turnUs) + SYNCS_PER_ROUND * disk.writeMostUs
  return {
    seed: schedule.seed,
    nodes,
    votersPerGroup,
    safetyUs: (schedule.safetyMs ?? safetyMs) * 1000,
    tickUs,
    electionTicks,
    config,
    hasRoom: electionTicks * tickUs >= ROUNDS_OF_ROOM * roundUs && isWide(config),
    faults,
    operations,
    faultEveryUs,
    proposeEveryUs,
    priorities,
    network,
    disk,
    store: { ...storeOf(random), ...(schedule.seed % 3 === 0 && { journal: { savedWritesMin: 0, fileMs: 1_000 } }) },
    trailingEntries: random.pick([5, 20, 100]),
    snapshotsOfBase: random.chance(0.5),
    hasInitialLeader: random.chance(0.5),
    turnUs,
    ticksTogether: random.chance(0.3),
    clocksLeap: schedule.seed % 3 === 0,
  }
}

function isWide(config: Plan['config']): boolean {
  const { preVote, checkQuorum, messageBytesMax = 0, inflightMessagesMax = 0, applyingBytesMax = 0 } = config
  // 0 bytes in flight means no limit. With a few hundred, a round carries one or two entries, and a backlog takes long.
  const { inflightBytesMax = 0 } = config
  const sendsEnough =
    messageBytesMax >= 2_000 && inflightMessagesMax >= 8 && (inflightBytesMax === 0 || inflightBytesMax >= 5_000)
  return preVote === true && checkQuorum === true && sendsEnough && applyingBytesMax >= 1_000_000
}

function votersOf(random: RandomStream, nodes: number): number {
  return random.chance(0.7) ? nodes : random.between(1, nodes)
}

/** Faults and operations that the real host does not allow, or that need a membership change to recover from. */
const NOT_HOSTED: readonly (FaultName | OperationName)[] = [
  'duplication',
  'reordering',
  'readError',
  'snapshotLost',
  'wipe',
  'forwardProposal',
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
]

/** Drawn from random streams of their own, so that they do not change the rest of a seed's plan. */
const DRAWN_SEPARATELY: ReadonlySet<FaultName | OperationName> = new Set([
  'lostSegments',
  'liveRot',
  'damagedLastWrite',
  'olderFolder',
])

/** Enables each name with a probability that the seed chooses: some seeds have few faults, some nearly all. */
function choose<T extends FaultName | OperationName>(
  random: RandomStream,
  names: readonly T[],
  schedule: Schedule,
): Set<T> {
  const probability = random.pick([0.2, 0.5, 0.5, 0.8])
  // Draw for excluded names too: leaving one out must not change the others.
  const drawn = names.filter(name =>
    (DRAWN_SEPARATELY.has(name) ? new RandomStream(schedule.seed, `plan ${name}`) : random).chance(probability),
  )
  const unsupported: readonly string[] = schedule.hosted === true ? NOT_HOSTED : []
  return new Set(drawn.filter(name => !schedule.without.includes(name) && !unsupported.includes(name)))
}

function configOf(random: RandomStream, electionTicks: number, electionMs: number): Plan['config'] {
  const checkQuorum = random.chance(0.8)
  const lease = random.chance(0.4)
  return {
    electionTicks,
    heartbeatTicks: random.between(1, Math.max(1, Math.floor(electionTicks / 4))),
    preVote: random.chance(0.75),
    checkQuorum,
    readMode: checkQuorum && lease ? 'lease' : 'safe',
    // A tick may come right after a message, and clock rates differ by at most 6 %.
    leaseMs: (0.9 * electionMs * (electionTicks - 1)) / electionTicks,
    stepDownOnRemoval: true,
    finalizeChanges: true,
    forwardProposals: random.chance(0.3),
    autoPromoteLearners: random.chance(0.3),
    messageBytesMax: random.pick([0, 200, 2_000, 1_000_000]),
    inflightMessagesMax: random.pick([1, 2, 8, 256]),
    inflightBytesMax: random.pick([0, 500, 5_000, 1_000_000]),
    uncommittedBytesMax: random.pick([0, 1_000, 20_000, 1_000_000]),
    applyingBytesMax: random.pick([1, 1_000, 1_000_000]),
    cacheBytesMax: random.pick([0, 500, 5_000, 1_000_000]),
    pendingReadsMax: random.pick([2, 1_000]),
    ownEntryBytes: random.pick([0, 64]),
  }
}

function networkOf(random: RandomStream): NetworkPlan {
  const delayLeastUs = random.pick([100, 500, 5_000])
  return {
    delayLeastUs,
    delayMostUs: delayLeastUs * random.pick([2, 5, 10]),
    lossProbability: random.pick([0.002, 0.02, 0.1]),
    duplicationProbability: random.pick([0.01, 0.1]),
    reorderingProbability: random.pick([0.02, 0.2]),
  }
}

function diskOf(random: RandomStream): DiskPlan {
  const writeLeastUs = random.pick([50, 500, 3_000])
  return {
    writeLeastUs,
    writeMostUs: writeLeastUs * random.pick([2, 10]),
  }
}

function storeOf(random: RandomStream): StorePlan {
  return {
    segmentBytesMax: random.pick([2_000, 8_000, 30_000, 1_000_000]),
    segmentAgeMaxMs: random.pick([5_000, 600_000]),
    roundBytesMax: random.pick([600, 4_000, 1_000_000]),
    recoveryScanBytesMin: random.pick([0, 4_000, 1_000_000]),
    tailCacheBytesMax: random.pick([0, 2_000, 100_000]),
    flushSlots: random.pick([1, 2, 2, 2]),
    openFilesMax: random.pick([2, 100]),
    trashKeepMs: random.pick([1_000, 30_000]),
  }
}
