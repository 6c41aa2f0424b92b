/** What a seed draws: the cluster, its faults and its clients. With everything on at once no mechanism gets far. */

import { FEATURE_LEVEL } from '@millrace/record'
import { CONSUMER_LIMITS } from '@millrace/topics/consumers'
import { COMPACTION_LIMITS, RESULT_LIMITS, TOPIC_LIMITS, WORK_SIZES } from '@millrace/topics/partitions'
import type { RandomStream } from '../simulation/base/random-stream.ts'
import { KeyLog } from './checks/key-log.ts'
import { ResultLog } from './checks/result-log.ts'
import type { FaultName } from './cluster/faults.ts'
import type { FocusPlan, Plan } from './focus-plan.ts'
import { fanOutPlan, flowIdsPlan, flowsPlan, resultCopiesPlan, resultsPlan } from './result-plans.ts'
import { Acknowledgements } from './workloads/acknowledgements.ts'
import { Appends } from './workloads/appends.ts'
import { CompactedKeys } from './workloads/compacted-keys.ts'
import { Counters } from './workloads/counters.ts'
import { DeadLetters } from './workloads/dead-letters.ts'
import { Flows } from './workloads/flows.ts'
import { KafkaPositions } from './workloads/kafka-positions.ts'
import { KeyReaders } from './workloads/key-readers.ts'
import { KeyedRecords } from './workloads/keyed-records.ts'
import { LeasedStreams } from './workloads/leased-streams.ts'
import { Outputs } from './workloads/outputs.ts'
import { PausedKeys } from './workloads/paused-keys.ts'
import { Reminders } from './workloads/reminders.ts'
import { Repeats } from './workloads/repeats.ts'
import { Sessions } from './workloads/sessions.ts'
import { Workers, type WorkersFault } from './workloads/workers.ts'

export const FOCUSES = [
  'appends',
  'consumers',
  'moved-keys',
  'key-limits',
  'schedules',
  'repeats',
  'keys',
  'streams',
  'results',
  'result-copies',
  'flows',
  'flow-ids',
  'fan-out',
  'mixed',
  'compaction',
  'erasure',
  'blocked-keys',
  'dead-letters',
] as const

/** What a run is mostly about. */
export type Focus = (typeof FOCUSES)[number]

/** Programs know new partitions after this time. */
const SWITCH_MS = 2_000

const LEADER_FAULTS: readonly FaultName[] = ['deposed leader', 'deposed leader', 'crash', 'snapshot']
const CANCELS = ['cancelled record', 'cancelled record', 'unheard cancel', 'unheard cancel'] as const
const MEMBER_FAULTS: readonly WorkersFault[] = ['blocked member', 'blocked member', 'ended member', 'ended member']

const BLOCKED_FOCUSES = [
  'consumers',
  'consumers',
  'key-limits',
  'moved-keys',
  'compaction',
  'erasure',
  'flows',
  'mixed',
] as const

const LETTER_FOCUSES = ['consumers', 'consumers', 'key-limits', 'moved-keys', 'compaction', 'erasure'] as const

const DEFAULTS = {
  otherPartitions: 0,
  retentionBytes: 0,
  skewMs: 0,
  lostAnswersShare: 0.05,
  commitMs: 10,
  deposedMs: 400,
  diskMs: 0,
  hasKeys: false,
  keySwitches: 0,
  replacesTopic: false,
  growths: [],
  limits: [],
}

export function drawPlan(focus: Focus, random: RandomStream): Plan {
  const plan = { ...DEFAULTS, level: random.pick([7, 8, 8]), ...PLANS[focus](random) }
  const sizes = random.chance(0.7) ? smallSizes(random) : {}
  return { ...plan, limits: [...plan.limits, [WORK_SIZES, sizes], [TOPIC_LIMITS, { newPartitionsKnownMs: SWITCH_MS }]] }
}

const PLANS: Readonly<Record<Focus, (random: RandomStream) => FocusPlan>> = {
  appends(random) {
    const faults = [...LEADER_FAULTS, ...some(random, ['stall', 'throttle', 'lost range', 'wrong clock'])]
    const plan = { programs: random.between(2, 5), pauseMs: 200, hasRightClocks: !faults.includes('wrong clock') }
    return {
      partitions: random.between(1, 2),
      growths: growths(random, random.int(3)),
      retentionBytes: random.pick([0, 3_000]),
      faults,
      faultsEndMs: 10_000,
      faultPauseMs: 1_500,
      workloads: cluster => [new Appends(cluster, plan)],
    }
  },

  consumers(random) {
    const names = keyNames(random, random.between(2, 8))
    // In every other run, one key has most of the records.
    const busy = random.chance(0.5) ? Array.from({ length: 2 * names.length }, () => names[0]!) : []
    const keys = [...names, ...busy, ...(random.chance(0.7) ? [null, null] : [])]
    const operations = ['frozen member', 'seek', 'taken back', 'removed open records'] as const
    const cancels = random.chance(0.3) ? CANCELS : []
    const faults = [
      ...MEMBER_FAULTS,
      'broken connection',
      'broken connection',
      ...some(random, operations),
      ...cancels,
    ] as const
    const failures = ['failed', 'failed', 'parked', 'returned'] as const
    return {
      partitions: 1,
      ...(cancels.length > 0 && { level: FEATURE_LEVEL }),
      faults: LEADER_FAULTS,
      faultsEndMs: 30_000,
      faultPauseMs: 5_000,
      workloads: cluster => [
        new KeyedRecords(cluster, { records: random.between(60, 130), keys: [keys], pauseMs: 300, isInTime: true }),
        new Workers(cluster, {
          members: 4,
          faults,
          faultPauseMs: 2_500,
          failures,
          hasSlowHandlers: true,
          isOrderly: false,
        }),
      ],
    }
  },

  'key-limits'(random) {
    const names = keyNames(random, random.between(2, 5))
    const keys = [...names, ...names.map(() => names[0]!), null]
    const keyConcurrency = random.int(4)
    const keyRatePerSecond = random.pick(keyConcurrency === 0 ? [5, 25] : [0, 0, 5, 25])
    const order = keyConcurrency === 0 && random.chance(0.7) ? 'key' : 'none'
    const operations = ['seek', 'taken back', 'removed open records'] as const
    return {
      partitions: 1,
      growths: growths(random, keyConcurrency > 0 ? random.int(3) : 0),
      level: 12,
      limits: random.chance(0.3) ? [[CONSUMER_LIMITS, { openMax: 10, offsetsAheadMax: 40 }]] : [],
      faults: LEADER_FAULTS,
      faultsEndMs: 10_000,
      faultPauseMs: 2_500,
      workloads: cluster => [
        new KeyedRecords(cluster, { records: 80, keys: [keys], pauseMs: 100, isInTime: true }),
        new Workers(cluster, {
          members: 4,
          faults: [...MEMBER_FAULTS, 'broken connection', ...some(random, operations)],
          faultPauseMs: 2_500,
          failures: ['failed', 'failed', 'parked', 'returned'],
          hasSlowHandlers: false,
          isOrderly: false,
          keyLimits: { order, keyConcurrency, keyRatePerSecond },
        }),
      ],
    }
  },

  /** Another focus with a small window, in which keys are paused. */
  'blocked-keys'(random) {
    const plan = PLANS[random.pick(BLOCKED_FOCUSES)](random)
    const window = { offsetsAheadMax: random.pick([8, 16]), deferredRowOffsets: 8 }
    return {
      ...plan,
      level: FEATURE_LEVEL,
      limits: [...(plan.limits ?? []), [CONSUMER_LIMITS, window]],
      workloads: cluster => {
        const workloads = plan.workloads(cluster)
        const workers = workloads.find(workload => workload instanceof Workers)
        workers?.allowPauses()
        return workers === undefined ? workloads : [new PausedKeys(cluster, workers.group), ...workloads]
      },
    }
  },

  /** Another focus whose group sends dead letters to the second topic, through a small outbox. */
  'dead-letters'(random) {
    const plan = PLANS[random.pick(LETTER_FOCUSES)](random)
    const outbox = random.chance(0.5) ? { targetBytes: 600 } : {}
    return {
      ...plan,
      level: FEATURE_LEVEL,
      otherPartitions: random.between(1, 2),
      deadLetters: { drop: random.chance(0.5) },
      faults: [...plan.faults, 'deposed sender', ...some(random, ['stall', 'throttle', 'full disk'])],
      limits: [...(plan.limits ?? []), [RESULT_LIMITS, outbox]],
      workloads: cluster => {
        const workloads = plan.workloads(cluster)
        const workers = workloads.find(workload => workload instanceof Workers)
        return workers === undefined ? workloads : [...workloads, new DeadLetters(cluster, workers)]
      },
    }
  },

  'moved-keys'(random) {
    const isOrderly = random.chance(0.6)
    const keys = keyNames(random, random.between(2, 10)).map(key => [key])
    const records = { records: 100, keys, pauseMs: keys.length * random.pick([40, 100]), isInTime: isOrderly }
    const faults = [...MEMBER_FAULTS, 'blocked member', 'seek', 'seek'] as const
    // A parked record loses its place in the order.
    const failures = ['failed', 'returned', ...(isOrderly ? [] : (['parked'] as const))] as const
    // With many keys, a partition often hears that another one has nothing left before it asks for a parked record's key.
    const parking =
      !isOrderly &&
      keys.length > 6 &&
      ({ faults: ['short block'], failures: ['parked'], releasesBusyKeys: true } as const)
    return {
      partitions: random.between(1, 2),
      growths: growths(random, random.between(1, 3)),
      // A program that waits for a lost answer appends to a former partition later than it may.
      lostAnswersShare: isOrderly ? 0 : 0.05,
      skewMs: isOrderly ? 0 : 4_000,
      ...(keys.length % 2 === 0 && { level: FEATURE_LEVEL }),
      faults: LEADER_FAULTS,
      faultsEndMs: 6_000,
      faultPauseMs: 3_000,
      workloads: cluster => [
        new KeyedRecords(cluster, records),
        new Workers(cluster, {
          members: 2,
          faults,
          faultPauseMs: 1_000,
          failures,
          hasSlowHandlers: false,
          isOrderly,
          ...parking,
        }),
      ],
    }
  },

  schedules(random) {
    const others = some(random, ['stall', 'throttle', 'lost range', 'removed records'])
    return {
      partitions: random.between(1, 2),
      growths: growths(random, random.int(3)),
      retentionBytes: random.pick([1, 1, 3_000]),
      lostAnswersShare: 0.15,
      faults: [...LEADER_FAULTS, 'returning leader', 'returning leader', 'wrong clock', 'wrong clock', ...others],
      faultsEndMs: 20_000,
      faultPauseMs: 1_500,
      workloads: cluster => [new Reminders(cluster, { programs: random.between(1, 6), repeating: random.int(3) })],
    }
  },

  repeats(random) {
    const added = growths(random, random.int(3))
    // After a lost range, a record that was on its way to another partition may come twice.
    const losses = added.length === 0 ? (['lost range'] as const) : []
    const others = some(random, ['stall', 'throttle', 'removed records'])
    const failures = ['failed', 'parked', 'returned'] as const
    return {
      partitions: random.between(1, 2),
      level: FEATURE_LEVEL,
      growths: added,
      retentionBytes: random.pick([0, 1, 3_000]),
      commitMs: random.pick([10, 10, 100]),
      faults: [...LEADER_FAULTS, 'returning leader', ...losses, ...others],
      faultsEndMs: 14_000,
      faultPauseMs: 2_000,
      workloads: cluster => [
        new Workers(cluster, {
          members: 1,
          faults: ['blocked member'],
          faultPauseMs: 4_000,
          failures,
          hasSlowHandlers: false,
          isOrderly: false,
        }),
        new Repeats(cluster, 'workers'),
      ],
    }
  },

  keys(random) {
    const tableFaults = some(random, ['damaged tables', 'crash that damages tables', 'no room for tables'])
    const others = some(random, ['stall', 'stall', 'throttle', 'removed old records'])
    const faults = [...LEADER_FAULTS, 'deposed busy leader', 'deposed busy leader', ...tableFaults, ...others] as const
    const losesRanges = random.chance(0.15)
    const partitions = random.pick([1, 1, 1, 2])
    const names = keyNames(random, random.between(3, 12))
    const otherKeys = keyNames(random, 4)
    // Programs compete for the first counter, and the last records of the others are in tables.
    const counters = [...names, ...Array.from({ length: random.int(2 * names.length) }, () => names[0]!)]
    // A lost range ends ids, and a repeat is then refused for its own records.
    const idsShare = losesRanges ? 0 : random.pick([0, 0.3, 0.9])
    const keySwitches = random.pick([0, 0, 0, 1, 2])
    const plan = { programs: random.between(3, 8), pauseMs: random.pick([10, 60]), counters, otherKeys, idsShare }
    return {
      partitions,
      level: FEATURE_LEVEL,
      hasKeys: keySwitches % 2 === 0,
      keySwitches,
      // With slow commits, a leader is deposed while it has several batches in flight.
      commitMs: random.pick([10, 150]),
      diskMs: random.pick([0, 3, 3, 15]),
      limits: [[WORK_SIZES, keySizes(random)]],
      faults: losesRanges ? [...faults, 'lost range'] : faults,
      faultsEndMs: 4_000,
      faultPauseMs: random.pick([400, 1_000]),
      workloads: cluster => {
        const log = new KeyLog(cluster, partitions)
        return [
          new Counters(cluster, log, plan),
          new KeyReaders(cluster, log, { keys: [...names, ...otherKeys], liveReaders: 3, pauseMs: 80 }),
        ]
      },
    }
  },

  compaction(random) {
    const others = some(random, ['damaged kept file', 'lost kept files', 'removed old records', 'stall', 'throttle'])
    const keys = keyNames(random, random.between(5, 40))
    const hasGroup = random.chance(0.25)
    const streams = keyNames(random, random.chance(0.25) ? 2 : 0)
    const limits = {
      frameBytes: random.pick([250, 400]),
      fileBytes: random.pick([400, 4_000]),
      frameOffsets: random.pick([40, 1_000]),
      keyMapBytes: random.pick([400, 100_000]),
      stepBytes: 500,
      runBytesMin: 800,
      passBytes: 2_000,
      chunkBytes: 400,
      leaseMs: random.pick([0, 200]),
      retryMsMax: 2_000,
    }
    return {
      partitions: 1,
      level: FEATURE_LEVEL,
      hasKeys: true,
      compaction: { keep: 'latest', tombstoneRetentionMs: random.pick([0, 2_000]) },
      retentionBytes: random.pick([0, 0, 0, 3_000]),
      diskMs: random.pick([0, 3, 15]),
      limits: [
        [WORK_SIZES, keySizes(random)],
        [COMPACTION_LIMITS, limits],
      ],
      faults: ['deposed leader', 'crash', 'prepared snapshot', 'prepared snapshot', 'no room for folds', ...others],
      faultsEndMs: 12_000,
      faultPauseMs: 1_500,
      workloads: cluster => {
        const compacted = new CompactedKeys(cluster, keys, streams)
        const sessions = { names: streams, writers: 2, pauseMs: 600, closingShare: 0.05 }
        const members = {
          members: 2,
          faults: [...MEMBER_FAULTS, 'broken connection'],
          faultPauseMs: 2_500,
          failures: ['failed', 'parked', 'parked', 'returned'],
          hasSlowHandlers: false,
          isOrderly: false,
          compaction: () => compacted.checks,
        } as const
        return [
          compacted,
          ...(streams.length > 0 ? [new Sessions(cluster, sessions)] : []),
          ...(hasGroup ? [new Workers(cluster, members)] : []),
        ]
      },
    }
  },

  erasure(random) {
    const compaction = {
      ...(random.chance(0.4) && { keep: 'latest' as const }),
      tombstoneRetentionMs: random.pick([0, 2_000]),
      eraseWithinMs: random.pick([0, 6_000]),
    }
    return { ...PLANS.compaction(random), compaction }
  },

  streams(random) {
    const others = some(random, ['stall', 'throttle', 'removed old records', 'damaged tables'])
    const names = keyNames(random, random.between(1, 3))
    const plan = { names, writers: random.between(2, 6), pauseMs: 400, closingShare: random.pick([0, 0.05]) }
    return {
      partitions: 1,
      level: FEATURE_LEVEL,
      hasKeys: true,
      commitMs: random.pick([10, 150]),
      diskMs: random.pick([0, 3]),
      lostAnswersShare: 0.1,
      limits: [[WORK_SIZES, keySizes(random)]],
      faults: [...LEADER_FAULTS, 'deposed busy leader', ...others],
      faultsEndMs: 12_000,
      faultPauseMs: random.pick([800, 2_000]),
      workloads: cluster => [new Sessions(cluster, plan), new LeasedStreams(cluster)],
    }
  },

  results: resultsPlan,

  'result-copies': resultCopiesPlan,

  flows: flowsPlan,

  'flow-ids': flowIdsPlan,

  'fan-out': fanOutPlan,

  mixed(random) {
    const others = some(random, ['stall', 'throttle', 'lost range', 'removed records', 'wrong clock'])
    const faults = [...MEMBER_FAULTS, 'broken connection', 'seek', 'taken back'] as const
    const failures = ['failed', 'parked', 'returned'] as const
    const partitions = random.between(1, 2)
    const added = growths(random, random.int(2))
    // Runs with more partitions are about keys that move, which waiting results would make rarer.
    const hasResults = added.length === 0
    return {
      partitions,
      growths: added,
      otherPartitions: hasResults ? 1 : 0,
      retentionBytes: random.pick([0, 1, 5_000]),
      limits: [
        [CONSUMER_LIMITS, random.chance(0.5) ? { openMax: 10, offsetsAheadMax: 40 } : {}],
        [RESULT_LIMITS, others.includes('lost range') ? { recountMs: 2_000 } : {}],
      ],
      faults: [...LEADER_FAULTS, ...others],
      faultsEndMs: 7_000,
      faultPauseMs: 1_500,
      workloads: cluster => {
        const log = new ResultLog(cluster)
        const results = new Acknowledgements(cluster, log, new Outputs(cluster, 1, 0), 0.3)
        const programs = [
          new Appends(cluster, { programs: 2, pauseMs: 500, hasRightClocks: !others.includes('wrong clock') }),
          new Reminders(cluster, { programs: 2, repeating: 1 }),
        ]
        const members = { members: 2, faults, faultPauseMs: 3_000, failures, ...(hasResults && { results }) }
        const workers = new Workers(cluster, { ...members, hasSlowHandlers: false, isOrderly: false })
        const positions = new KafkaPositions(cluster)
        const flows = { flows: hasResults ? 2 : 0, spanMs: 6_000, abandons: false }
        return [...programs, workers, positions, new Flows(cluster, log, [workers.group, positions.group], flows), log]
      },
    }
  },
}

/** Each is there in every other run. */
function some<const T>(random: RandomStream, all: readonly T[]): readonly T[] {
  return all.filter(() => random.chance(0.5))
}

function growths(random: RandomStream, times: number): readonly number[] {
  return Array.from({ length: times }, () => random.between(1, 2))
}

function keyNames(random: RandomStream, count: number): readonly string[] {
  return Array.from({ length: count }, () => `key${random.next()}`)
}

type KeySize = Extract<keyof typeof WORK_SIZES, `key${string}`>

/** So that few records make tables of several levels, and in every other run most keys share their hash with another one. */
function keySizes(random: RandomStream): Record<KeySize, number> {
  return {
    keyTableEntries: random.pick([2, 4, 12, 40]),
    keyTablesMerged: random.between(2, 4),
    keyPageEntries: random.pick([3, 15]),
    keyHashBits: random.pick([2, 3, 32, 32]),
    keyCandidates: random.pick([4, 256]),
  }
}

/** So that few records reach every limit. */
function smallSizes(random: RandomStream): Record<Exclude<keyof typeof WORK_SIZES, KeySize>, number> {
  return {
    pageRows: random.pick([4, 8]),
    blockRows: 16,
    usageMarkBytesMin: 200,
    plannedRecords: random.pick([2, 6]),
    entryRecords: 4,
    largeCredit: 4,
    scannedRecords: 3,
    deferredRecords: 3,
    stoppedOffsets: 6,
    queuedDeferredRecords: 4,
    letters: 2,
    letterBytes: 400,
    letterReadBytes: 10_000,
    copiedRecords: 3,
    leavingRecords: 3,
    releasedRecords: 3,
    repeatedRecords: 1,
    comparedRecords: 3,
    pagesPerEntry: 2,
  }
}
