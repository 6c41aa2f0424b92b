/**
 * Transfers leaderships away after the process has stalled. A process that was suspended, or whose event loop was
 * blocked, for an election timeout may stall again. Its leaderships move to up-to-date followers, a few at a time.
 */
import type { GroupReplica } from '../replica/group-replica.ts'
import type { HostServices } from '../replica/host-services.ts'
import { HandOver } from './hand-over.ts'

/** Event loop stalls shorter than this are normal on a busy machine, however short the election timeout. */
const STALL_MS_MIN = 1_000
/**
 * Maximum concurrent leadership transfers away from a stalling node. Hundreds at once would stall the receiving node,
 * which would then shed its leaderships too.
 */
const HAND_OVERS_MAX = 16

export class LoopHealth {
  readonly #services: HostServices
  readonly #replicas: () => Iterable<GroupReplica>
  readonly #handOver: HandOver
  /** Leadership transfers in progress, with their deadlines. */
  readonly #inProgress = new Map<GroupReplica, number>()
  #toHandOver: GroupReplica[] = []
  #lastMs: number

  constructor(services: HostServices, replicas: () => Iterable<GroupReplica>) {
    this.#services = services
    this.#replicas = replicas
    this.#handOver = new HandOver(services.clock, services.isConnected)
    this.#lastMs = services.clock.monotonicMs()
  }

  /** Detects event loop stalls. Call several times per heartbeat interval, even while no Raft group ticks. */
  check(): void {
    const { clock, lateness } = this.#services
    const nowMs = clock.monotonicMs()
    const stallMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    if (stallMs >= Math.max(lateness.timeoutMs, STALL_MS_MIN)) this.#handleStall(stallMs)
    this.#handOverSome(nowMs)
  }

  #handleStall(stallMs: number): void {
    const { report } = this.#services
    // A slow disk stalls the event loop during checkpoints, and other nodes may be just as slow. Let disk-health.ts
    // decide whether to transfer leaderships.
    if (this.#services.disks.isSlowHere) {
      report({ level: 'warn', message: `the event loop stalled for ${Math.round(stallMs)} ms, with a slow disk` })
      return
    }
    this.#toHandOver = [...this.#replicas()].filter(({ leadership }) => leadership.role === 'leader')
    report({
      level: 'error',
      message: `the event loop stalled for ${Math.round(stallMs)} ms: ${this.#toHandOver.length} leaderships are handed over`,
    })
  }

  #handOverSome(nowMs: number): void {
    for (const [replica, untilMs] of this.#inProgress) {
      const hasSuccessor = replica.leaderNode !== 0 && replica.leaderNode !== this.#services.nodeId
      if (hasSuccessor || nowMs >= untilMs) this.#inProgress.delete(replica)
    }
    while (this.#inProgress.size < HAND_OVERS_MAX && this.#toHandOver.length > 0) {
      const replica = this.#toHandOver.shift()!
      if (this.#handOver.start(replica))
        this.#inProgress.set(replica, nowMs + this.#services.timing.electionTimeoutMinMs)
    }
  }
}
