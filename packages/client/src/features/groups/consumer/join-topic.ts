/** Joins the consumer group of one topic, and wraps its records in deliveries. */
import {
  checkNumber,
  checkOptions,
  type TimelineStart,
  type TopicTimeline,
  timelineAt,
  timelinesOf,
} from '@millrace/record'
import type { Codec } from '../../../base/codec.ts'
import type { Tracing } from '../../../base/tracing.ts'
import { positionToken } from '../../../reader/read-position.ts'
import type { ReaderContext } from '../../../reader/reader-context.ts'
import { ReceivedRecord, type RecordOrigin } from '../../../reader/received-record.ts'
import type { ResultsContext } from '../../results/results-context.ts'
import { checkGroup, groupOptions, memberName, type NewGroupOptions } from '../group-options.ts'
import { GroupMember, type GroupMemberOptions, type Membership } from '../member/group-member.ts'
import type { HandedOutRecord } from '../member/handed-out-record.ts'
import type { MemberPartition } from '../member/member-partition.ts'
import { compareSettings } from './changed-settings.ts'
import type { FailureLog } from './failure-log.ts'
import { GroupDelivery, type RecordHolder } from './group-delivery.ts'
import type { GroupWorker, RunOptions } from './group-worker.ts'
import type { OpenRuns } from './open-runs.ts'

/** Options of `topic.consume()`. */
export interface ConsumeOptions<T = unknown, K = unknown> extends NewGroupOptions, RunOptions<T, K> {
  /** Name of the consumer group. Members of the same group share the topic's records. */
  readonly group: string
  /** This member's name in descriptions of the consumer group. Default: host name and process id. */
  readonly name?: string | undefined
  /** Maximum unsettled deliveries per subscription. Default 32. */
  readonly window?: number | undefined
}

/** Options of `client.consume()`. */
export interface ConsumeTopicsOptions<T = unknown, K = unknown> extends ConsumeOptions<T, K> {
  /**
   * An integer weight from 1 to 1,000 per topic. Handlers start in this ratio, and an empty topic's share goes to the
   * others. Default: strict priority in the order of the topics.
   */
  readonly weights?: readonly number[] | undefined
}

/** The parts of the client that consumers use. */
export interface ConsumerScope {
  readonly reader: ReaderContext
  readonly results: ResultsContext
  /** How long to wait for settlements to be confirmed after the last handler has ended. */
  readonly closeTimeoutMs: number
  /** Workers to stop when the client is closed. */
  readonly workers: Set<GroupWorker>
  readonly runs: OpenRuns
  /** Pending departures of unsubscribed members. The client keeps its connections open until they finish. */
  readonly leaving: Set<Promise<void>>
  readonly tracing: Tracing | undefined
}

export interface ConsumedTopic<T, K> {
  readonly name: string
  readonly value: Codec<T>
  readonly key: Codec<K>
}

export interface MemberLimits<T, K>
  extends Pick<GroupMemberOptions, 'concurrency' | 'slots' | 'timeoutMs' | 'fetchesAhead'> {
  /** @param ended must be called when a timed-out handler finally ends */
  readonly deliver: (
    delivery: GroupDelivery<T, K>,
    held: HandedOutRecord,
    ended: (held: HandedOutRecord) => void,
  ) => void
  readonly failureLog?: FailureLog | undefined
  readonly joined?: () => void
  readonly failed: (error: Error) => void
}

/** Joins the consumer group as a new member. Called once per worker or subscription. */
export type Join<T, K> = (limits: MemberLimits<T, K>) => Membership

export const RUN_OPTIONS: Readonly<Record<keyof RunOptions, true>> = {
  concurrency: true,
  onFailure: true,
  logFailures: true,
  stopGraceMs: true,
  timeoutMs: true,
}
export const CONSUME_OPTIONS: Readonly<Record<keyof ConsumeOptions, true>> = {
  group: true,
  name: true,
  start: true,
  order: true,
  attemptsMax: true,
  backoffMinMs: true,
  backoffMaxMs: true,
  deathsMax: true,
  ratePerSecond: true,
  keyConcurrency: true,
  keyRatePerSecond: true,
  deadLetters: true,
  passParked: true,
  window: true,
  ...RUN_OPTIONS,
}

/**
 * Validates the options of `consume` and returns a function that joins the consumer group.
 * @throws INVALID_NAME, INVALID_ARGUMENT naming the option
 */
export function joinTopic<T, K>(
  { reader, results, closeTimeoutMs }: ConsumerScope,
  topic: ConsumedTopic<T, K>,
  options: ConsumeOptions<T, K>,
): Join<T, K> {
  const group = checkGroup(options?.group)
  checkOptions('consume()', options, Object.keys(CONSUME_OPTIONS))
  if (options.window !== undefined) checkNumber('window', options.window)
  const created = groupOptions(options)
  const name = memberName(options.name, reader.memberName)
  return ({ deliver, joined, failureLog, ...limits }) => {
    let hasJoined = false
    const sources: Source<T, K>[] = []
    const fail = (error: Error): void => {
      void member.leave(closeTimeoutMs)
      limits.failed(error)
    }
    const sourceOf = (partition: MemberPartition): Source<T, K> => ({
      origin: originOf(topic, reader, partition.partition, timelinesOf(member, partition.partition)),
      timelines: member.timelines,
      settle(held, outcome, details) {
        partition.settle(held, outcome, details)
        member.settled(held)
      },
      results,
      failureLog,
      settleWithResults(held, records) {
        partition.settleWithResults(held, records)
        member.settled(held)
      },
      handlerEnded: held => partition.handlerEnded(held),
      ended(held) {
        partition.handlerEnded(held)
        member.ended()
      },
      report: (held, report) => partition.report(held, report),
      confirmed: held => partition.confirmed(held),
    })
    const start = (held: HandedOutRecord, partition: MemberPartition): void => {
      if (sources[partition.partition]?.timelines !== member.timelines)
        sources[partition.partition] = sourceOf(partition)
      const source = sources[partition.partition]!
      const { columns, baseOffset, timestamp } = held.takeRun()
      const record = new ReceivedRecord(source.origin, columns, held.offset - baseOffset, held.offset, timestamp)
      deliver(new GroupDelivery(record, held, source), held, source.ended)
    }
    const member: GroupMember = new GroupMember(reader, {
      topic: topic.name,
      group,
      name,
      options: created,
      start,
      joined: () => {
        joined?.()
        if (!hasJoined) compareSettings(reader.directory, { topic: topic.name, group }, options).catch(fail)
        hasJoined = true
      },
      ...limits,
    })
    return member
  }
}

/** State shared by the deliveries of one partition. */
interface Source<T, K> extends RecordHolder {
  readonly origin: RecordOrigin<T, K>
  /** The topic's timelines with which this partition's position tokens are built. */
  readonly timelines: readonly TopicTimeline[]
  /** Called when a timed-out handler finally ends. */
  readonly ended: (held: HandedOutRecord) => void
}

function originOf<T, K>(
  { name, value, key }: ConsumedTopic<T, K>,
  context: ReaderContext,
  partition: number,
  timelines: readonly TimelineStart[],
) {
  const positionAfter = (offset: number): string => {
    const position = { at: 'offset', offset: offset + 1, timeline: timelineAt(timelines, offset + 1) } as const
    return positionToken([[partition, position]], context.now(), context.directory.known(name)?.id ?? 0)
  }
  const origin: RecordOrigin<T, K> = { topic: name, partition, valueCodec: value, keyCodec: key, positionAfter }
  return origin
}
