/**
 * The coordinator's state machine for one consumer group of Kafka's classic protocol: members, generations and
 * assignments. The group's leader assigns the partitions, and the coordinator relays them.
 *
 * The class has no clock and does no I/O. Callers pass the time, and must call `tick` by `nextMs`. Each request gets
 * exactly one response, possibly later.
 */
import { KafkaError } from '../messages/error-codes.ts'
import { asksForSameTopics, CONSUMER_PROTOCOL } from './consumer-protocol.ts'
import {
  GroupMember,
  type JoinRequest,
  type JoinResponse,
  type MemberPosition,
  NOTHING,
  refusedJoin,
  refusedSync,
  type SyncRequest,
  type SyncResponse,
} from './group-member.ts'

export type ClassicState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

export interface ClassicGroupOptions {
  /** The initial rebalance delay: how long an empty consumer group waits for more members after the first. */
  readonly gatherMs: number
  /** @param name the static instance id, or else the client id */
  readonly newMemberId: (name: string) => string
  /** Whether this coordinator's `newMemberId` generated the member id. */
  readonly isOwnId: (memberId: string) => boolean
  /** Returns a generation id that rises across all consumer groups, so that stale commits can be recognised. */
  readonly nextGeneration: () => number
  /** Lower generation ids belong to an earlier coordinator. */
  readonly firstGeneration: number
  /** Called when a member id that `join` returned is removed, whether it was active or pending. */
  readonly onGone: (memberId: string) => void
}

const NEVER = Number.POSITIVE_INFINITY
/**
 * Maximum lifetime of a pending member id. A client normally rejoins with it immediately, and blocks the rebalance
 * until then.
 */
const PENDING_ID_MS_MAX = 30_000

export class ClassicGroup {
  readonly #options: ClassicGroupOptions
  readonly #members = new Map<string, GroupMember>()
  /** Pending member ids, issued with MEMBER_ID_REQUIRED, and their deadlines. */
  readonly #pendingIds = new Map<string, number>()
  #state: ClassicState = 'Empty'
  #generation = 0
  #leader = ''
  #protocolType = ''
  #protocol = ''
  /** Deadline of a rebalance's join phase. The new generation then starts with the members that have joined. */
  #joinByMs = NEVER
  /** Earliest time at which the Kafka rebalance may complete its join phase. */
  #gatherUntilMs = 0
  /** Members that have not sent SyncGroup by this time are removed. */
  #syncByMs = NEVER

  constructor(options: ClassicGroupOptions) {
    this.#options = options
  }

  get state(): ClassicState {
    return this.#state
  }

  get generation(): number {
    return this.#generation
  }

  get protocolType(): string {
    return this.#protocolType
  }

  get protocol(): string {
    return this.#protocol
  }

  get members(): readonly GroupMember[] {
    return [...this.#members.values()]
  }

  /** Whether the consumer group has no members and no pending member ids. */
  get isEmpty(): boolean {
    return this.#members.size + this.#pendingIds.size === 0
  }

  /** The consumer group's next deadline, at which `tick` must be called. */
  get nextMs(): number {
    const lost = this.members.map(({ lostMs }) => lostMs)
    const gather = this.#state === 'PreparingRebalance' && this.#canBegin ? this.#gatherUntilMs : NEVER
    return Math.min(this.#joinByMs, this.#syncByMs, gather, ...this.#pendingIds.values(), ...lost)
  }

  /**
   * Handles JoinGroup.
   * @returns the id of the member that was added, updated or made pending, if any
   */
  join(request: JoinRequest, nowMs: number, answer: (answer: JoinResponse) => void): string | undefined {
    const { memberId, instanceId } = request
    if (!this.#hasCommonProtocol(request)) answer(refusedJoin(KafkaError.INCONSISTENT_GROUP_PROTOCOL, memberId))
    else if (memberId === '') return this.#joinNew(request, nowMs, answer)
    else if (this.#isFenced(memberId, instanceId)) answer(refusedJoin(KafkaError.FENCED_INSTANCE_ID, memberId))
    else {
      // Accept a member id that another coordinator issued. If it were rejected, a client with two requests in flight
      // would rejoin twice without an id and become two members. Reject an unknown id of this coordinator: that member
      // has left.
      const member = this.#members.get(memberId)
      const isPending = this.#pendingIds.delete(memberId)
      if (member !== undefined) return this.#joinAgain(member, request, nowMs, answer) ? memberId : undefined
      if (isPending || !this.#options.isOwnId(memberId)) {
        this.#add(memberId, request, nowMs, answer, isPending ? 0 : regatherMs(request))
        return memberId
      }
      answer(refusedJoin(KafkaError.UNKNOWN_MEMBER_ID, memberId))
    }
    return undefined
  }

  /** Whether `sync` would keep the assignments of this request, in place of all earlier ones. */
  takesAssignments(request: SyncRequest): boolean {
    const isAwaited = this.#state === 'CompletingRebalance' && request.memberId === this.#leader
    return isAwaited && this.#syncRefusal(request) === undefined
  }

  sync(request: SyncRequest, nowMs: number, answer: (answer: SyncResponse) => void): void {
    const { memberId, assignments } = request
    const refusal = this.#syncRefusal(request)
    if (refusal !== undefined) {
      answer(refusedSync(refusal))
      return
    }
    const member = this.#members.get(memberId)!
    member.waitForAssignment(answer)
    if (this.#state === 'CompletingRebalance') {
      if (memberId !== this.#leader) return
      const byMember = new Map(assignments.map(({ memberId: id, assignment }) => [id, assignment]))
      // Copy each assignment, since a view would retain the whole request buffer.
      for (const each of this.members) each.assignment = new Uint8Array(byMember.get(each.id) ?? NOTHING)
      this.#state = 'Stable'
      this.#syncByMs = NEVER
    }
    for (const waiting of this.members) if (waiting.isSyncing) this.#sendAssignment(waiting, nowMs)
  }

  heartbeat(position: MemberPosition, nowMs: number): KafkaError {
    const refusal = this.#refusal(position)
    if (refusal !== undefined) return refusal
    this.#members.get(position.memberId)!.noteActivity(nowMs)
    return this.#state === 'PreparingRebalance' ? KafkaError.REBALANCE_IN_PROGRESS : KafkaError.NONE
  }

  /**
   * Checks whether a member may commit offsets. Admin tools, which have no generation, may commit to an empty consumer
   * group. Members from another coordinator may commit before rejoining; each partition rejects stale commits.
   */
  checkCommit(position: MemberPosition, nowMs: number): KafkaError {
    if (this.#isFenced(position.memberId, position.instanceId)) return KafkaError.FENCED_INSTANCE_ID
    if (this.#isFromEarlierCoordinator(position)) return KafkaError.NONE
    if (position.generation < 0 && this.#members.size === 0) return KafkaError.NONE
    const refusal = this.#refusal(position)
    if (refusal !== undefined) return refusal
    this.#members.get(position.memberId)!.noteActivity(nowMs)
    return this.#state === 'CompletingRebalance' ? KafkaError.REBALANCE_IN_PROGRESS : KafkaError.NONE
  }

  /**
   * Handles LeaveGroup.
   * @param memberId empty if only the static instance id is known
   */
  leave(memberId: string, instanceId: string | null, nowMs: number): KafkaError {
    if (this.#pendingIds.has(memberId)) {
      this.expel([memberId], nowMs)
      return KafkaError.NONE
    }
    const member = this.#find(memberId, instanceId)
    if (this.#isFenced(memberId, instanceId)) return KafkaError.FENCED_INSTANCE_ID
    if (member === undefined) return KafkaError.UNKNOWN_MEMBER_ID
    this.#remove([member], nowMs)
    return KafkaError.NONE
  }

  /** Removes members and pending member ids. */
  expel(ids: readonly string[], nowMs: number): void {
    for (const id of ids) if (this.#pendingIds.has(id)) this.#forget(id)
    this.#remove(
      ids.flatMap(id => this.#members.get(id) ?? []),
      nowMs,
    )
    this.#beginIfReady(nowMs)
  }

  tick(nowMs: number): void {
    for (const [id, untilMs] of this.#pendingIds) if (untilMs <= nowMs) this.#forget(id)
    const isLate = ({ isSyncing }: GroupMember): boolean => this.#syncByMs <= nowMs && !isSyncing
    this.#remove(
      this.members.filter(member => member.lostMs <= nowMs || isLate(member)),
      nowMs,
    )
    if (this.#joinByMs <= nowMs) {
      // Static members stay in the group until their session expires.
      this.#remove(
        this.members.filter(({ isJoining, request }) => !isJoining && request.instanceId === null),
        nowMs,
      )
      for (const id of this.#pendingIds.keys()) this.#forget(id)
      this.#begin(nowMs)
    } else this.#beginIfReady(nowMs)
  }

  /** Closes the consumer group on this coordinator, and fails all pending requests with `error`. */
  close(error: KafkaError): void {
    for (const member of this.members) member.refuse(error)
    for (const id of [...this.#members.keys(), ...this.#pendingIds.keys()]) this.#forget(id)
  }

  #forget(id: string): void {
    this.#members.delete(id)
    this.#pendingIds.delete(id)
    this.#options.onGone(id)
  }

  #joinNew(request: JoinRequest, nowMs: number, answer: (answer: JoinResponse) => void): string {
    const { clientId, instanceId, needsId, sessionTimeoutMs } = request
    const known = instanceId === null ? undefined : this.#instance(instanceId)
    const id = this.#options.newMemberId(instanceId ?? clientId)
    if (known !== undefined) this.#replace(known, id, request, nowMs, answer)
    else if (instanceId !== null || !needsId) this.#add(id, request, nowMs, answer)
    else {
      this.#pendingIds.set(id, nowMs + Math.min(sessionTimeoutMs, PENDING_ID_MS_MAX))
      answer(refusedJoin(KafkaError.MEMBER_ID_REQUIRED, id))
    }
    return id
  }

  /** @param gatherMs minimum time that a previously empty consumer group waits for more members */
  #add(id: string, request: JoinRequest, nowMs: number, answer: (answer: JoinResponse) => void, gatherMs = 0): void {
    const member = new GroupMember(id, request, nowMs)
    this.#members.set(id, member)
    member.waitForGeneration(answer)
    this.#prepare(nowMs, gatherMs)
  }

  /** Replaces a restarted static member. If possible, it keeps its assignment without a rebalance (KIP-345). */
  #replace(
    old: GroupMember,
    id: string,
    request: JoinRequest,
    nowMs: number,
    answer: (answer: JoinResponse) => void,
  ): void {
    const member = new GroupMember(id, request, nowMs)
    const leaderBefore = this.#leader
    member.assignment = old.assignment
    this.#members.set(id, member)
    this.#forget(old.id)
    old.refuse(KafkaError.FENCED_INSTANCE_ID)
    if (leaderBefore === old.id) this.#leader = id
    if (!this.#keepsAssignments(old, member)) {
      member.waitForGeneration(answer)
      this.#prepare(nowMs)
      return
    }
    const generation = this.#generationFor(member)
    // A restarted group leader must not reassign partitions. A client without KIP-814 is therefore not told that it
    // leads.
    if (request.maySkipAssignment) answer({ ...generation, skipAssignment: this.#leader === id })
    else answer({ ...generation, leader: leaderBefore, members: [] })
  }

  /**
   * Whether a static member can be replaced without a rebalance. Only subscribed topics are compared, since other
   * metadata changes at each restart.
   */
  #keepsAssignments(old: GroupMember, member: GroupMember): boolean {
    const protocol = this.#protocol
    if (this.#state !== 'Stable' || this.#electProtocol() !== protocol) return false
    if (this.#protocolType !== CONSUMER_PROTOCOL) return true
    return asksForSameTopics(old.metadataFor(protocol), member.metadataFor(protocol))
  }

  /**
   * Handles JoinGroup from a known member.
   * @returns whether the request replaced the member's previous one
   */
  #joinAgain(
    member: GroupMember,
    request: JoinRequest,
    nowMs: number,
    answer: (answer: JoinResponse) => void,
  ): boolean {
    const isSame = member.hasSameProtocols(request)
    // An unchanged join means that the last response was lost, except from the group's leader, which wants a rebalance.
    const knowsGeneration = this.#state === 'Stable' && member.id !== this.#leader
    if (isSame && (this.#state === 'CompletingRebalance' || knowsGeneration)) {
      member.noteActivity(nowMs)
      answer(this.#generationFor(member))
      return false
    }
    member.request = request
    member.waitForGeneration(answer)
    this.#prepare(nowMs)
    return true
  }

  #remove(lost: readonly GroupMember[], nowMs: number): void {
    if (lost.length === 0) return
    for (const member of lost) {
      this.#forget(member.id)
      member.refuse(KafkaError.UNKNOWN_MEMBER_ID)
    }
    this.#prepare(nowMs)
  }

  /**
   * Starts a rebalance.
   * @param gatherMs minimum time that a previously empty consumer group waits for more members
   */
  #prepare(nowMs: number, gatherMs = 0): void {
    if (this.#state !== 'PreparingRebalance') {
      for (const member of this.members) if (member.isSyncing) member.refuse(KafkaError.REBALANCE_IN_PROGRESS)
      this.#gatherUntilMs = this.#state === 'Empty' ? nowMs + Math.max(gatherMs, this.#options.gatherMs) : nowMs
      this.#state = 'PreparingRebalance'
      this.#joinByMs = Math.max(this.#gatherUntilMs, nowMs + this.#rebalanceTimeoutMs)
      this.#syncByMs = NEVER
    }
    this.#beginIfReady(nowMs)
  }

  get #rebalanceTimeoutMs(): number {
    return this.members.reduce((longest, { request }) => Math.max(longest, request.rebalanceTimeoutMs), 0)
  }

  get #canBegin(): boolean {
    return this.#pendingIds.size === 0 && this.members.every(({ isJoining }) => isJoining)
  }

  #beginIfReady(nowMs: number): void {
    const hasGathered = nowMs >= this.#gatherUntilMs || this.#members.size === 0
    if (this.#state === 'PreparingRebalance' && hasGathered && this.#canBegin) this.#begin(nowMs)
  }

  /** Starts the next generation with the members that have joined. */
  #begin(nowMs: number): void {
    const joined = this.members.filter(({ isJoining }) => isJoining)
    if (joined.length === 0 && this.#members.size > 0) {
      this.#joinByMs = nowMs + this.#rebalanceTimeoutMs
      return
    }
    this.#joinByMs = NEVER
    this.#generation = this.#options.nextGeneration()
    if (joined.length === 0) {
      this.#state = 'Empty'
      this.#leader = ''
      this.#protocol = ''
      return
    }
    this.#state = 'CompletingRebalance'
    this.#syncByMs = nowMs + this.#rebalanceTimeoutMs
    this.#protocolType = joined[0]!.request.protocolType
    this.#protocol = this.#electProtocol()
    if (!joined.some(({ id }) => id === this.#leader)) this.#leader = joined[0]!.id
    for (const member of joined) member.answerJoin(this.#generationFor(member), nowMs)
  }

  /**
   * Elects the assignment protocol that most members prefer among those that all support. The current one wins a tie.
   */
  #electProtocol(): string {
    const [first, ...others] = this.members
    const isKnownToAll = (name: string): boolean =>
      others.every(({ request }) => request.protocols.some(protocol => protocol.name === name))
    const common = first!.request.protocols.map(({ name }) => name).filter(isKnownToAll)
    const votes = new Map(common.map(name => [name, 0]))
    for (const { request } of this.members) {
      const choice = request.protocols.find(({ name }) => votes.has(name))!.name
      votes.set(choice, votes.get(choice)! + 1)
    }
    const preferred = votes.has(this.#protocol) ? this.#protocol : common[0]!
    return common.reduce((best, name) => (votes.get(name)! > votes.get(best)! ? name : best), preferred)
  }

  #generationFor({ id }: GroupMember): JoinResponse {
    const protocol = this.#protocol
    const members = (id === this.#leader ? this.members : []).map(member => {
      return { memberId: member.id, instanceId: member.request.instanceId, metadata: member.metadataFor(protocol) }
    })
    return {
      error: KafkaError.NONE,
      memberId: id,
      generation: this.#generation,
      protocolType: this.#protocolType,
      protocol,
      leader: this.#leader,
      skipAssignment: false,
      members,
    }
  }

  #sendAssignment(member: GroupMember, nowMs: number): void {
    const { assignment } = member
    const answer = { error: KafkaError.NONE, protocolType: this.#protocolType, protocol: this.#protocol, assignment }
    member.answerSync(answer, nowMs)
  }

  /** Whether the joining member supports an assignment protocol that all other members support. */
  #hasCommonProtocol({ memberId, protocolType, protocols }: JoinRequest): boolean {
    const others = this.members.filter(({ id }) => id !== memberId)
    if (protocolType === '' || protocols.length === 0) return false
    if (others.length === 0) return true
    if (protocolType !== others[0]!.request.protocolType) return false
    return protocols.some(({ name }) =>
      others.every(({ request }) => request.protocols.some(protocol => protocol.name === name)),
    )
  }

  #instance(name: string): GroupMember | undefined {
    return this.members.find(({ request }) => request.instanceId === name)
  }

  /** Finds a member by static instance id if one is given, else by member id. */
  #find(memberId: string, instanceId: string | null): GroupMember | undefined {
    const member = this.#members.get(memberId)
    return instanceId === null || member?.request.instanceId === instanceId ? member : this.#instance(instanceId)
  }

  /** Whether another member has taken over this static instance id. */
  #isFenced(memberId: string, instanceId: string | null): boolean {
    if (instanceId === null || memberId === '') return false
    const named = this.#instance(instanceId)
    return named !== undefined && named.id !== memberId
  }

  #refusal({ memberId, instanceId, generation }: MemberPosition): KafkaError | undefined {
    if (this.#isFenced(memberId, instanceId)) return KafkaError.FENCED_INSTANCE_ID
    if (this.#find(memberId, instanceId)?.id === memberId)
      return generation === this.#generation ? undefined : KafkaError.ILLEGAL_GENERATION
    return this.#isFromEarlierCoordinator({ generation })
      ? KafkaError.REBALANCE_IN_PROGRESS
      : KafkaError.UNKNOWN_MEMBER_ID
  }

  #syncRefusal(request: SyncRequest): KafkaError | undefined {
    const refusal = this.#refusal(request)
    if (refusal !== undefined) return refusal
    if (isOther(request.protocolType, this.#protocolType) || isOther(request.protocol, this.#protocol))
      return KafkaError.INCONSISTENT_GROUP_PROTOCOL
    return this.#state === 'PreparingRebalance' ? KafkaError.REBALANCE_IN_PROGRESS : undefined
  }

  #isFromEarlierCoordinator({ generation }: Pick<MemberPosition, 'generation'>): boolean {
    return generation >= 0 && generation < this.#options.firstGeneration
  }
}

/**
 * How long the first member to arrive after a coordinator change waits for the others, which are still working. Alone
 * in a generation, a Kafka Connect worker would duplicate their tasks, and a Schema Registry would become a second
 * leader. Consumers need not wait, since partitions reject commits of earlier generations.
 */
function regatherMs({ protocolType, sessionTimeoutMs, rebalanceTimeoutMs }: JoinRequest): number {
  return protocolType === CONSUMER_PROTOCOL ? 0 : Math.min(sessionTimeoutMs, rebalanceTimeoutMs)
}

/** @param requested the value in the request; null if the client omitted it */
function isOther(requested: string | null, known: string): boolean {
  return requested !== null && requested !== known
}
