/** A member of a classic Kafka consumer group, and its requests and responses. */
import { KafkaError } from '../messages/error-codes.ts'

/** An assignment protocol that a member supports, with the member's metadata for it. */
export interface GroupProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

export interface JoinRequest {
  /** The Kafka member id. Empty for a new member. */
  readonly memberId: string
  /** The `group.instance.id` of a static member, which keeps its partitions across restarts. */
  readonly instanceId: string | null
  readonly clientId: string
  readonly address: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  readonly protocolType: string
  readonly protocols: readonly GroupProtocol[]
  /**
   * Whether a new member must rejoin after MEMBER_ID_REQUIRED. Without that step, a retried join temporarily counts as
   * two members.
   */
  readonly needsId: boolean
  /** Whether the client supports `skipAssignment` (KIP-814). */
  readonly maySkipAssignment: boolean
}

export interface JoinResponse {
  readonly error: KafkaError
  readonly memberId: string
  readonly generation: number
  readonly protocolType: string | null
  readonly protocol: string | null
  /** Id of the member that assigns the partitions. */
  readonly leader: string
  /** Tells the consumer group's leader to keep the current assignment, and only watch the members' topics. */
  readonly skipAssignment: boolean
  /** All members of the consumer group. Only its leader receives them. */
  readonly members: readonly {
    readonly memberId: string
    readonly instanceId: string | null
    readonly metadata: Uint8Array
  }[]
}

/** The member identity and generation that a request claims. */
export interface MemberPosition {
  readonly memberId: string
  readonly instanceId: string | null
  readonly generation: number
}

export interface SyncRequest extends MemberPosition {
  /** Null if the client did not send the protocol type. */
  readonly protocolType: string | null
  readonly protocol: string | null
  /** Each member's assignment. Only the consumer group's leader sends them. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[]
}

export interface SyncResponse {
  readonly error: KafkaError
  readonly protocolType: string | null
  readonly protocol: string | null
  readonly assignment: Uint8Array
}

export const NOTHING: Uint8Array = new Uint8Array(0)
/** Maximum pending join requests, and sync requests, per member. Beyond that, the oldest gets REBALANCE_IN_PROGRESS. */
const WAITING_MAX = 4

export class GroupMember {
  readonly id: string
  request: JoinRequest
  assignment: Uint8Array = NOTHING
  /** When the member's session expires unless it sends another request. */
  #sessionDeadlineMs: number
  /** Callbacks of pending join requests. A client that retries has several, and all get the same response. */
  #joined: ((answer: JoinResponse) => void)[] = []
  #synced: ((answer: SyncResponse) => void)[] = []

  constructor(id: string, request: JoinRequest, nowMs: number) {
    this.id = id
    this.request = request
    this.#sessionDeadlineMs = nowMs + request.sessionTimeoutMs
  }

  get isJoining(): boolean {
    return this.#joined.length > 0
  }

  get isSyncing(): boolean {
    return this.#synced.length > 0
  }

  /** When the member's session expires. It never expires while a join or sync request is pending. */
  get lostMs(): number {
    return this.isJoining || this.isSyncing ? Number.POSITIVE_INFINITY : this.#sessionDeadlineMs
  }

  noteActivity(nowMs: number): void {
    this.#sessionDeadlineMs = nowMs + this.request.sessionTimeoutMs
  }

  metadataFor(protocol: string): Uint8Array {
    return this.request.protocols.find(({ name }) => name === protocol)?.metadata ?? NOTHING
  }

  /** Whether a join request has the same protocols and metadata as the member's previous one. */
  hasSameProtocols({ protocols }: JoinRequest): boolean {
    const known = this.request.protocols
    const isSame = ({ name, metadata }: GroupProtocol, at: number): boolean =>
      known[at]?.name === name && Buffer.compare(known[at].metadata, metadata) === 0
    return known.length === protocols.length && protocols.every(isSame)
  }

  waitForGeneration(answer: (answer: JoinResponse) => void): void {
    this.#joined.push(answer)
    if (this.#joined.length > WAITING_MAX) this.#joined.shift()!(refusedJoin(KafkaError.REBALANCE_IN_PROGRESS, this.id))
  }

  waitForAssignment(answer: (answer: SyncResponse) => void): void {
    this.#synced.push(answer)
    if (this.#synced.length > WAITING_MAX) this.#synced.shift()!(refusedSync(KafkaError.REBALANCE_IN_PROGRESS))
  }

  answerJoin(answer: JoinResponse, nowMs: number): void {
    const joined = this.#joined
    this.#joined = []
    this.noteActivity(nowMs)
    for (const respond of joined) respond(answer)
  }

  answerSync(answer: SyncResponse, nowMs: number): void {
    const synced = this.#synced
    this.#synced = []
    this.noteActivity(nowMs)
    for (const respond of synced) respond(answer)
  }

  /** Fails the member's pending join and sync requests. */
  refuse(error: KafkaError): void {
    const joined = this.#joined
    const synced = this.#synced
    this.#joined = []
    this.#synced = []
    for (const respond of joined) respond(refusedJoin(error, this.id))
    for (const respond of synced) respond(refusedSync(error))
  }
}

export function refusedJoin(error: KafkaError, memberId: string): JoinResponse {
  const noLeader = { leader: '', skipAssignment: false, members: [] }
  return { error, memberId, generation: -1, protocolType: null, protocol: null, ...noLeader }
}

export function refusedSync(error: KafkaError): SyncResponse {
  return { error, protocolType: null, protocol: null, assignment: NOTHING }
}
