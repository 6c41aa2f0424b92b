/**
 * Sends a dead letter for each parked record of a partition, on its leader.
 *
 * The letter follows the parking: this host searches the replicated state for parked records without a letter, so it
 * serves every way of parking, and keeps nothing that a later leader needs. See apply-letters.ts for why no parking gets two.
 * One read or one entry is in flight at a time, and no hand-out waits for either.
 *
 * A dropped job would count as ended in its flow. So such a job stays parked after its letter, until its flow has ended.
 */
import type { Clock, NodeEvent } from '@millrace/raft-node'
import { invariants, MillraceError } from '@millrace/record'
import type { TopicInfo } from '../../../base/topic-config.ts'
import { WorkSchedule } from '../../../base/work-schedule.ts'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import type { LeaderCatalogue } from '../../../partition/leader-catalogue.ts'
import type { TakeLetters } from '../changes/changes-in-flight.ts'
import { type Draft, LetterReader, type Parking } from '../letters/letter-reader.ts'
import { targetProblem } from '../letters/letter-record.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { LATE_DROP_LEVEL } from '../state/apply-letters.ts'
import type { Letter } from '../state/consumer-change.ts'
import { type ListedRecord, lacksLetter } from '../state/listed-records.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { JobScopes } from './job-scopes.ts'

export interface LetterSenderOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>
  readonly catalogue: Pick<LeaderCatalogue, 'isKnown' | 'observe'>
  /** The consumer groups of the partition's topic. */
  readonly groups: () => readonly ConsumerGroupInfo[]
  readonly topicOf: (name: string) => TopicInfo | undefined
  /** Resolves when the letters are applied. */
  readonly commit: (group: ConsumerGroupInfo, letters: TakeLetters) => Promise<void>
  readonly scopes: Pick<JobScopes, 'flows'>
  readonly hasSpace: () => boolean
  readonly hasOutboxCapacity?: () => boolean
  readonly areOutboxesCrowded?: (() => boolean) | undefined
  readonly log: (event: NodeEvent) => void
}

export interface StuckLetters {
  readonly topic: string
  readonly group: string
  readonly reason: string
}

/** How soon the host searches again while letters wait. */
const RETRY_MS = 100
/** Once an obstacle has lasted for `LASTING_MS`, the host searches less often. */
const LASTING_RETRY_MS = 1_000
const LASTING_MS = 10_000

export class LetterSender {
  readonly #replica: GroupsReplica
  readonly #options: LetterSenderOptions
  readonly #schedule: WorkSchedule
  readonly #reader: LetterReader
  /** By consumer group. */
  #obstacles = new Map<number, { readonly reason: string; readonly sinceMs: number }>()
  /** Parkings that have had their letter, and that no end of a flow drops. */
  readonly #staying = new WeakSet<ListedRecord>()
  #inFlight: readonly Draft[] = []
  #isRunning = false
  #isWoken = false

  constructor(replica: GroupsReplica, options: LetterSenderOptions) {
    this.#replica = replica
    this.#options = options
    this.#schedule = new WorkSchedule(options.clock, () => void this.#run())
    this.#reader = new LetterReader(replica, () => options.clock.monotonicMs())
    replica.handle.observe(() => this.wake())
    options.catalogue.observe(() => this.wake())
  }

  /** Whether no letter and no drop is due, unless an obstacle holds the group's letters. */
  get isIdle(): boolean {
    return this.#senders().every(group => this.#obstacles.has(group.id) || this.#due(group).length === 0)
  }

  /**
   * Whether a copy of an erased record is in the outbox, or on its way there. A purge must wait then, because the
   * checkpoints and snapshots that follow it would have the copy.
   */
  get holdsErased(): boolean {
    const { results, erasures } = this.#replica.machine
    const isErased = ({ parking: [offset], key }: Draft): boolean => offset < erasures.erasedBelow(key)
    return this.#inFlight.some(isErased) || results.letters.targetOfErased(erasures) !== undefined
  }

  /** Must be called when records were parked, flows have ended, or the catalogue has changed. */
  wake(): void {
    if (this.#obstacles.size > 0 || this.#senders().length > 0) this.#schedule.soon()
  }

  /** The number of a consumer group's letters that have not reached their topic. */
  waiting({ id, deadLetters }: ConsumerGroupInfo): number {
    const inOutbox = [...this.#replica.machine.results.letters.of(id).values()].reduce((sum, count) => sum + count, 0)
    return inOutbox + (deadLetters === undefined ? 0 : this.#parkings(id).length)
  }

  /** Why letters of a consumer group cannot enter the outbox, if they cannot. */
  obstacleOf(group: number): string | undefined {
    return this.#obstacles.get(group)?.reason
  }

  /** The consumer groups whose obstacles have outlasted a leader change or a burst. */
  stuck(): readonly StuckLetters[] {
    if (this.#obstacles.size === 0) return []
    const lastingFromMs = this.#options.clock.monotonicMs() - LASTING_MS
    return this.#senders().flatMap(({ id, name: group }) => {
      const found = this.#obstacles.get(id)
      return found && found.sinceMs <= lastingFromMs ? { topic: this.#replica.topic, group, reason: found.reason } : []
    })
  }

  /** The target topics of a consumer group's letters in the outbox. */
  targetsInTransit(group: number): readonly string[] {
    return [...this.#replica.machine.results.letters.of(group).keys()]
  }

  #senders(): readonly ConsumerGroupInfo[] {
    return this.#replica.leading ? this.#options.groups().filter(({ deadLetters }) => deadLetters !== undefined) : []
  }

  #parkings(group: number): Parking[] {
    const parkings: Parking[] = []
    for (const entry of this.#replica.machine.consumers.get(group)?.listed ?? [])
      if (lacksLetter(entry[1])) parkings.push(entry)
    return parkings
  }

  /** The parkings that have had their letter, and that may have been kept only for a flow. */
  #undropped({ id, deadLetters }: ConsumerGroupInfo): Parking[] {
    const { machine, level } = this.#replica
    const parkings: Parking[] = []
    if (deadLetters?.drop !== true || level.current < LATE_DROP_LEVEL) return parkings
    for (const entry of machine.consumers.get(id)?.listed ?? []) {
      const [, listed] = entry
      if (listed.dueMs === undefined && listed.hasLetter === true && !this.#staying.has(listed)) parkings.push(entry)
    }
    return parkings
  }

  /** The parkings that need a letter, or may have to be dropped now. */
  #due(group: ConsumerGroupInfo): Parking[] {
    const afterFlows = this.#undropped(group).filter(([offset]) => !this.#staysForFlow(group, offset))
    return [...this.#parkings(group.id), ...afterFlows]
  }

  /** A flow that goes on without its parked jobs must not be stopped by the limit on their number. */
  #staysForFlow({ id, name }: ConsumerGroupInfo, offset: number): boolean {
    const { flows } = this.#options.scopes
    if (flows?.isAwaited(offset) !== true) return false
    const listed = this.#replica.machine.consumers.get(id)?.listed.size ?? 0
    return listed < CONSUMER_LIMITS.openMax / 2 || !flows.countsParked(offset, name)
  }

  /** Gives each consumer group one entry, and schedules the next round. */
  async #run(): Promise<void> {
    this.#isWoken = this.#isRunning
    if (this.#isRunning) return
    this.#isRunning = true
    this.#schedule.cancel()
    const { clock } = this.#options
    const obstacles = new Map<number, { reason: string; sinceMs: number }>()
    let delayMs = Number.POSITIVE_INFINITY
    for (const group of this.#senders()) {
      const { id } = group
      const { reason, hasMore } = await this.#send(id).catch((error: unknown) => this.#failed(id, error))
      if (hasMore) delayMs = 0
      // A partition also forgets flows that have expired, or whose topic was deleted.
      else if (this.#undropped(group).length > 0) delayMs = Math.min(delayMs, LASTING_RETRY_MS)
      if (reason === undefined) continue
      const sinceMs = this.#obstacles.get(id)?.sinceMs ?? clock.monotonicMs()
      obstacles.set(id, { reason, sinceMs })
      delayMs = Math.min(delayMs, clock.monotonicMs() - sinceMs < LASTING_MS ? RETRY_MS : LASTING_RETRY_MS)
    }
    this.#obstacles = obstacles
    this.#isRunning = false
    if (this.#isWoken) delayMs = 0
    // Even the next round begins on a timer, so that cached frames cannot hold the event loop, and letters share entries.
    if (delayMs < Number.POSITIVE_INFINITY) this.#schedule.after(delayMs, () => this.wake())
  }

  async #send(id: number): Promise<SendResult> {
    const { partition, topic, machine } = this.#replica
    const { catalogue, topicOf, hasSpace, hasOutboxCapacity, areOutboxesCrowded, commit } = this.#options
    // The settings may have changed while the letters of other groups were sent.
    const group = this.#senders().find(one => one.id === id)
    const parkings = group === undefined ? [] : this.#due(group)
    if (group === undefined || parkings.length === 0) return {}
    const { topic: name, drop } = group.deadLetters!
    const target = topicOf(name)
    if (!catalogue.isKnown) return { reason: 'the leader is catching up with the catalogue' }
    if (machine.losses.isHeld) return { reason: `${topic}/${partition} is held after a lost range` }
    if (machine.consumers.get(id)!.stoppedAt > 0) return { reason: 'the group is stopped until a seek' }
    if (!hasSpace()) return { reason: "the leader's disk is nearly full" }
    const reason = targetProblem(topicOf(topic)!, name, target)
    if (reason !== undefined) return { reason }
    const topicId = BigInt(target!.id)
    const hasCapacity = (to: number): boolean =>
      hasOutboxCapacity?.() !== false &&
      machine.results.hasCapacityForLetter({ topic: name, topicId, partition: to }, areOutboxesCrowded?.())
    parkings.sort(([a], [b]) => a - b)
    const { drafts, ...round } = await this.#reader.read(group.name, parkings, { topic: target!, hasCapacity })
    if (drafts.length === 0) return round
    await invariants?.pause('dead letters are read, and not proposed')
    this.#inFlight = drafts
    try {
      await commit(group, () => drafts.flatMap(draft => this.#letterOf(group, draft, drop) ?? []))
    } finally {
      this.#inFlight = []
    }
    return { ...round, hasMore: true }
  }

  /** Runs in the turn that proposes the letter. The purge of a later erasure waits for {@link holdsErased}. */
  #letterOf(group: ConsumerGroupInfo, draft: Draft, drop: boolean): Letter | undefined {
    const [offset, listed] = draft.parking
    const { consumers, erasures } = this.#replica.machine
    if (consumers.get(group.id)?.listed.get(offset) !== listed) return undefined
    const parkedMs = listed.parkedMs ?? 0
    const records = offset < erasures.erasedBelow(draft.key) ? undefined : draft.records
    const mayDrop = drop && records !== undefined && !this.#staysForFlow(group, offset)
    if (lacksLetter(listed)) return { offset, parkedMs, records, drop: mayDrop }
    if (mayDrop && draft.hasFlow === true) return { offset, parkedMs, records: undefined, drop }
    if (records === undefined || draft.hasFlow !== true) this.#staying.add(listed)
    return undefined
  }

  #failed(group: number, error: unknown): SendResult {
    const reason = error instanceof Error ? error.message : String(error)
    const isUsual = error instanceof MillraceError && error.code !== 'INTERNAL'
    if (!isUsual && this.#obstacles.get(group)?.reason !== reason) {
      const message = `${this.#replica.name}: dead letters cannot be sent: ${reason}; trying again`
      this.#options.log({ level: 'error', group: this.#replica.group, message })
    }
    return { reason }
  }
}

interface SendResult {
  /** Why some letters wait. */
  readonly reason?: string | undefined
  /** Whether another search may find letters to send. */
  readonly hasMore?: boolean
}
