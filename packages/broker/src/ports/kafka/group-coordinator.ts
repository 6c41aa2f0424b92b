/**
 * The Kafka groups that this node coordinates: all of them while it leads the catalogue, and none otherwise. Members and
 * generations are kept in memory. After a change of leaders, members join the new one with the ids that they have.
 */
import { randomUUID } from 'node:crypto'
import { KafkaError } from '@millrace/kafka'
import { clearInterval, performance, setInterval } from '@millrace/record/real-timers'
import type { KafkaMember, Topics } from '@millrace/topics'
import { CoordinatedGroup } from './groups/coordinated-group.ts'
import { GROUP_LIMITS } from './groups/group-limits.ts'
import { LoneConsumers } from './groups/lone-consumers.ts'
import { Turns } from './turns.ts'

/** Sessions end with this precision. */
const TICK_MS = 100
/** How often members are looked for whose identities were revoked, and lone consumers that are gone. */
const REVOKED_CHECK_MS = 500
/** Generations are positive numbers of 32 bits. Each term begins with higher ones than the last, until they begin again. */
const GENERATIONS_OF_TERM = 2 ** 17
const TERMS = 2 ** 14

interface Catalogue extends Pick<Topics, 'catalogue'> {
  readonly identities: Pick<Topics['identities'], 'revokedAccount'>
}

export class GroupCoordinator {
  /** Of the members that commit: what one has committed first is kept first. */
  readonly commits: Turns = new Turns()
  readonly lone: LoneConsumers = new LoneConsumers()
  readonly #topics: Catalogue
  readonly #gatherMs: number
  readonly #groups = new Map<string, CoordinatedGroup>()
  readonly #timer: NodeJS.Timeout
  /** In which this node leads; 0: it does not. */
  #term = 0
  /** The first of this term. */
  #firstGeneration = 0
  /** Rises with each generation of any group, so that one which was forgotten does not begin with old numbers. */
  #generation = 0
  #revokedCheckMs = 0

  /** @param gatherMs how long a new group waits for further members after the first one */
  constructor(topics: Catalogue, gatherMs: number) {
    this.#topics = topics
    this.#gatherMs = gatherMs
    this.#timer = setInterval(() => this.#tick(), TICK_MS)
    this.#timer.unref()
  }

  /** The term in which this node coordinates; 0: another one does. */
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

  /** This node must coordinate. Groups without members are all the same, and not kept. */
  find(name: string): CoordinatedGroup {
    return this.#groups.get(name) ?? this.empty(name)
  }

  /** For a member that joins it. This node must coordinate. */
  open(name: string): CoordinatedGroup {
    const group = this.find(name)
    this.#groups.set(name, group)
    return group
  }

  /** Those that have members. */
  list(): readonly CoordinatedGroup[] {
    return this.term === 0 ? [] : [...this.#groups.values()].filter(({ classic }) => !classic.isEmpty)
  }

  /** Those that read a topic for a group, whether they have joined it or only commit. */
  consumersOf(topic: string, group: string): readonly KafkaMember[] {
    if (this.term === 0) return []
    return [...(this.#groups.get(group)?.membersReading(topic) ?? []), ...this.lone.reading(topic, group)]
  }

  /** Whose commits come after whose. @param generation below 0: a tool's, which belongs to the last one */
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
    this.lone.expire(Number.POSITIVE_INFINITY)
  }

  /** Of the ids that members get in this term. */
  get #idEnd(): string {
    return `-${this.#term}`
  }

  /** A group without members, which is not kept. */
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
      this.lone.expire(nowMs)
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
