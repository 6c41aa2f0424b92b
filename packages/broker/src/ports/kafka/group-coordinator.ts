/**
 * The Kafka group coordinator. This node coordinates all consumer groups while it leads the catalogue, and none
 * otherwise. Members and generations live in memory. After a leader change, members rejoin the new coordinator with
 * their existing ids.
 */
import { randomUUID } from 'node:crypto'
import { KafkaError } from '@millrace/kafka'
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { KafkaMember, Topics } from '@millrace/topics'
import { CoordinatedGroup } from './groups/coordinated-group.ts'
import { GROUP_LIMITS } from './groups/group-limits.ts'
import { StandaloneConsumers } from './groups/standalone-consumers.ts'
import { Sequencer } from './sequencer.ts'

/** Resolution of member session timeouts. */
const TICK_MS = 100
/** Interval for expelling members with revoked identities and expiring standalone consumers. */
const REVOKED_CHECK_MS = 500
/**
 * Kafka rebalance generation ids reserved per Raft term of the catalogue. They are positive int32 values, and each term
 * starts higher until they wrap around.
 */
const GENERATIONS_OF_TERM = 2 ** 17
const TERMS = 2 ** 14

interface Catalogue extends Pick<Topics, 'catalogue'> {
  readonly identities: Pick<Topics['identities'], 'revokedAccount'>
}

export class GroupCoordinator {
  /** Serialises each member's offset commits, so that they are stored in order. */
  readonly commits: Sequencer = new Sequencer()
  readonly standalone: StandaloneConsumers = new StandaloneConsumers()
  readonly #topics: Catalogue
  readonly #gatherMs: number
  readonly #groups = new Map<string, CoordinatedGroup>()
  readonly #timer: NodeJS.Timeout
  /** The catalogue term in which this node leads, or 0 if it does not lead. */
  #term = 0
  /** The first Kafka rebalance generation id of the catalogue's current Raft term. */
  #firstGeneration = 0
  /**
   * Rebalance generation counter shared by all Kafka consumer groups, so that a recreated group never reuses a
   * generation id.
   */
  #generation = 0
  #revokedCheckMs = 0

  /** @param gatherMs initial rebalance delay: how long a new consumer group waits for further members */
  constructor(topics: Catalogue, gatherMs: number) {
    this.#topics = topics
    this.#gatherMs = gatherMs
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
    this.#timer.unref()
  }

  /** The catalogue term in which this node is the Kafka group coordinator, or 0 if it is not. */
  get term(): number {
    const { leading, term } = this.#topics.catalogue
    const now = leading ? term : 0
    if (now !== this.#term) {
      this.#term = now
      this.#firstGeneration = (now % TERMS) * GENERATIONS_OF_TERM
      this.#generation = this.#firstGeneration
      this.#closeGroups()
    }
    return now
  }

  /** Returns the consumer group, or an unregistered empty one. This node must be the coordinator. */
  find(name: string): CoordinatedGroup {
    return this.#groups.get(name) ?? this.empty(name)
  }

  /** Returns the consumer group, registering it for a joining member. This node must be the coordinator. */
  open(name: string): CoordinatedGroup {
    const group = this.find(name)
    this.#groups.set(name, group)
    return group
  }

  /** The consumer groups that have members. */
  list(): readonly CoordinatedGroup[] {
    return this.term === 0 ? [] : [...this.#groups.values()].filter(({ classic }) => !classic.isEmpty)
  }

  /** A consumer group's readers of a topic: joined members, and standalone consumers that only commit. */
  consumersOf(topic: string, group: string): readonly KafkaMember[] {
    if (this.term === 0) return []
    return [...(this.#groups.get(group)?.membersReading(topic) ?? []), ...this.standalone.reading(topic, group)]
  }

  /**
   * Maps a Kafka rebalance generation to the catalogue term and generation that order offset commits.
   * @param generation negative for an admin tool, which counts as the latest
   */
  fenceOf(generation: number): { readonly term: number; readonly generation: number } {
    if (generation < 0) return { term: this.#term, generation: this.#generation }
    const termsAgo = Math.ceil((this.#firstGeneration - generation) / GENERATIONS_OF_TERM)
    return { term: this.#term - Math.max(0, termsAgo), generation }
  }

  close(): void {
    clearInterval(this.#timer)
    this.#closeGroups()
  }

  #closeGroups(): void {
    for (const { classic } of this.#groups.values()) classic.close(KafkaError.NOT_COORDINATOR)
    this.#groups.clear()
    this.standalone.expire(Number.POSITIVE_INFINITY)
  }

  /** Suffix of the Kafka member ids issued in the catalogue's current Raft term. */
  get #idEnd(): string {
    return `-${this.#term}`
  }

  /** Creates an empty consumer group without registering it. */
  empty(name: string): CoordinatedGroup {
    return new CoordinatedGroup(name, {
      gatherMs: this.#gatherMs,
      newMemberId: start => `${start.slice(0, GROUP_LIMITS.clientIdCharactersMax)}-${randomUUID()}${this.#idEnd}`,
      isOwnId: memberId => memberId.endsWith(this.#idEnd),
      nextGeneration: () => ++this.#generation,
      firstGeneration: this.#firstGeneration,
    })
  }

  #tick(): void {
    if (this.term === 0) return
    const nowMs = performance.now()
    const checksRevoked = this.#revokedCheckMs <= nowMs
    if (checksRevoked) {
      this.#revokedCheckMs = nowMs + REVOKED_CHECK_MS
      this.standalone.expire(nowMs)
    }
    const isRevoked = (account: string): boolean => this.#topics.identities.revokedAccount(account) !== undefined
    for (const [name, group] of this.#groups) {
      const { classic } = group
      if (checksRevoked) group.expelRevoked(nowMs, isRevoked)
      if (classic.nextMs <= nowMs) classic.tick(nowMs)
      if (classic.isEmpty) this.#groups.delete(name)
    }
  }
}
