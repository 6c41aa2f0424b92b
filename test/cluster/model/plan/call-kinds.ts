/** How each kind of call is drawn. */
import type { Back, Ending, Op, Operation, Operations, Way } from '../base/calls.ts'
import type { TopicPlan } from '../base/plan.ts'
import { drawCount, drawKey, drawRecord, has, KEYS, PREFIXES, type RecordDraw } from './draw-records.ts'
import { logUniform, several, someOf } from './draws.ts'

export interface CallDraw extends RecordDraw {
  readonly topic: string
  readonly topics: Readonly<Record<string, TopicPlan>>
  readonly group: string
  /** The time until the last call begins. */
  readonly leftMs: number
  /** Whether the call starts the first worker of its topic, which stays to the end. */
  readonly isFirst: boolean
}

interface CallKind<O extends Op> {
  readonly ways: readonly Way[]
  /** How often it is drawn among the enabled kinds. */
  readonly weight: number
  /** The kind is enabled only together with this one. */
  readonly beside?: Op
  /** Whether its topic must have keys, or must not. */
  readonly keys?: boolean
  /** Whether it can take a job away from its handler. Such calls race with slow handlers. */
  readonly endsJobs?: boolean
  /** Whether a caller may repeat it after a failure. */
  readonly isRepeatable?: boolean
  draw(draw: CallDraw): Operations<Back>[O]
  /** Calls that show its effect, before a later call hides it. */
  observers?(operation: Operations<Back>[O], draw: CallDraw): readonly Operation<Back>[]
}

export type DrawnOp = Exclude<Op, 'purge' | 'createTopic'>

const ALL: readonly Way[] = ['sdk', 'http', 'kafka']
const NATIVE: readonly Way[] = ['sdk', 'http']
const KAFKA_GROUP = 'consumers'
const DONE: readonly Ending[] = ['return', 'ack']

/** A few calls name a partition that exists only if the topic has grown. */
function place({ random, topic, topics }: CallDraw): { topic: string; partition: number } {
  const { partitions } = topics[topic]!
  return { topic, partition: random.chance(0.03) ? partitions : random.int(partitions) }
}

function back({ random }: CallDraw): Back {
  return { back: logUniform(random, 1, 40) - 1 }
}

function drawAppend(draw: CallDraw): Operations<Back>['append'] {
  const { random, way, topic, topics, ids } = draw
  const isConditional = way !== 'kafka' && has(draw, 'conditions', 0.4)
  const onKey = isConditional && topics[topic]!.keys
  const onPartition = isConditional && !onKey && way === 'sdk'
  const hasIds = way !== 'kafka' && !onPartition && has(draw, 'ids', 0.6)
  const key = onKey ? random.pick(draw.keys) : drawKey(draw)
  const count = onPartition || (hasIds && (way === 'http' || onKey)) ? 1 : drawCount(draw)
  const records = several(count, () => ({
    ...drawRecord(draw, way === 'sdk' && !onKey ? drawKey(draw) : key),
    id: hasIds && random.chance(0.8) ? random.pick(ids) : undefined,
  }))
  const isPlaced = onPartition || (!hasIds && has(draw, 'strays', 0.2))
  return {
    topic,
    records,
    partition: isPlaced ? place(draw).partition : undefined,
    keyOffset: onKey ? { back: random.pick([0, 0, 0, 1, 1_000]) } : undefined,
    partitionOffset: onPartition ? { back: random.pick([0, 0, 1]) } : undefined,
    isSentTwice: way === 'kafka' && random.chance(0.2) ? true : undefined,
  }
}

function drawRead(draw: CallDraw): Operations<Back>['read'] {
  const { random, way, topic, topics } = draw
  return {
    topic,
    from: random.chance(0.6) ? { partition: place(draw).partition, offset: back(draw) } : undefined,
    key: way !== 'kafka' && topics[topic]!.keys && random.chance(0.4) ? random.pick(draw.keys) : undefined,
    liveMs: way === 'sdk' && random.chance(0.2) ? logUniform(random, 100, 5_000) : undefined,
  }
}

function afterErasure({ topic, group }: CallDraw, keys: readonly string[]): Operation<Back>[] {
  return [{ op: 'openRecords', topic, group }, ...keys.map(key => ({ op: 'read' as const, topic, key }))]
}

export const CALL_KINDS: { readonly [O in DrawnOp]: CallKind<O> } = {
  append: { ways: ALL, weight: 90, isRepeatable: true, draw: drawAppend },
  appendAll: {
    ways: NATIVE,
    weight: 24,
    draw: draw => ({
      records: several(drawCount(draw), () => ({
        ...drawRecord(draw, drawKey(draw)),
        topic: draw.random.pick(Object.keys(draw.topics)),
      })),
    }),
  },
  read: { ways: ALL, weight: 30, draw: drawRead },
  latest: {
    ways: NATIVE,
    weight: 30,
    keys: true,
    draw: ({ random, topic, keys }) => ({ topic, key: random.pick(keys) }),
  },
  erase: {
    ways: NATIVE,
    weight: 10,
    endsJobs: true,
    keys: true,
    isRepeatable: true,
    draw: ({ random, topic, keys }) => ({ topic, key: random.pick(keys), now: random.chance(0.5) }),
    observers: ({ key }, draw) => afterErasure(draw, [key]),
  },
  eraseAll: {
    ways: NATIVE,
    weight: 10,
    endsJobs: true,
    keys: true,
    isRepeatable: true,
    draw: ({ random, topic }) => ({ topic, prefix: random.pick(PREFIXES), now: random.chance(0.5) }),
    observers: ({ prefix }, draw) => afterErasure(draw, draw.keys.filter(key => key.startsWith(prefix)).slice(-1)),
  },
  schedule: {
    ways: NATIVE,
    weight: 30,
    isRepeatable: true,
    draw(draw) {
      const { random, topic, ids } = draw
      const record = { ...drawRecord(draw, drawKey(draw)), id: random.pick(ids.slice(0, 5)), flow: undefined }
      const recurrence = random.chance(0.15) && { times: random.between(1, 3), isCron: random.chance(0.5) }
      return { topic, record, delayMs: logUniform(random, 10, 4_000), ...recurrence }
    },
  },
  cancel: {
    ways: NATIVE,
    weight: 24,
    beside: 'schedule',
    isRepeatable: true,
    draw: draw => ({ topic: draw.topic, id: draw.random.pick(draw.ids.slice(0, 5)), key: drawKey(draw) }),
  },
  work: {
    ways: NATIVE,
    weight: 3,
    draw: ({ random, topic, group, leftMs, isFirst }) => ({
      topic,
      group,
      forMs: isFirst ? leftMs + 1_000 : logUniform(random, 100, leftMs + 1_000),
      concurrency: random.pick([1, 4, 16, 16]),
      handlerMsMax: random.pick([1, 300, 3_000, 3_000]),
      endings: [
        random.pick(DONE),
        ...someOf<Ending>(random, [...DONE, 'throw', 'nack', 'park', 'park', 'park', 'release', 'pauseKey']),
      ],
      exit: random.pick(['stop', 'close', 'close', 'kill'] as const),
      timeoutMs: random.pick([undefined, undefined, 200]),
      closeTimeoutMs: random.pick([undefined, 20, 20]),
    }),
  },
  cancelJob: {
    ways: NATIVE,
    weight: 24,
    endsJobs: true,
    beside: 'work',
    isRepeatable: true,
    draw: draw => ({ ...place(draw), group: draw.group, offset: { back: logUniform(draw.random, 1, 12) } }),
  },
  seek: {
    ways: NATIVE,
    weight: 3,
    endsJobs: true,
    beside: 'work',
    draw: draw => ({ ...place(draw), group: draw.group, offset: back(draw) }),
  },
  retry: {
    ways: NATIVE,
    weight: 6,
    beside: 'work',
    draw: draw => (draw.random.chance(0.3) ? ofKey(draw) : { topic: draw.topic, group: draw.group }),
  },
  pauseKey: { ways: NATIVE, weight: 6, beside: 'work', isRepeatable: true, draw: ofKey },
  resumeKey: { ways: NATIVE, weight: 24, beside: 'work', isRepeatable: true, draw: ofKey },
  wait: {
    ways: NATIVE,
    weight: 12,
    beside: 'work',
    draw: draw => ({
      ...place(draw),
      group: draw.group,
      offset: { back: logUniform(draw.random, 1, 12) },
      latestOf: draw.topics[draw.topic]!.keys && draw.random.chance(0.5) ? (drawKey(draw) ?? undefined) : undefined,
    }),
  },
  takeBack: { ways: NATIVE, weight: 3, endsJobs: true, beside: 'work', draw: ({ topic, group }) => ({ topic, group }) },
  openRecords: { ways: NATIVE, weight: 6, beside: 'work', draw: ({ topic, group }) => ({ topic, group }) },
  commit: {
    ways: ['kafka'],
    weight: 30,
    isRepeatable: true,
    draw: draw => ({ ...place(draw), group: KAFKA_GROUP, offset: back(draw) }),
    observers: ({ topic, group, partition }) => [{ op: 'committed', topic, group, partition }],
  },
  committed: { ways: ['kafka'], weight: 15, beside: 'commit', draw: draw => ({ ...place(draw), group: KAFKA_GROUP }) },
  trim: {
    ways: ['http', 'kafka'],
    weight: 6,
    endsJobs: true,
    isRepeatable: true,
    draw: draw => ({ ...place(draw), offset: back(draw), force: draw.random.chance(0.7) }),
    observers: ({ topic }) => [{ op: 'read', topic }],
  },
  addPartitions: {
    ways: NATIVE,
    weight: 2,
    keys: false,
    draw: ({ random, topic, topics }) => ({ topic, partitions: topics[topic]!.partitions + random.between(1, 2) }),
  },
  deleteTopic: { ways: NATIVE, weight: 1, draw: ({ topic }) => ({ topic }) },
  closeClient: { ways: ['sdk'], weight: 3, draw: () => ({}) },
  backup: { ways: NATIVE, weight: 2, draw: () => ({}) },
}

function ofKey(draw: CallDraw): Operations<Back>['pauseKey'] {
  return { topic: draw.topic, group: draw.group, key: drawKey(draw) ?? KEYS[0]! }
}
