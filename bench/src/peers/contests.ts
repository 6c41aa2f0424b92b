/** What is measured: each workload as contests, in which every system takes part in each of its ways. */

import type { WorkloadName } from './options.ts'
import type { Order, SystemName } from './orders.ts'

export interface Contest {
  readonly workload: WorkloadName
  readonly title: string
  readonly entries: readonly Entry[]
}

export interface Entry {
  readonly system: SystemName
  /** The client's mode, named as in the result table. */
  readonly way: string
  readonly order: Order
  /** The write operations per second that the disk allows each server. */
  readonly diskWritesMax: number | undefined
}

interface Ways {
  /** Many records per call. */
  readonly batches: readonly string[]
  /** A promise for each record. */
  readonly singles: readonly string[]
  readonly reads: readonly string[]
  /** Ways that serve many partitions at once. */
  readonly spread: readonly string[]
  /** By records per call: what is compared with the bare processes alone. */
  readonly sized?: Readonly<Record<number, string>>
  /** Members of a consumer group that acknowledge record by record. */
  readonly workers?: readonly string[]
  /** The only member of a group, which catches up. */
  readonly groupReads?: readonly string[]
  /** What a worker joins whose group is busy. */
  readonly joins?: readonly string[]
  /** To schedule records. */
  readonly schedules?: readonly string[]
  /** To let a second job follow the first one. */
  readonly chains?: readonly string[]
}

const RUN = 'consume().run()'
const OBSERVE = 'observe()'

const MILLRACE: Ways = {
  batches: ['appendMany, 500', '128 × appendMany, 500'],
  singles: ['append'],
  reads: ['read()', OBSERVE],
  spread: ['128 × appendMany, 500', 'append'],
  sized: { 64: 'appendMany, 64', 256: 'appendMany, 256' },
  workers: [RUN],
  groupReads: [RUN],
  joins: [RUN],
  schedules: ['schedule()'],
  chains: ['ack({ append })'],
}

const KAFKA: Ways = {
  batches: ['platformatic, 500', 'kafkajs, 500', 'java, 256 KiB', 'java, 16 KiB'],
  singles: ['platformatic, gathered'],
  reads: ['platformatic', 'kafkajs', 'java'],
  spread: ['platformatic, 500', 'kafkajs, 500', 'java, 256 KiB', 'java, 16 KiB'],
  groupReads: ['platformatic, commits', 'kafkajs, commits'],
  joins: ['platformatic, commits', 'kafkajs, commits'],
}

const WAYS: Readonly<Record<SystemName, Ways>> = {
  millrace: MILLRACE,
  secure: MILLRACE,
  bare: {
    batches: ['frames of 500'],
    singles: ['frames of 1'],
    reads: ['frames'],
    spread: ['frames of 1'],
    sized: { 64: 'frames of 64', 256: 'frames of 256' },
  },
  nats: {
    batches: ['fast ingest', 'nats CLI, 500'],
    singles: ['publish'],
    reads: ['consume'],
    spread: ['publish'],
    workers: ['pull consumer'],
    joins: ['pull consumer'],
  },
  kafka: KAFKA,
  'kafka-port': KAFKA,
  bullmq: {
    batches: ['addBulk, 500'],
    singles: [],
    reads: [],
    spread: [],
    workers: ['Worker'],
    schedules: ['addBulk with delay'],
    chains: ['FlowProducer'],
  },
}

interface Limits {
  readonly warmUpMs: number
  readonly durationMs: number
  readonly paceMs: number
  /** Bytes of values that one turn appends or reads at most. */
  readonly bytesMax: number
  /** Workers that join, one after the other. */
  readonly joins: number
  /** That are scheduled, and the time that this may take. */
  readonly later: { readonly records: number; readonly aheadMs: number }
}

const FULL: Limits = {
  warmUpMs: 10_000,
  durationMs: 5_000,
  paceMs: 15_000,
  bytesMax: 512e6,
  joins: 5,
  later: { records: 100_000, aheadMs: 40_000 },
}
const QUICK: Limits = {
  warmUpMs: 175,
  durationMs: 700,
  paceMs: 2_000,
  bytesMax: 32e6,
  joins: 2,
  later: { records: 5_000, aheadMs: 4_000 },
}

const SMALL_BYTES = 100
const KIB = 1_024
const READ_SHARE = 0.25
/** Batches in which Millrace is compared with what disks and sockets give: records of 1 KiB, so many per call. */
const BATCHES_KIB = [64, 256]
const PACE_PER_SECOND = 1_000
const PARTITIONS = 100
/** Workers, and handlers of each. */
const WORKERS = 16
const HANDLERS = 16
const KEYS = 1_000
/**
 * Size of the consumer group that another worker joins. Kafka assigns whole partitions, so the new member needs one
 * too.
 */
const JOIN_MEMBERS = 3
const JOIN_PARTITIONS: Readonly<Partial<Record<SystemName, number>>> = { millrace: 4, kafka: 4, 'kafka-port': 4 }
const JOIN_HANDLER_MS = 20
const LATER_PARTITIONS = 3
/** Partition count of the scaling workload, which runs only against Millrace. */
const MANY_PARTITIONS = 1_000
const DISK_WRITES_MAX = 1_000

interface Choice {
  readonly quick: boolean
  /** Only what can differ when the same systems acknowledge in another way: the rest was measured a moment ago. */
  readonly again?: boolean
}

/** Every contest of the workloads, in their order. */
export function contestsOf(
  workloads: readonly WorkloadName[],
  systems: readonly SystemName[],
  { quick, again = false }: Choice,
): readonly Contest[] {
  const limits = quick ? QUICK : FULL
  return workloads.flatMap(workload =>
    CONTESTS[workload](limits)
      .filter(({ once = false }) => !(again && once))
      .map(({ title, of, order, diskWritesMax }) => ({
        workload,
        title,
        entries: systems.flatMap(system =>
          of(WAYS[system], system).map(way => ({ system, way, order: order(way, system), diskWritesMax })),
        ),
      })),
  )
}

interface Kind {
  readonly title: string
  /** How others acknowledge makes no difference to it: a read, a failover, or what only Millrace and `bare` take part in. */
  readonly once?: true
  readonly diskWritesMax?: number
  /** The ways in which a system takes part; none: it does not. */
  of(ways: Ways, system: SystemName): readonly string[]
  order(way: string, system: SystemName): Order
}

const CONTESTS: Readonly<Record<WorkloadName, (limits: Limits) => readonly Kind[]>> = {
  append: limits => [
    ...[SMALL_BYTES, KIB].flatMap((bytes): readonly Kind[] => [
      {
        title: `append ${bytes} B, batches`,
        // Jobs can be taken, and not read.
        of: (ways, system) => (system === 'bullmq' ? [] : ways.batches),
        order: way => append(way, bytes, 1, limits),
      },
      {
        title: `append ${bytes} B, a promise each`,
        of: ways => ways.singles,
        order: way => append(way, bytes, 1, limits),
      },
    ]),
    ...BATCHES_KIB.map(
      (kib): Kind => ({
        title: `append ${KIB} B, batches of ${kib} KiB`,
        once: true,
        of: ({ sized }) => (sized === undefined ? [] : [sized[kib]!]),
        order: way => append(way, KIB, 1, limits),
      }),
    ),
  ],
  single: limits => [
    {
      title: `append ${SMALL_BYTES} B, one in flight`,
      of: ways => ways.singles,
      order: way => ({ ...append(way, SMALL_BYTES, 1, limits), callsInFlight: 1 }),
    },
  ],
  read: limits =>
    [SMALL_BYTES, KIB].map(bytes => ({
      title: `catch-up read ${bytes} B`,
      once: true,
      of: ways => ways.reads,
      order: (way, system) => read(way, system, bytes, limits),
    })),
  follow: limits => [
    {
      title: `end to end, ${PACE_PER_SECOND}/s of ${KIB} B`,
      of: ways => ways.singles,
      order: way => pace(way, limits),
    },
  ],
  partitions: limits => [
    {
      title: `append ${KIB} B to ${PARTITIONS} partitions`,
      of: ways => ways.spread,
      order: way => append(way, KIB, PARTITIONS, limits),
    },
    {
      title: `append ${KIB} B to ${MANY_PARTITIONS} partitions`,
      once: true,
      // On a slow machine, what 128 calls hold would take longer than an append waits.
      of: (ways, system) => (system === 'millrace' ? [ways.batches[0]!, ...ways.singles] : []),
      order: way => append(way, KIB, MANY_PARTITIONS, limits),
    },
  ],
  failover: () => [
    {
      title: 'leader killed: time to the next acknowledgement',
      once: true,
      of: (ways, system) => (system === 'bare' ? [] : ways.singles.slice(0, 1)),
      order: () => ({ type: 'failover', recordBytes: SMALL_BYTES }),
    },
    {
      title: 'leader killed under full load: longest time without an acknowledgement',
      once: true,
      // The batches of other clients are not sent again for as long.
      of: (ways, system) => (system === 'millrace' || system === 'secure' ? ways.batches.slice(0, 1) : []),
      order: way => ({ type: 'failover', recordBytes: KIB, way }),
    },
  ],
  workers: ({ warmUpMs, durationMs, bytesMax }) => [
    {
      title: `jobs of ${SMALL_BYTES} B, ${WORKERS} workers × ${HANDLERS}`,
      of: ({ workers = [] }) => workers,
      order: (way, system) => ({
        type: 'work',
        way,
        fillWay: WAYS[system].batches[0]!,
        recordBytes: SMALL_BYTES,
        keys: KEYS,
        members: WORKERS,
        concurrency: HANDLERS,
        warmUpMs,
        durationMs,
        recordsMax: Math.floor(bytesMax / SMALL_BYTES),
      }),
    },
  ],
  group: limits => [
    {
      title: `catch-up of a group of one, ${SMALL_BYTES} B`,
      once: true,
      of: ({ groupReads = [] }) => groupReads,
      order: (way, system) => read(way, system, SMALL_BYTES, limits),
    },
    {
      title: 'catch-up of the same topic without a group',
      once: true,
      of: withoutGroup,
      order: (way, system) => read(way, system, SMALL_BYTES, limits),
    },
  ],
  handle: limits => [
    {
      title: `append to handler, ${PACE_PER_SECOND}/s of ${KIB} B`,
      of: ({ workers = [] }, system) => (system === 'bullmq' ? [] : workers),
      order: (way, system) => ({ ...pace(WAYS[system].singles[0]!, limits), joinWay: way }),
    },
    {
      title: 'append to reader without a group, at the same rate',
      once: true,
      of: withoutGroup,
      order: (_way, system) => pace(WAYS[system].singles[0]!, limits),
    },
  ],
  due: limits => [later('scheduled jobs, all due at once', 0, limits)],
  lateness: limits => [later('scheduled jobs, due over ten seconds: how late they start', 10_000, limits)],
  chains: ({ warmUpMs, durationMs, bytesMax }) =>
    [false, true].map(backlog => ({
      title: `chains of two steps, ${backlog ? 'of a backlog' : 'added and done'}`,
      of: ({ chains = [] }) => chains,
      order: way => ({
        type: 'chain',
        way,
        backlog,
        recordBytes: SMALL_BYTES,
        keys: KEYS,
        members: WORKERS,
        concurrency: HANDLERS,
        warmUpMs,
        durationMs,
        recordsMax: Math.floor(bytesMax / SMALL_BYTES),
      }),
    })),
  throttled: limits =>
    [PARTITIONS, MANY_PARTITIONS].map(partitions => ({
      title: `append ${KIB} B to ${partitions} partitions, ${DISK_WRITES_MAX} disk writes/s`,
      once: true,
      diskWritesMax: DISK_WRITES_MAX,
      of: (ways, system) => (partitions === PARTITIONS || system === 'millrace' ? ways.singles : []),
      // Long enough to include the writes that a server puts off.
      order: way => append(way, KIB, partitions, { ...limits, durationMs: 5 * limits.durationMs }),
    })),
  join: ({ joins }) => [
    {
      title: 'a worker joins a busy group: time to its first record',
      once: true,
      of: ways => ways.joins ?? [],
      order: (way, system) => ({
        type: 'join',
        way,
        fillWay: WAYS[system].singles[0]!,
        recordBytes: SMALL_BYTES,
        partitions: JOIN_PARTITIONS[system] ?? 1,
        keys: KEYS,
        members: JOIN_MEMBERS,
        concurrency: HANDLERS,
        handlerMs: JOIN_HANDLER_MS,
        joins,
      }),
    },
  ],
}

function later(title: string, spreadMs: number, { later: { records, aheadMs } }: Limits): Kind {
  return {
    title,
    once: true,
    of: ({ schedules = [] }) => schedules,
    order: (scheduleWay, system) => ({
      type: 'later',
      way: WAYS[system].workers![0]!,
      scheduleWay,
      recordBytes: SMALL_BYTES,
      partitions: system === 'bullmq' ? 1 : LATER_PARTITIONS,
      records,
      aheadMs,
      spreadMs,
      members: WORKERS,
      concurrency: HANDLERS,
    }),
  }
}

/** What the groups of Millrace are compared with besides others: its own reader. */
function withoutGroup(_ways: Ways, system: SystemName): readonly string[] {
  return system === 'millrace' || system === 'secure' ? [OBSERVE] : []
}

function read(way: string, system: SystemName, recordBytes: number, limits: Limits): Order {
  const records = Math.floor((limits.bytesMax * READ_SHARE) / recordBytes)
  const { warmUpMs } = limits
  return { type: 'read', way, fillWay: WAYS[system].batches[0]!, recordBytes, records, warmUpMs }
}

function pace(way: string, { paceMs, warmUpMs }: Limits): Order & { type: 'pace' } {
  const records = (PACE_PER_SECOND * paceMs) / 1_000
  return { type: 'pace', way, recordBytes: KIB, pace: { ratePerSecond: PACE_PER_SECOND, records }, warmUpMs }
}

function append(way: string, recordBytes: number, partitions: number, limits: Limits): Order & { type: 'append' } {
  const { warmUpMs, durationMs, bytesMax } = limits
  const recordsMax = Math.floor(bytesMax / recordBytes)
  return { type: 'append', way, recordBytes, partitions, warmUpMs, durationMs, recordsMax }
}
