/** A consumer group for tests of its leader, without a log or a clock. */
import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema } from '@millrace/proto'
import type { PartitionSettings } from '../catalogue/group-settings.ts'
import { GroupLeader } from '../features/groups/changes/group-leader.ts'
import { NO_OUTBOX } from '../features/groups/changes/job-results.ts'
import type { Credit } from '../features/groups/changes/member-table.ts'
import type { Settlement } from '../features/groups/changes/settlements.ts'
import type { ReadKey } from '../features/groups/dispatch/stopped-keys.ts'
import type { ChangePosition } from '../features/groups/state/consumer-change.ts'
import { ConsumerGroupState } from '../features/groups/state/consumer-group-state.ts'
import { NO_LOCK } from '../features/groups/tables/consumer-limits.ts'
import { Outbox } from '../features/results/state/outbox.ts'
import { RESULT_LIMITS } from '../features/results/state/result-limits.ts'

const SETTINGS = { attemptsMax: 10, backoffMinMs: 1_000, backoffMaxMs: 1_000, deathsMax: 3, isPaused: false }
export const MEMBER = 7

/** A group with one member, whose changes are committed at once. */
export class OneMemberGroup {
  readonly outbox: Outbox = new Outbox([], 0)
  readonly state: ConsumerGroupState = ConsumerGroupState.startingAt(0)
  readonly keys: number[]
  readonly credit: Credit = { left: 0, handlers: 0 }
  settings: PartitionSettings
  leader!: GroupLeader
  /** Whether keys of single records can be read from the log. */
  canRead = true
  /** The offsets whose keys can no longer be read. */
  readonly removed: Set<number> = new Set()
  /** The offsets of the control records. */
  readonly control: Set<number> = new Set()
  /** The digest of each record's key, for tests of stopped keys. */
  digests: readonly (string | undefined)[] = []
  /** The feature level of the entries. */
  level = 0
  #nowMs = 0
  #fence = 0

  constructor(settings: Partial<PartitionSettings>, keys: readonly number[]) {
    this.settings = { ...SETTINGS, order: 'none', ...settings }
    this.keys = [...keys]
    this.elect()
  }

  elect(): void {
    const { state } = this
    this.leader = new GroupLeader({
      group: 1,
      state,
      settings: () => this.settings,
      random: () => 1,
      outbox: {
        ...NO_OUTBOX,
        hasCapacityFor: () => true,
        hasCounted: (fence, offset) => this.outbox.hasJob({ fence, offset }),
        inTransit: () => this.outbox.inTransit,
        limits: RESULT_LIMITS,
      },
      timeMs: this.#nowMs,
    })
    this.leader.tick(this.#nowMs)
    this.leader.join(MEMBER, 0, [...state.handOuts.keys()], this.credit)
  }

  alter(settings: Partial<PartitionSettings>): void {
    this.settings = { ...this.settings, ...settings }
  }

  /** @returns the records that are handed out, `afterMs` later, to a member with so much room */
  take(room = 100, afterMs = 0): number[] {
    const { leader, keys } = this
    const taken: number[] = []
    this.credit.left = room
    this.#nowMs += afterMs
    for (;;) {
      leader.tick(this.#nowMs)
      const { dispatcher } = leader
      const keyQueues = dispatcher.queues.keys
      while (this.canRead && keyQueues?.unknownAt !== undefined)
        keyQueues.learned(this.removed.has(keyQueues.unknownAt) ? undefined : keys[keyQueues.unknownAt])
      while (leader.needsDeferred) dispatcher.scan.addDeferred(this.settings.order === 'key')
      while (
        dispatcher.needsRecords(leader.members.room + 1, leader.members) &&
        dispatcher.scan.position < keys.length
      ) {
        const some = keys.slice(dispatcher.scan.position, dispatcher.scan.position + 256)
        dispatcher.scan.add(
          this.settings.order === 'none' ? some.map(() => NO_LOCK) : some,
          this.control.size > 0 ? this.control : undefined,
          some,
        )
      }
      const change = leader.nextChange()
      if (change === undefined) {
        const unread = dispatcher.stopped.nextUnread(2, keys.length)
        if (unread === undefined) return taken.sort((a, b) => a - b)
        dispatcher.stopped.sort(unread, new Map(unread.offsets.map(offset => [offset, this.#keyAt(offset)])))
        continue
      }
      const at: ChangePosition = {
        index: 1,
        level: this.level,
        timeMs: this.#nowMs,
        logStartOffset: 0,
        nextOffset: keys.length,
        onResults: (job, results) => {
          for (const records of results) this.outbox.add(records, 0, { job })
        },
      }
      const effect = this.state.apply(change, at, () => ++this.#fence)
      leader.applied(change, effect)
      for (const { records } of effect.started) taken.push(...records.offsets())
    }
  }

  #keyAt(offset: number): ReadKey | undefined {
    const digest = this.digests[offset]
    return digest === undefined ? undefined : { offset, digest }
  }

  /** Acknowledges a record of the first hand-out, with a result for each of the partitions. */
  acknowledge(offset: number, partitions: readonly number[] = [0]): void {
    const results = partitions.map(partition => create(AddressedRecordsSchema, { partition }))
    this.leader.settlements.settleWithResults(MEMBER, { fence: 1, offset, results })
  }

  /** The target confirms all of its results. */
  arrive(partition = 0): void {
    this.outbox.noteArrival(`0/${partition}`, this.outbox.lastNumber)
  }

  /** The ends of records that the member was told since the last call. */
  answers(): string[] {
    return this.leader
      .takeMessages()
      .flatMap(({ message }) => (message.type === 'ended' ? `${message.offsets} ${message.as}` : []))
  }

  settle(offsets: readonly number[], outcome: Settlement['outcome'] = 'done', details: Partial<Settlement> = {}): void {
    for (const { fence, records } of this.state.handOuts.values())
      this.leader.settlements.settle(MEMBER, [
        { fence, offsets: offsets.filter(offset => records.has(offset)), outcome, ...details },
      ])
  }
}
