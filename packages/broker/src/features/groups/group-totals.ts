/** How far consumer groups are, in all partitions together that this node leads, and their Kafka consumers if it coordinates them. */
import type { GroupProgress, Topics } from '@millrace/topics'
import { hasOnlyControl } from '../../core/read/control-records.ts'
import { type LookedAtRecord, RecordTimes } from '../../core/read/record-times.ts'

export interface GroupTotals {
  readonly id: number
  readonly topic: string
  readonly group: string
  /** Records that it has done in partitions that this node led at that time, since the start of the node. */
  readonly doneHere: number
  /** The same for attempts that have failed. */
  readonly failedHere: number
  readonly isPaused: boolean
  partitions: number
  /** Records that are not done. */
  unsettled: number
  /** Those of them in partitions where the group has no position. */
  unbegun: number
  handedOut: number
  waiting: number
  /** Records that wait for a later time, and those of their keys behind them. */
  delayed: number
  parked: number
  removed: number
  heldBack: number
  stopped: number
  /** Sum of the high watermarks. */
  appended: number
  /** When the oldest record was appended that is neither done nor parked; infinite: there is none. */
  oldestMs: number
  /** When the record was handed out that a member has had for longest; infinite: there is none. */
  heldSinceMs: number
  /** A member takes part in several partitions. */
  readonly members: Set<number>
}

export class GroupTotalsReader {
  readonly #topics: Pick<Topics, 'consumers' | 'list' | 'partition'>
  readonly #times: RecordTimes

  constructor(topics: Pick<Topics, 'consumers' | 'list' | 'partition'>) {
    this.#topics = topics
    this.#times = new RecordTimes(topics)
  }

  /** @returns by id of the group */
  async read(): Promise<ReadonlyMap<number, GroupTotals>> {
    const { consumers } = this.#topics
    const progress = consumers.progress()
    const open = new Map<string, LookedAtRecord>()
    for (const one of progress) {
      const { topic, partition, firstOpen: offset } = one
      if (offset !== undefined) open.set(nameOf(one), { topic, partition, offset })
    }
    const times = await this.#times.timesOf(open)
    const groups = new Map<number, GroupTotals>()
    for (const one of progress) {
      let totals = groups.get(one.id)
      if (totals === undefined) {
        totals = nothing(one, consumers)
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

  /** Also for groups of which this node leads no partition. */
  #addKafkaMembers(groups: Map<number, GroupTotals>): void {
    const { consumers } = this.#topics
    if (consumers.kafkaMembers === undefined) return
    const names = new Map(this.#topics.list().map(({ id, name }) => [id, name]))
    for (const { id, topicId, name: group, isPaused } of consumers.list()) {
      const topic = names.get(topicId) ?? ''
      for (const { member } of consumers.kafkaMembers(topic, group)) {
        const totals = groups.get(id) ?? nothing({ id, topic, group, isPaused }, consumers)
        totals.members.add(member)
        groups.set(id, totals)
      }
    }
  }
}

function nameOf({ id, partition }: GroupProgress): string {
  return `${id}/${partition}`
}

function nothing(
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
  totals.removed += one.removed
  totals.heldBack += Number(one.isHeldBack)
  totals.stopped += Number(one.isStopped)
  totals.appended += one.highWatermark
  totals.oldestMs = Math.min(totals.oldestMs, oldestMs)
  totals.heldSinceMs = Math.min(totals.heldSinceMs, one.heldSinceMs ?? Number.POSITIVE_INFINITY)
  for (const member of one.members) totals.members.add(member)
}
