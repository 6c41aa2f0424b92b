/**
 * Quiesces one replica while its Raft group is idle: nothing to replicate or read, and no election. Quiescent replicas
 * neither tick nor exchange heartbeats; node-level heartbeats ("beats", quiet-peers.ts) replace both.
 *
 * The leader initiates. After a period with only heartbeats, once every follower has the whole log and knows that it is
 * committed, it flags its heartbeats as an offer to quiesce. A follower that agrees quiesces and flags its response.
 * Once all connected followers have agreed, and form a quorum with the leader, the leader quiesces too.
 *
 * Any other event first wakes the replica, and is handled as if heartbeats had continued: the leader counts quiescent
 * followers as active until their nodes stop responding, and a follower replays the ticks since the last beat. So
 * elections, check-quorum and leader stickiness are unaffected. ReadIndex needs real heartbeats, which wake the group.
 * A group with lease reads never quiesces.
 */
import { type GroupStatus, type Heartbeat, type Input, type Message, NONE, type ReplicaId } from '@millrace/raft-core'
import type { QuietPeers } from '../peers/quiet-peers.ts'

/** Number of turns with only ticks before the leader considers offering quiescence. */
const IDLE_TURNS = 2

export interface QuiescenceSubject {
  readonly group: number
  readonly replica: ReplicaId
  status(): GroupStatus
  /** Steps the core directly, without waking the replica from quiescence. */
  step(input: Input<never>): void
  nodeOf(replica: ReplicaId): number
  isConnected(node: number): boolean
  /** Whether the replica may quiesce: no pending request relies on ticks for its timeout. */
  mayQuiesce(): boolean
  /** Called when the replica becomes quiescent, or wakes and needs ticks again. */
  setQuiescent(quiescent: boolean): void
}

export class Quiescence {
  readonly #subject: QuiescenceSubject
  readonly #peers: QuietPeers | undefined
  /** The sender's session id for each received message that is flagged for quiescence. */
  readonly #marks = new WeakMap<Message, number>()
  #state: 'awake' | 'offering' | 'leading' | 'following' = 'awake'
  #idleTurns = 0
  /** On a leader: the followers that were offered quiescence, and those that have agreed. */
  #offered: ReplicaId[] = []
  readonly #agreed = new Set<ReplicaId>()
  /** On a follower: the node whose leader offered quiescence. */
  #leaderNode = 0

  /** @param peers undefined if the election timeout is too short for quiescence */
  constructor(subject: QuiescenceSubject, peers: QuietPeers | undefined) {
    this.#subject = subject
    this.#peers = peers
  }

  /** Whether the replica is quiescent and gets no ticks. */
  get isQuiescent(): boolean {
    return this.#state === 'leading' || this.#state === 'following'
  }

  /**
   * Whether lost messages to `node` affect this replica. They do not affect a quiescent leader without a quiescent
   * follower there.
   */
  concerns(node: number): boolean {
    if (this.#state !== 'leading' && this.#state !== 'offering') return true
    return this.#offered.some(peer => this.#subject.nodeOf(peer) === node)
  }

  /** Records the quiescence flag of a received message before it is stepped. */
  marked(message: Message, session: number): void {
    this.#marks.set(message, session)
  }

  /**
   * If an outgoing Raft message offers or accepts quiescence, returns the tag that says so: the random session id of
   * this node's process.
   */
  markFor(message: Message): number | undefined {
    if (this.#state === 'awake' || this.#state === 'leading') return undefined
    const type = this.#state === 'offering' ? 'heartbeat' : 'heartbeatResponse'
    return message.type === type && message.context === 0 ? this.#peers?.session : undefined
  }

  /** Wakes the replica before a message is stepped, unless the message is compatible with quiescence. */
  beforeStep(message: Message): void {
    const isMarked = this.#marks.has(message)
    if (message.type === 'heartbeat' && isMarked) {
      if (this.#state !== 'following') this.wake()
    } else if (message.type !== 'heartbeatResponse' || message.context !== 0 || message.lostTail === true) {
      this.wake()
    } else if (!isMarked) {
      this.#agreed.delete(message.from)
      if (this.#state === 'leading') this.wake()
    }
  }

  /** Handles a quiescence offer or acceptance after its message was stepped. */
  afterStep(message: Message): void {
    const session = this.#marks.get(message)
    if (session === undefined) return
    if (message.type === 'heartbeat') this.#consider(message, session)
    else if (message.type === 'heartbeatResponse' && this.#state === 'offering') {
      this.#agreed.add(message.from)
      this.#quiesceIfAgreed()
    }
  }

  /** Called after a turn has stepped ticks. An idle leader may then offer quiescence. */
  ticked(): void {
    this.#idleTurns += 1
    if (this.#state !== 'awake' || this.#idleTurns % IDLE_TURNS !== 0) return
    const status = this.#subject.status()
    if (status.role === 'leader' && this.#subject.mayQuiesce() && isSettled(status)) this.#offer(status)
  }

  /** Wakes the replica from quiescence. Call before stepping the event that causes the wake-up. */
  wake(): void {
    this.#idleTurns = 0
    const state = this.#state
    this.#state = 'awake'
    if (state === 'awake') return
    if (state === 'following') this.#stopFollowing()
    else this.#stopLeading(state === 'leading')
  }

  /** Unregisters a stopped replica from node-level heartbeats, without touching its core. */
  end(): void {
    const state = this.#state
    this.#state = 'awake'
    if (state === 'following') this.#peers?.unfollow(this.#leaderNode, this.#subject.group)
    else if (state !== 'awake') this.#uncover()
  }

  #offer({ peers, id, lastIndex }: GroupStatus): void {
    if (this.#peers === undefined) return
    const { group } = this.#subject
    const others = peers.filter(peer => peer.id !== id)
    const connected = others.filter(peer => this.#subject.isConnected(this.#subject.nodeOf(peer.id)))
    const upToDate = connected.every(peer => peer.match === lastIndex && peer.state === 'replicate')
    // Do not quiesce until the core has marked disconnected peers as unreachable. Quiescence stops check-quorum, so
    // they would count as reachable indefinitely.
    const ready = upToDate && others.every(peer => connected.includes(peer) || !(peer.reachable ?? peer.recentActive))
    if (!ready) return
    this.#state = 'offering'
    this.#agreed.clear()
    this.#offered = connected.map(peer => peer.id)
    for (const peer of this.#offered) this.#peers.cover(this.#subject.nodeOf(peer), group)
    this.#quiesceIfAgreed()
  }

  #quiesceIfAgreed(): void {
    if (!this.#offered.every(peer => this.#agreed.has(peer))) return
    const { id, configuration } = this.#subject.status()
    const { voters } = configuration
    const agreed = voters.filter(voter => voter === id || this.#agreed.has(voter))
    if (!agreed.includes(id) || agreed.length * 2 <= voters.length) return
    this.#state = 'leading'
    this.#confirmActive()
    this.#subject.setQuiescent(true)
  }

  /**
   * Steps a synthetic heartbeat response from each quiescent follower, so that it counts as active throughout
   * quiescence.
   */
  #confirmActive(): void {
    const { replica } = this.#subject
    const { term } = this.#subject.status()
    for (const from of this.#offered) {
      const message = { type: 'heartbeatResponse', from, to: replica, term, context: 0 } as const
      this.#subject.step({ type: 'message', message })
    }
  }

  #stopLeading(wasQuiescent: boolean): void {
    const silences = this.#uncover()
    if (!wasQuiescent) return
    const silence = Math.max(0, ...silences)
    // If a follower's node went silent during quiescence, replay the missed ticks so that check-quorum notices in time.
    if (silence > this.#peers!.silentTicks) this.#tick(silence)
    this.#subject.setQuiescent(false)
  }

  /**
   * Removes this Raft group from node-level heartbeats.
   * @returns the ticks since each follower's node last responded
   */
  #uncover(): number[] {
    return this.#offered.map(peer => this.#peers!.uncover(this.#subject.nodeOf(peer), this.#subject.group))
  }

  /** Accepts the leader's quiescence offer if this replica is idle and up to date. */
  #consider(message: Heartbeat, session: number): void {
    const status = this.#subject.status()
    const { role, leader, term, lastIndex } = status
    const follows = role === 'follower' && leader === message.from && term === message.term
    const commitsAll = message.commit === lastIndex && message.context === 0
    const agrees = follows && commitsAll && isSettled(status) && this.#subject.mayQuiesce()
    const node = this.#subject.nodeOf(message.from)
    if (!agrees || this.#peers?.follow(node, this.#subject.group, session) !== true) {
      this.wake()
      return
    }
    this.#state = 'following'
    this.#leaderNode = node
    this.#subject.setQuiescent(true)
  }

  #stopFollowing(): void {
    this.#tick(this.#peers!.unfollow(this.#leaderNode, this.#subject.group))
    this.#subject.setQuiescent(false)
  }

  #tick(ticks: number): void {
    for (let i = 0; i < ticks; i++) this.#subject.step({ type: 'tick' })
  }
}

/**
 * Whether the whole log is durable, committed and applied, with no read, transfer or configuration change in progress.
 */
function isSettled(status: GroupStatus): boolean {
  const { lastIndex, commit, applied, durableIndex, configuration, uncommittedBytes, pendingReads } = status
  const inLog = commit === lastIndex && applied === lastIndex && durableIndex === lastIndex
  const changing = configuration.votersOutgoing.length > 0 || status.leadTransferee !== NONE
  return inLog && !changing && uncommittedBytes === 0 && pendingReads === 0 && status.uncertainUntil === undefined
}
