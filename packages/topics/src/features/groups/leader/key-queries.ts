/** Queries the leaders of other partitions for older records of keys that have moved. Runs on a partition's leader. */
import type { Clock, NodeEvent } from '@millrace/raft-node'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { KeyAnswer, KeyQuery, MovedKeys } from '../dispatch/moved-keys.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { recordTimes } from '../reads/record-times.ts'
import type { ActiveGroup } from './active-group.ts'

/** Interval for asking other partitions whether they hold older records of keys that are blocked here. */
export const ASK_MS = 20
/** The same interval while the consumer group has no members. */
const IDLE_ASK_MS = 1_000
/** A warning is logged when a partition has not responded for this long. */
const UNANSWERED_MS = 10_000

export interface KeyQueriesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly timeMs: () => number
  /** Asks another partition's leader which keys must wait for records there. */
  readonly openKeys: (group: ConsumerGroupInfo, question: KeyQuery) => Promise<KeyAnswer>
  readonly log: (event: NodeEvent) => void
}

/** The state of one consumer group's queries. */
interface Asker {
  /** When other partitions may be asked again; Infinity while the questions are being prepared. */
  askAtMs: number
  /** By partition, the time since which it has not responded; Infinity once that was logged. */
  readonly silentSinceMs: Map<number, number>
  /** Timestamps of the records that wait for another partition, by offset. */
  times: ReadonlyMap<number, number>
}

export class KeyQueries {
  readonly #replica: GroupsReplica
  readonly #options: KeyQueriesOptions
  readonly #wake: (group: ActiveGroup) => void
  readonly #askers = new WeakMap<ActiveGroup, Asker>()

  /** @param wake called when blocked records of the group may have become available */
  constructor(replica: GroupsReplica, options: KeyQueriesOptions, wake: (group: ActiveGroup) => void) {
    this.#replica = replica
    this.#options = options
    this.#wake = wake
  }

  /** Sends the due queries for keys that may have older records in other partitions. */
  async ask(group: ActiveGroup, nowMs: number): Promise<void> {
    const moved = group.leader?.moved
    if (moved?.isWaiting !== true) return
    const asker = this.#askerOf(group)
    if (nowMs < asker.askAtMs) return
    asker.askAtMs = Number.POSITIVE_INFINITY
    const { partition } = this.#replica
    const questions = await this.#answerOf(group, partition, () => this.#next(group, moved))
    asker.askAtMs = this.#options.clock.monotonicMs() + (group.hasMembers ? ASK_MS : IDLE_ASK_MS)
    for (const question of questions ?? []) void this.#ask(group, moved, question)
  }

  /** Ends the pause between queries, which is long while the group has no members. */
  askSoon(group: ActiveGroup): void {
    const asker = this.#askers.get(group)
    if (asker !== undefined && Number.isFinite(asker.askAtMs)) asker.askAtMs = 0
  }

  #askerOf(group: ActiveGroup): Asker {
    let asker = this.#askers.get(group)
    if (asker === undefined) {
      asker = { askAtMs: 0, silentSinceMs: new Map(), times: new Map() }
      this.#askers.set(group, asker)
    }
    return asker
  }

  async #next(group: ActiveGroup, moved: MovedKeys): Promise<readonly KeyQuery[]> {
    const asker = this.#askerOf(group)
    const times = await recordTimes(this.#replica, moved.next, asker.times)
    asker.times = times
    const { clock, timeMs } = this.#options
    const end = Math.max(this.#replica.highWatermark, group.leader?.dispatcher.scan.position ?? 0)
    return moved.questions(clock.monotonicMs(), end, { timeOf: offset => times.get(offset), timeMs: timeMs() })
  }

  async #ask(group: ActiveGroup, moved: MovedKeys, question: KeyQuery): Promise<void> {
    const ask = (): Promise<KeyAnswer> => this.#options.openKeys(group.info, question)
    const answer = await this.#answerOf(group, question.partition, ask)
    if (answer === undefined) moved.failed(question)
    else moved.answered(question, answer)
    this.#wake(group)
  }

  /** Returns undefined if the query failed and must be retried. */
  async #answerOf<T>(group: ActiveGroup, partition: number, ask: () => Promise<T>): Promise<T | undefined> {
    const { silentSinceMs } = this.#askerOf(group)
    try {
      const answer = await ask()
      silentSinceMs.delete(partition)
      return answer
    } catch (error) {
      const nowMs = this.#options.clock.monotonicMs()
      const sinceMs = silentSinceMs.get(partition) ?? nowMs
      const shouldWarn = nowMs - sinceMs > UNANSWERED_MS
      silentSinceMs.set(partition, shouldWarn ? Number.POSITIVE_INFINITY : sinceMs)
      if (!shouldWarn) return undefined
      const { topic, partition: own, group: raftGroup } = this.#replica
      const message = `consumer group ${group.name}: keys of ${topic}/${own} wait for older records in partition ${partition}, which does not answer: ${(error as Error).message}`
      this.#options.log({ level: 'warn', group: raftGroup, message })
      return undefined
    }
  }
}
