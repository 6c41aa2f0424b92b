/** The consumer groups of one replica: their progress, the records that they still need, and the host that runs them. */

import { ConsumerGroupChangeSchema } from '@millrace/proto'
import type { CatalogueMachine } from '../../../catalogue/catalogue-machine.ts'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { ProposalListener } from '../../../partition/admission.ts'
import type { AppendBatch } from '../../../partition/partition.ts'
import { firstOffset } from '../reads/first-offset.ts'
import { GroupFrames } from '../reads/group-frames.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { KafkaFetches } from '../reads/kafka-fetches.ts'
import { storedKeys } from '../reads/stored-keys.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { fenceTimeMs } from '../state/partition-consumers.ts'
import { ConsumerHost, type ConsumerHostOptions } from './consumer-host.ts'
import { LetterSender } from './letter-sender.ts'
import { hasRoomToDefer, isHalfwayToLimit, openMax } from './memory-bounds.ts'

/** A consumer group in one partition. */
export interface GroupProgress {
  readonly topic: string
  readonly partition: number
  readonly id: number
  readonly group: string
  readonly unsettled: number
  /** Whether the consumer group has had no member, commit or seek in this partition. */
  readonly isUnbegun: boolean
  /** Offset of the first record that is neither done nor parked, if any. */
  readonly firstOpen: number | undefined
  readonly parked: number
  /** Number of keys that parked records block. */
  readonly parkedKeys: number
  /** Whether parked records have stopped the partition, or are halfway there. */
  readonly isParkingCritical: boolean
  readonly removed: number
  /** Number of records that members hold. */
  readonly handedOut: number
  /** Wall-clock time of the oldest open hand-out. */
  readonly heldSinceMs: number | undefined
  /** Number of records that await a retry. */
  readonly waiting: number
  /** Number of retries that are not due yet, plus the records blocked behind them or by a stopped key. */
  readonly delayed: number
  readonly isPaused: boolean
  readonly highWatermark: number
  /** An entry contradicted the consumer group's state, so nothing is handed out until a seek. */
  readonly isStopped: boolean
  /** No new records are handed out: too many are open or deferred, or the group is stopped. */
  readonly isHeldBack: boolean
  /** See {@link PartitionGroups.isWindowStuck}. */
  readonly isWindowStuck: boolean
  /** Number of dead letters that have not reached their topic. */
  readonly lettersWaiting: number
  /** Ids of the connected members. */
  readonly members: readonly number[]
}

export class PartitionGroups implements ProposalListener {
  readonly frames: GroupFrames
  readonly kafkaFetches: KafkaFetches
  readonly letters: LetterSender
  readonly #replica: GroupsReplica
  readonly #catalogue: Pick<CatalogueMachine, 'state'>
  readonly #options: ConsumerHostOptions
  #host: ConsumerHost | undefined

  constructor(replica: GroupsReplica, catalogue: Pick<CatalogueMachine, 'state'>, options: ConsumerHostOptions) {
    this.#replica = replica
    this.#catalogue = catalogue
    this.#options = { ...options, parked: () => this.letters.wake() }
    this.frames = new GroupFrames(replica)
    this.kafkaFetches = new KafkaFetches(replica)
    this.letters = new LetterSender(replica, {
      ...options,
      topicOf: name => catalogue.state.topic(name)?.info,
      groups: () => this.#ofTopic(catalogue.state.topic(replica.topic)?.info.id ?? 0),
      commit: (group, letters) => this.host.sendLetters(group, letters),
    })
    // Start the host after a loss of entries, so that it reopens the interrupted consumer groups.
    replica.handle.observe(() => replica.machine.losses.ranges.length > 0 && this.catalogueChanged())
  }

  /** The host starts at its first use, so that appends to partitions without groups do not pay for it. */
  get host(): ConsumerHost {
    this.#host ??= new ConsumerHost(this.#replica, this.#options)
    return this.#host
  }

  /** The consumer host, if {@link host} has started it. */
  get startedHost(): ConsumerHost | undefined {
    return this.#host
  }

  recordsProposed(baseOffset: number, batch: AppendBatch): void {
    this.#host?.recordsProposed(baseOffset, batch)
  }

  /** Bytes of the log's entries without records: those of consumer groups, and all commands. */
  get logBytes(): number {
    const { machine, logStartOffset, trimOffset } = this.#replica
    return machine.consumers.logBytesFrom(Math.max(logStartOffset, trimOffset))
  }

  /** Number of consumer groups of the topic. */
  get size(): number {
    const { state } = this.#catalogue
    return state.consumers.countOf(state.topic(this.#replica.topic)?.info.id ?? 0)
  }

  /** The offset below which all consumer groups have settled every record. Undefined if the topic has none. */
  doneBefore(topicId: number): number | undefined {
    const offsets = this.#ofTopic(topicId).map(group => this.#firstUnsettled(group))
    return offsets.length === 0 ? undefined : Math.min(...offsets)
  }

  /** The first unsettled offset of each consumer group of the topic. */
  positions(topicId: number): readonly { readonly name: string; readonly offset: number }[] {
    return this.#ofTopic(topicId).map(group => ({ name: group.name, offset: this.#firstUnsettled(group) }))
  }

  /** The groups of the topic that have not done all records below `offset`, with the number of those records. */
  behind(topicId: number, offset: number): readonly { group: string; records: number }[] {
    const { consumers } = this.#replica.machine
    return this.#ofTopic(topicId).flatMap(group => {
      const state = consumers.get(group.id)
      const records = state?.unsettledBelow(offset) ?? Math.max(0, offset - this.#firstUnsettled(group))
      return records === 0 ? [] : [{ group: group.name, records }]
    })
  }

  /**
   * Before a trim to `offset`, creates this partition's state for consumer groups that have none yet and would lose
   * records, so that the loss is counted. The replica must lead.
   *
   * @returns undefined if there are no such groups
   * @throws MillraceError NOT_LEADER, NO_LEADER
   */
  beginBefore(topicId: number, offset: number): Promise<unknown> | undefined {
    const { consumers } = this.#replica.machine
    const unused = this.#ofTopic(topicId).filter(
      info => consumers.get(info.id) === undefined && this.#firstUnsettled(info) < offset,
    )
    return unused.length === 0 ? undefined : Promise.all(unused.map(info => this.host.committed(info)))
  }

  /**
   * For each consumer group, the key locks of the records below the offset `below` that are handed out, parked or awaiting
   * a retry.
   */
  openRecords(below: number): ReadonlyMap<ConsumerGroupInfo, ReadonlyMap<number, number>> {
    const { consumers } = this.#replica.machine
    const all = new Map<ConsumerGroupInfo, ReadonlyMap<number, number>>()
    for (const id of consumers.ids()) {
      const group = this.#options.groupOf(id)
      const state = consumers.get(id)
      if (typeof group !== 'object' || state === undefined) continue
      const open = [...state.listed, ...[...state.handOuts.values()].flatMap(({ records }) => [...records])]
      all.set(group, new Map(open.flatMap(([offset, { lock }]) => (offset < below ? [[offset, lock] as const] : []))))
    }
    return all
  }

  /** The progress of each consumer group; empty unless the replica leads. */
  progress(): readonly GroupProgress[] {
    const { topic, leading } = this.#replica
    const topicId = leading ? this.#catalogue.state.topic(topic)?.info.id : undefined
    return topicId === undefined ? [] : this.#ofTopic(topicId).map(info => this.#progressOf(info))
  }

  /** Whether later records wait because blocked ones have used up the node's memory for them. */
  isWindowStuck(id: number): boolean {
    if (this.#host?.queues(id)?.hasRoomForKeys === false && !this.#host.isWindowMoving(id)) return true
    const state = this.#replica.machine.consumers.get(id)
    if (state === undefined || this.#replica.highWatermark <= state.past.reach) return false
    return !hasRoomToDefer(state, this.#options.memory) && this.#host?.isWindowMoving(id) !== true
  }

  /** The parked records that block their keys; undefined if there are none. */
  blocking(info: ConsumerGroupInfo): ConsumerGroupState['blocking'] | undefined {
    const blocking = this.#replica.machine.consumers.get(info.id)?.blocking
    return this.current(info).passParked === true || blocking?.size === 0 ? undefined : blocking
  }

  /** The consumer group with the settings that it has now. */
  current(info: ConsumerGroupInfo): ConsumerGroupInfo {
    return this.#catalogue.state.consumers.get(info.id) ?? info
  }

  /** Whether all nodes know paused keys, and keys in lists. */
  get hasKeyCalls(): boolean {
    return this.#replica.level.allows(ConsumerGroupChangeSchema.field.pauses)
  }

  /** See {@link storedKeys}. */
  readKeys(ascending: readonly number[], isDamageSkipped = false): ReturnType<typeof storedKeys> {
    return storedKeys(this.#replica, ascending, isDamageSkipped)
  }

  /** The consumer groups that have paused keys here, with those keys. */
  withPausedKeys(): readonly (readonly [ConsumerGroupInfo, ConsumerGroupState['paused']])[] {
    const { consumers } = this.#replica.machine
    return consumers.ids().flatMap(id => {
      const group = this.#options.groupOf(id)
      const paused = consumers.get(id)?.paused
      return typeof group === 'object' && paused !== undefined && paused.size > 0 ? [[group, paused] as const] : []
    })
  }

  catalogueChanged(): void {
    const { leading, machine } = this.#replica
    if (!leading) return
    // Notify a running host even if no consumer group has state here yet: members may be waiting for their group to be
    // opened.
    const host = machine.consumers.ids().length > 0 ? this.host : this.#host
    host?.follow()
    this.letters.wake()
  }

  #progressOf(info: ConsumerGroupInfo): GroupProgress {
    const { topic, partition, highWatermark, machine } = this.#replica
    const state = machine.consumers.get(info.id)
    const members = this.#host?.members(info.id) ?? []
    const firstOpen = state?.firstOpen ?? this.#firstUnsettled(info)
    const { parked, notDue } = countListed(state, this.#options.timeMs())
    const [firstFence] = state?.handOuts.keys() ?? []
    const isStopped = state !== undefined && state.stoppedAt > 0
    const isWindowStuck = this.isWindowStuck(info.id)
    const isFull = state !== undefined && state.handedOut + state.listed.size >= openMax(this.#options.memory)
    const parkedKeys = this.blocking(info)?.size ?? 0
    return {
      topic,
      partition,
      id: info.id,
      group: info.name,
      firstOpen: firstOpen < highWatermark ? firstOpen : undefined,
      unsettled: state?.unsettledBelow(highWatermark) ?? highWatermark - this.#firstUnsettled(info),
      isUnbegun: machine.consumers.positionOf(info.id) === undefined,
      parked,
      parkedKeys,
      isParkingCritical: parkedKeys > 0 && (info.order === 'partition' || this.#isHalfwayToLimit(info.id)),
      removed: state?.removed ?? 0,
      handedOut: state?.handedOut ?? 0,
      heldSinceMs: firstFence === undefined ? undefined : fenceTimeMs(firstFence),
      waiting: (state?.listed.size ?? 0) - parked,
      delayed: notDue + (this.#host?.queues(info.id)?.reports.countBehindWaiting() ?? 0),
      isPaused: info.isPaused,
      highWatermark,
      isStopped,
      isHeldBack: isStopped || isFull || isWindowStuck,
      isWindowStuck,
      lettersWaiting: this.letters.waiting(info),
      members: members.flatMap(({ member, connection }) => (connection === 'open' ? [member] : [])),
    }
  }

  #isHalfwayToLimit(id: number): boolean {
    const deferredRecords = this.#replica.machine.consumers.get(id)?.past.deferred.size ?? 0
    const blockedKeys = this.#host?.queues(id)?.blockedKeyCount ?? 0
    return isHalfwayToLimit({ deferredRecords, blockedKeys }, this.#options.memory)
  }

  #ofTopic(topicId: number): readonly ConsumerGroupInfo[] {
    return this.#catalogue.state.consumers.ofTopic(topicId)
  }

  /** The group's first unsettled offset, or its start offset if it has not read this partition yet. */
  #firstUnsettled(info: ConsumerGroupInfo): number {
    const { consumers, logStartOffset } = this.#replica.machine
    return consumers.get(info.id)?.firstUnsettled ?? Math.max(firstOffset(info, this.#replica), logStartOffset)
  }
}

function countListed(state: ConsumerGroupState | undefined, timeMs: number): { parked: number; notDue: number } {
  const counts = { parked: 0, notDue: 0 }
  for (const { dueMs } of state?.listed.values() ?? []) {
    if (dueMs === undefined) counts.parked++
    else if (dueMs > timeMs) counts.notDue++
  }
  return counts
}
