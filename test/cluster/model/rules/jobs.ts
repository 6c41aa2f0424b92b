/** Sorts the handlings of a history by consumer group and partition, and relates them to the log. */
import type {
  Attempt,
  GroupSettings,
  Handling,
  History,
  PartitionLog,
  StoredRecord,
  TopicLog,
} from '../base/history.ts'
import { attemptsOf, mayActBetween } from './queries.ts'

/** A handling, with the record that it got. */
export interface Job extends Handling {
  readonly stored: StoredRecord
  readonly handedOutMs: number
}

type Intervention = 'seek' | 'cancelJob' | 'takeBack'

/** One consumer group in one partition. */
export class GroupPartition {
  readonly topic: TopicLog
  readonly log: PartitionLog
  readonly group: string
  readonly settings: GroupSettings
  /** In the order in which they began. */
  readonly jobs: readonly Job[]
  readonly #interventions: readonly Attempt<Intervention>[]

  constructor(history: History, topic: TopicLog, log: PartitionLog, group: string) {
    this.topic = topic
    this.log = log
    this.group = group
    this.settings = topic.groups.get(group)!
    this.jobs = history.handlings.flatMap(handling => {
      const stored = handling.group === group ? recordOf(handling, topic, log) : undefined
      return stored === undefined
        ? []
        : { ...handling, stored, handedOutMs: log.handOuts.get(handling.fence)!.appliedMs }
    })
    this.#interventions = attemptsOf(history, 'seek', 'cancelJob', 'takeBack').filter(
      ({ request }) =>
        request.topic === topic.name &&
        request.group === group &&
        (request.op === 'takeBack' || request.partition === log.partition),
    )
  }

  /** The jobs that no restore may have undone. */
  get certainJobs(): readonly Job[] {
    return this.jobs.filter(({ isUncertain }) => !isUncertain)
  }

  /** The calls of an operator that may have taken effect here between the two times. */
  calls<O extends Intervention>(op: O, fromMs: number, toMs: number): Attempt<O>[] {
    return this.#interventions.filter(
      call => call.request.op === op && mayActBetween(call, fromMs, toMs),
    ) as Attempt<O>[]
  }

  /** Records with the same lock run one at a time. Undefined if the record has none. */
  lockOf({ key }: StoredRecord): string | undefined {
    const { order, keyConcurrency } = this.settings
    if (order === 'partition') return 'the partition'
    return key !== null && (order === 'key' || keyConcurrency === 1) ? `the key ${key}` : undefined
  }
}

export function groupPartitions(history: History): GroupPartition[] {
  const worked = new Set(attemptsOf(history, 'work').map(({ request }) => `${request.topic} ${request.group}`))
  return history.topics.flatMap(topic =>
    [...topic.groups.keys()]
      .filter(group => worked.has(`${topic.name} ${group}`))
      .flatMap(group => topic.partitions.map(log => new GroupPartition(history, topic, log, group))),
  )
}

/** A handling belongs to the log that has its hand-out. */
export function recordOf(
  { topic: name, record, fence }: Handling,
  topic: TopicLog,
  log: PartitionLog,
): StoredRecord | undefined {
  const isHere = name === topic.name && record.partition === log.partition && log.handOuts.has(fence)
  return isHere ? log.records[record.offset] : undefined
}
