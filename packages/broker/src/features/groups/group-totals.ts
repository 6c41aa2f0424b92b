/**
 * Consumer group progress, summed over the partitions that this node leads. Includes Kafka consumers if this node is
 * their coordinator.
 */
import type { GroupProgress, Topics } from '@millrace/topics'
import { hasOnlyControl } from '../../core/read/control-records.ts'
import { type PolledRecord, RecordTimes } from '../../core/read/record-times.ts'

export interface GroupTotals {
  readonly id: number
  readonly topic: string
  readonly group: string
  /** Records that the consumer group has completed under this node's leadership since the node started. */
  readonly doneHere: number
  /** The consumer group's failed attempts to process records, under this node's leadership since the node started. */
  readonly failedHere: number
  readonly isPaused: boolean
  partitions: number
  /** Records that the consumer group has not completed. */
  unsettled: number
  /** Unsettled records in partitions where the consumer group has no position yet. */
  unbegun: number
  handedOut: number
  waiting: number
  /** Records whose redelivery is delayed, plus later records of the same keys. */
  delayed: number
  parked: number
  parkedKeys: number
  /** Partitions that parked records have stopped, or are about to stop. */
  parkingCritical: number
  removed: number
  lettersWaiting: number
  heldBack: number
  stopped: number
  /** Sum of the partitions' high watermarks. */
  appended: number
  /** Append time of the oldest record that is neither done nor parked; Infinity if there is none. */
  oldestMs: number
  /** Time of the oldest hand-out that a member still holds; Infinity if there is none. */
  heldSinceMs: number
  /** Distinct member ids, since one member consumes from several partitions. */
  readonly members: Set<number>
}

export class GroupTotalsReader {
  readonly #topics: Pick<Topics, 'consumers' | 'list' | 'partition'>
  readonly #times: RecordTimes

  constructor(topics: Pick<Topics, 'consumers' | 'list' | 'partition'>) {
    this.#topics = topics
    this.#times = new RecordTimes(topics)
  }

  /** @returns totals by consumer group id */
  async read(): Promise<ReadonlyMap<number, GroupTotals>> {
    const { consumers } = this.#topics
    const progress = consumers.progress()
    const open = new Map<string, PolledRecord>()
    for (const one of progress) {
      const { topic, partition, firstOpen: offset } = one
      if (offset !== undefined) open.set(nameOf(one), { topic, partition, offset })
    }
    const times = await this.#times.timesOf(open)
    const groups = new Map<number, GroupTotals>()
    for (const one of progress) {
      let totals = groups.get(one.id)
      if (totals === undefined) {
        totals = emptyTotals(one, consumers)
        groups.set(one.id, totals)
      }
      if (this.#times.isControl(nameOf(one)) && (await this.#isAtEnd(one)))
        add(totals, { ...one, unsettled: one.parked })
      else add(totals, one, times.get(nameOf(one)))
    }
    this.#addKafkaMembers(groups)
    return groups
  }

  /** Whether only control records of streams are left. Some Kafka clients never commit those. */
  async #isAtEnd({ topic, partition, firstOpen, highWatermark }: GroupProgress): Promise<boolean> {
    const local = this.#topics.partition(topic, partition)
    return local !== undefined && firstOpen !== undefined && (await hasOnlyControl(local, firstOpen, highWatermark))
  }

  /** Adds the Kafka consumers that this node coordinates, even if it leads none of their partitions. */
  #addKafkaMembers(groups: Map<number, GroupTotals>): void {
    const { consumers } = this.#topics
    if (consumers.kafka.members === undefined) return
    const names = new Map(this.#topics.list().map(({ id, name }) => [id, name]))
    for (const { id, topicId, name: group, isPaused } of consumers.list()) {
      const topic = names.get(topicId) ?? ''
      for (const { member } of consumers.kafka.members(topic, group)) {
        const totals = groups.get(id) ?? emptyTotals({ id, topic, group, isPaused }, consumers)
        totals.members.add(member)
        groups.set(id, totals)
      }
    }
  }
}

function nameOf({ id, partition }: GroupProgress): string {
  return `${id}/${partition}`
}

function emptyTotals(
  { id, topic, group, isPaused }: Pick<GroupProgress, 'id' | 'topic' | 'group' | 'isPaused'>,
  consumers: Topics['consumers'],
): GroupTotals {
  const records = { unsettled: 0, handedOut: 0, waiting: 0, delayed: 0, parked: 0, removed: 0, appended: 0 }
  const times = { oldestMs: Number.POSITIVE_INFINITY, heldSinceMs: Number.POSITIVE_INFINITY }
  return {
    id,
    topic,
    group,
    doneHere: consumers.doneHere(id),
    failedHere: consumers.failedHere(id),
    isPaused,
    partitions: 0,
    unbegun: 0,
    parkedKeys: 0,
    parkingCritical: 0,
    lettersWaiting: 0,
    heldBack: 0,
    stopped: 0,
    ...records,
    ...times,
    members: new Set(),
  }
}

function add(totals: GroupTotals, one: GroupProgress, oldestMs: number = Number.POSITIVE_INFINITY): void {
  totals.partitions++
  totals.unsettled += one.unsettled
  if (one.isUnbegun) totals.unbegun += one.unsettled
  totals.handedOut += one.handedOut
  totals.waiting += one.waiting
  totals.delayed += one.delayed
  totals.parked += one.parked
  totals.parkedKeys += one.parkedKeys
  totals.parkingCritical += Number(one.isParkingCritical)
  totals.removed += one.removed
  totals.lettersWaiting += one.lettersWaiting
  totals.heldBack += Number(one.isHeldBack)
  totals.stopped += Number(one.isStopped)
  totals.appended += one.highWatermark
  totals.oldestMs = Math.min(totals.oldestMs, oldestMs)
  totals.heldSinceMs = Math.min(totals.heldSinceMs, one.heldSinceMs ?? Number.POSITIVE_INFINITY)
  for (const member of one.members) totals.members.add(member)
}
