/**
 * A Kafka consumer group on its coordinator, with each member's caller, topics and memory charge.
 *
 * Invariant: every caller with a member may consume all topics that any member has named, because the group leader sees
 * all subscriptions.
 */
import {
  assignedPartitions,
  ClassicGroup,
  type ClassicGroupOptions,
  type JoinRequest,
  type JoinResponse,
  KafkaError,
  type SyncRequest,
  type SyncResponse,
} from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import type { KafkaMember } from '@millrace/topics'
import type { Hold } from '../../../access/allowance.ts'
import type { CallRights } from '../../../access/call-rights.ts'
import { ANY } from '../../../access/permissions.ts'
import { KafkaRefusal } from '../kafka-error.ts'
import { type Claim, checkLimit } from './claims.ts'
import { GROUP_LIMITS } from './group-limits.ts'
import { identityOf, isGone, mayConsume, ownerKey, standsFor } from './member-rights.ts'
import { type ShownMember, shownMember } from './shown-member.ts'

interface KeptClaim extends Claim {
  readonly hold: Hold
}

interface KeptJoin extends KeptClaim {
  readonly shown: ShownMember
}

/**
 * An identity that owns members of the consumer group. An OpenID account counts as several owners if its tokens grant
 * different topics.
 */
interface Owner {
  readonly access: CallRights
  readonly ids: Set<string>
}

export class CoordinatedGroup {
  readonly name: string
  /** The rebalance state machine. Joins and syncs must go through `CoordinatedGroup`, not directly to it. */
  readonly classic: ClassicGroup
  /** The caller, topics and memory charge of each member's last JoinGroup, by member id, including pending ids. */
  readonly #joins = new Map<string, KeptJoin>()
  #assignments: KeptClaim | undefined
  /** Reference count of each topic named in subscriptions and assignments. */
  readonly #topics = new Map<string, number>()
  readonly #owners = new Map<string, Owner>()

  constructor(name: string, options: Omit<ClassicGroupOptions, 'onGone'>) {
    this.name = name
    this.classic = new ClassicGroup({ ...options, onGone: id => this.#dropMember(id) })
  }

  /** The topics that members subscribe to or were assigned. */
  get topics(): readonly string[] {
    return [...this.#topics.keys()]
  }

  /**
   * Whether some member of the consumer group has the caller's identity and no consume permission that the caller
   * lacks.
   */
  hasMemberOf(access: CallRights): boolean {
    if (this.#owners.has(ownerKey(access, this.name))) return true
    return [...this.#owners.values()].some(owner => standsFor(access, owner.access, this.name))
  }

  /** Whether any of the members may consume this topic. */
  mayConsume(topic: string): boolean {
    return [...this.#owners.values()].some(({ access }) => mayConsume(access, topic, this.name))
  }

  /**
   * The members that subscribe to a topic. A member without a subscription counts for every topic that it may consume.
   */
  membersReading(topic: string): readonly KafkaMember[] {
    return this.classic.members.flatMap(({ id, assignment }) => {
      const { access, topics, shown } = this.#joins.get(id)!
      const reads = topics.size === 0 ? mayConsume(access, topic, this.name) : topics.has(topic)
      return reads ? [{ ...shown, partitions: () => assignedPartitions(assignment, topic) }] : []
    })
  }

  /**
   * Handles JoinGroup. The caller must already be authorised for the consumer group.
   *
   * @throws MillraceError PERMISSION_DENIED, THROTTLED; KafkaRefusal above the limits
   */
  join(request: JoinRequest, claim: Claim, nowMs: number, answer: (answer: JoinResponse) => void): void {
    const before = this.#joins.get(request.memberId) ?? this.#ofInstance(request.instanceId)
    if (before === undefined && this.#joins.size >= GROUP_LIMITS.membersMax)
      throw new KafkaRefusal(KafkaError.GROUP_MAX_SIZE_REACHED, `a group has ${GROUP_LIMITS.membersMax} members`)
    const kept = this.#keep(claim, before, nowMs)
    // Copy the metadata: a view would pin the whole request in memory.
    const protocols = request.protocols.map(({ name, metadata }) => ({ name, metadata: new Uint8Array(metadata) }))
    const id = this.classic.join({ ...request, protocols }, nowMs, answer)
    if (id === undefined) this.#release(kept)
    else this.#addMember(id, request.instanceId ?? request.clientId, kept)
  }

  /** Handles SyncGroup, with the same precondition and errors as {@link join}. */
  sync(request: SyncRequest, claim: Claim, nowMs: number, answer: (answer: SyncResponse) => void): void {
    if (this.classic.takesAssignments(request)) {
      const kept = this.#keep(claim, this.#assignments, nowMs)
      // Check again that the group awaits assignments: authorising them may have expelled members and so begun a new
      // rebalance.
      if (this.classic.takesAssignments(request)) this.#setAssignments(kept)
      else this.#release(kept)
    }
    this.classic.sync(request, nowMs, answer)
  }

  /** Switches a member to its account's new token. The caller must already be authorised for the consumer group. */
  renew(id: string, access: CallRights): void {
    const kept = this.#joins.get(id)
    if (kept === undefined || kept.access.caller === access.caller) return
    if (identityOf(kept.access) !== identityOf(access)) return
    this.#disown(id, kept.access)
    this.#joins.set(id, { ...kept, access })
    this.#own(id, access)
  }

  /** Removes the members whose identities were revoked or have expired. */
  expelRevoked(nowMs: number, isRevoked: (account: string) => boolean): void {
    const [topic = ANY] = this.#topics.keys()
    this.#expel(access => isGone(access, topic, this.name, isRevoked), nowMs)
  }

  #ofInstance(instanceId: string | null): KeptClaim | undefined {
    if (instanceId === null) return undefined
    const member = this.classic.members.find(({ request }) => request.instanceId === instanceId)
    return member && this.#joins.get(member.id)
  }

  /**
   * Authorises the topics of a JoinGroup or SyncGroup, and charges the state it retains to the caller's memory budget.
   * @param before the state that it replaces; only growth needs capacity, so a caller at its limit can rejoin
   */
  #keep(claim: Claim, before: KeptClaim | undefined, nowMs: number): KeptClaim {
    const { access, topics, bytes } = claim
    for (const topic of topics) access.require(Permission.CONSUME, topic, this.name)
    const added = [...topics].filter(topic => !this.#topics.has(topic))
    checkLimit(this.#topics.size + added.length <= GROUP_LIMITS.topicsMax, 'topicsMax')
    const more = bytes - (before !== undefined && identityOf(before.access) === identityOf(access) ? before.bytes : 0)
    const hold = more > 0 ? access.held.hold('kept', more) : access.held.count('kept', 0)
    hold.resize(bytes)
    for (const topic of topics) this.#topics.set(topic, (this.#topics.get(topic) ?? 0) + 1)
    this.#expel(other => added.some(topic => !mayConsume(other, topic, this.name)), nowMs)
    return { ...claim, hold }
  }

  #release({ topics, hold }: KeptClaim): void {
    hold.release()
    for (const topic of topics) {
      const left = this.#topics.get(topic)! - 1
      if (left === 0) this.#topics.delete(topic)
      else this.#topics.set(topic, left)
    }
  }

  #expel(mustExpel: (access: CallRights) => boolean, nowMs: number): void {
    const ids = [...this.#owners.values()].flatMap(owner => (mustExpel(owner.access) ? [...owner.ids] : []))
    if (ids.length > 0) this.classic.expel(ids, nowMs)
  }

  #addMember(id: string, name: string, kept: KeptClaim): void {
    const shown = this.#joins.get(id)?.shown ?? shownMember(name, kept.access)
    this.#dropJoin(id)
    this.#joins.set(id, { ...kept, shown })
    this.#own(id, kept.access)
  }

  #dropMember(id: string): void {
    this.#dropJoin(id)
    if (this.classic.isEmpty) this.#setAssignments(undefined)
  }

  #dropJoin(id: string): void {
    const kept = this.#joins.get(id)
    if (kept === undefined) return
    this.#joins.delete(id)
    this.#release(kept)
    this.#disown(id, kept.access)
  }

  #own(id: string, access: CallRights): void {
    const key = ownerKey(access, this.name)
    const ids = this.#owners.get(key)?.ids ?? new Set<string>()
    this.#owners.set(key, { access, ids: ids.add(id) })
  }

  #disown(id: string, access: CallRights): void {
    const key = ownerKey(access, this.name)
    const { ids } = this.#owners.get(key)!
    ids.delete(id)
    if (ids.size === 0) this.#owners.delete(key)
  }

  #setAssignments(kept: KeptClaim | undefined): void {
    if (this.#assignments !== undefined) this.#release(this.#assignments)
    this.#assignments = kept
  }
}
