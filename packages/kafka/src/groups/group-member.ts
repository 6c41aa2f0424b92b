/** A member of a classic group, and what it is told. */
import { KafkaError } from '../messages/error-codes.ts'

/** A way to divide partitions that the member knows, with what the member says for it. */
export interface GroupProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

export interface JoinRequest {
  /** '': a new one. */
  readonly memberId: string
  /** The member keeps its partitions when it comes back under this name. */
  readonly instanceId: string | null
  readonly clientId: string
  readonly address: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  readonly protocolType: string
  readonly protocols: readonly GroupProtocol[]
  /** Whether a new member is told its id first, and joins with it. Otherwise one that tries again counts twice for a while. */
  readonly needsId: boolean
  /** Whether it can be told that it leads and that the partitions are divided already. */
  readonly maySkipAssignment: boolean
}

export interface JoinAnswer {
  readonly error: KafkaError
  readonly memberId: string
  readonly generation: number
  readonly protocolType: string | null
  readonly protocol: string | null
  /** The member that divides the partitions. */
  readonly leader: string
  /** The leader is not to divide the partitions: it only watches the topics of the members. */
  readonly skipAssignment: boolean
  /** All members, for the leader. */
  readonly members: readonly {
    readonly memberId: string
    readonly instanceId: string | null
    readonly metadata: Uint8Array
  }[]
}

/** Who asks, as far as the group can check it. */
export interface MemberPosition {
  readonly memberId: string
  readonly instanceId: string | null
  readonly generation: number
}

export interface SyncRequest extends MemberPosition {
  /** Null: the client does not say it. */
  readonly protocolType: string | null
  readonly protocol: string | null
  /** What each member reads, from the leader. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[]
}

export interface SyncAnswer {
  readonly error: KafkaError
  readonly protocolType: string | null
  readonly protocol: string | null
  readonly assignment: Uint8Array
}

export const NOTHING: Uint8Array = new Uint8Array(0)
/** Joins, and syncs, of one member that wait. The oldest of more is told to ask again. */
const WAITING_MAX = 4

export class GroupMember {
  readonly id: string
  request: JoinRequest
  assignment: Uint8Array = NOTHING
  /** When it is lost without another sign of life. */
  #silentMs: number
  /** Requests that wait, several where a client did not wait for the answer to the first. All get the same. */
  #joined: ((answer: JoinAnswer) => void)[] = []
  #synced: ((answer: SyncAnswer) => void)[] = []

  constructor(id: string, request: JoinRequest, nowMs: number) {
    this.id = id
    this.request = request
    this.#silentMs = nowMs + request.sessionTimeoutMs
  }

  get isJoining(): boolean {
    return this.#joined.length > 0
  }

  get isSyncing(): boolean {
    return this.#synced.length > 0
  }

  /** When the member is lost. One that waits for an answer has nothing to say. */
  get lostMs(): number {
    return this.isJoining || this.isSyncing ? Number.POSITIVE_INFINITY : this.#silentMs
  }

  noteActivity(nowMs: number): void {
    this.#silentMs = nowMs + this.request.sessionTimeoutMs
  }

  metadataFor(protocol: string): Uint8Array {
    return this.request.protocols.find(({ name }) => name === protocol)?.metadata ?? NOTHING
  }

  /** Whether it would say the same for each way to divide partitions. */
  saysTheSame({ protocols }: JoinRequest): boolean {
    const known = this.request.protocols
    const isSame = ({ name, metadata }: GroupProtocol, at: number): boolean =>
      known[at]?.name === name && Buffer.compare(known[at].metadata, metadata) === 0
    return known.length === protocols.length && protocols.every(isSame)
  }

  waitForGeneration(answer: (answer: JoinAnswer) => void): void {
    this.#joined.push(answer)
    if (this.#joined.length > WAITING_MAX) this.#joined.shift()!(refusedJoin(KafkaError.REBALANCE_IN_PROGRESS, this.id))
  }

  waitForAssignment(answer: (answer: SyncAnswer) => void): void {
    this.#synced.push(answer)
    if (this.#synced.length > WAITING_MAX) this.#synced.shift()!(refusedSync(KafkaError.REBALANCE_IN_PROGRESS))
  }

  answerJoin(answer: JoinAnswer, nowMs: number): void {
    const joined = this.#joined
    this.#joined = []
    this.noteActivity(nowMs)
    for (const tell of joined) tell(answer)
  }

  answerSync(answer: SyncAnswer, nowMs: number): void {
    const synced = this.#synced
    this.#synced = []
    this.noteActivity(nowMs)
    for (const tell of synced) tell(answer)
  }

  /** Answers what the member waits for. */
  refuse(error: KafkaError): void {
    const joined = this.#joined
    const synced = this.#synced
    this.#joined = []
    this.#synced = []
    for (const tell of joined) tell(refusedJoin(error, this.id))
    for (const tell of synced) tell(refusedSync(error))
  }
}

export function refusedJoin(error: KafkaError, memberId: string): JoinAnswer {
  const noLeader = { leader: '', skipAssignment: false, members: [] }
  return { error, memberId, generation: -1, protocolType: null, protocol: null, ...noLeader }
}

export function refusedSync(error: KafkaError): SyncAnswer {
  return { error, protocolType: null, protocol: null, assignment: NOTHING }
}
