/**
 * Finds peers whose logs have another history than this replica's, as after a data folder was put back unnoticed.
 *
 * Either side may be wrong, so the two only stop listening to each other: no acknowledgement, vote or heartbeat of one counts
 * for the other. The follower gives up once the leader has committed a further entry without it. That takes a majority whose
 * chains equal the leader's.
 */
import type { AppendResponse, LogIndex, Message, ReplicaId } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import type { LogTail } from '../consensus/log-tail.ts'
import type { EntryPayload } from '../group/entry-frame.ts'
import type { GroupMessage } from '../peers/transport.ts'
import type { GroupReplica } from './group-replica.ts'

export class ForkWatch {
  readonly #replica: GroupReplica
  readonly #tail: LogTail
  /** The end of this log when the fork was found, by peer. */
  readonly #forks = new Map<ReplicaId, LogIndex>()

  constructor(replica: GroupReplica, tail: LogTail) {
    this.#replica = replica
    this.#tail = tail
  }

  has(peer: ReplicaId): boolean {
    return this.#forks.has(peer)
  }

  /** Checks a peer's message when it arrives. @returns whether it may be stepped */
  admits({ message, chain, fork }: GroupMessage): boolean {
    const { from } = message
    if (fork === 'outvoted')
      this.#replica.halt(`its log has forked from that of replica ${from}, which has the majority`, 'forked')
    else if (fork === 'found') this.#found(from, 'it has reported that')
    else if (message.type === 'appendResponse' && this.#isForeign(message, chain))
      this.#found(from, `it has acknowledged another entry ${message.index}`)
    if (fork !== undefined) return false
    return !this.#ignores(message)
  }

  /** Compares a leader's message with this log, just before it is stepped. @returns whether it may be stepped */
  fits(message: Extract<Message<EntryPayload>, { type: 'append' | 'heartbeat' }>): boolean {
    const { leadership, stepper } = this.#replica
    const { from, term } = message
    if (leadership.role === 'leader' && term === leadership.term) this.#found(from, `both lead term ${term}`)
    else if (message.type === 'append') {
      const index = this.#tail.forkIn(message, stepper.commit)
      // The core must answer a deposed leader with the newer term.
      if (index !== undefined && term >= stepper.status().term) this.#found(from, `entry ${index} differs`)
    }
    return !this.#ignores(message)
  }

  /** Adds to a message what the receiver needs to find a fork. @returns undefined if it must not be sent */
  outgoing(message: Message<Frame>): GroupMessage | undefined {
    const { group, leadership, stepper, proposals } = this.#replica
    const foundAt = this.#forks.size === 0 ? undefined : this.#forks.get(message.to)
    if (foundAt !== undefined) {
      if (message.type !== 'heartbeat') return undefined
      if (this.#tail.lastIndex <= foundAt) proposals.proposeNoop()
      return { group, message: { ...message, commit: 0 }, fork: stepper.commit > foundAt ? 'outvoted' : 'found' }
    }
    if (message.type !== 'appendResponse' || message.rejected || message.index === 0) return { group, message }
    // A later leader may have replaced the acknowledged entry, and with it the chain.
    if (message.term < leadership.term) return undefined
    const chain = this.#tail.chainAt(message.index)
    return chain === undefined ? { group, message } : { group, message, chain }
  }

  /** Whether a follower acknowledges an entry that this leader does not have. */
  #isForeign({ rejected, term, index }: AppendResponse, chain: number | undefined): boolean {
    const { leadership } = this.#replica
    if (rejected || leadership.role !== 'leader' || term !== leadership.term) return false
    if (index > this.#tail.lastIndex) return true
    return chain !== undefined && chain !== (this.#tail.chainAt(index) ?? chain)
  }

  /** Whether the sender's log has forked. A leader is told so, since it may not know yet. */
  #ignores({ type, from, term }: Message<EntryPayload>): boolean {
    if (!this.#forks.has(from)) return false
    if (type !== 'append' && type !== 'heartbeat') return true
    const { group, replicaId, places, services } = this.#replica
    const refusal = { type: 'appendResponse', from: replicaId, to: from, term, rejected: true } as const
    const message = { ...refusal, index: 0, hintIndex: 0, hintTerm: 0 }
    services.post(places.nodeOf(from), { group, message, fork: 'found' })
    this.#replica.requestTurn()
    return true
  }

  #found(peer: ReplicaId, evidence: string): void {
    if (this.#forks.has(peer)) return
    this.#forks.set(peer, this.#tail.lastIndex)
    const { places } = this.#replica
    const message = `the log of replica ${peer} on node ${places.nodeOf(peer)} has forked from this one: ${evidence}. The two ignore each other, and the one without a majority halts`
    this.#replica.report('error', message)
    this.#replica.wake()
  }
}
