/**
 * Gives up leaderships after the process stood still. A process that was stopped, or whose event loop was blocked, for an election
 * timeout has neglected its groups, and may do so again. It hands its leaderships to followers that have kept up, some at a time.
 */
import type { GroupReplica } from '../replica/group-replica.ts'
import type { HostServices } from '../replica/host-services.ts'
import { HandOver } from './hand-over.ts'

/** Shorter pauses are normal on a busy machine, however short the election timeout. */
const STALL_MS_MIN = 1_000
/** Each is an election. Hundreds at once would make the next node stand still, which would hand them all on. */
const HAND_OVERS_MAX = 16

export class LoopHealth {
  readonly #services: HostServices
  readonly #replicas: () => Iterable<GroupReplica>
  readonly #handOver: HandOver
  /** Hand-overs that have begun, with the time at which they have failed. */
  readonly #underWay = new Map<GroupReplica, number>()
  #toHandOver: GroupReplica[] = []
  #lastMs: number

  constructor(services: HostServices, replicas: () => Iterable<GroupReplica>) {
    this.#services = services
    this.#replicas = replicas
    this.#handOver = new HandOver(services.clock, services.isConnected)
    this.#lastMs = services.clock.monotonicMs()
  }

  /** To be called several times per heartbeat interval, also while groups do not tick. */
  check(): void {
    const { clock, timing } = this.#services
    const nowMs = clock.monotonicMs()
    const stoodMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    if (stoodMs >= Math.max(timing.electionTimeoutMinMs, STALL_MS_MIN)) this.#stoodStill(stoodMs)
    this.#handOverSome(nowMs)
  }

  #stoodStill(stoodMs: number): void {
    const { report } = this.#services
    // The process waits for its disk when it writes checkpoints. Others may do the same: disk-health.ts knows who is better.
    if (this.#services.disks.isSlowHere) {
      report({ level: 'warn', message: `the event loop stood still for ${Math.round(stoodMs)} ms, with a slow disk` })
      return
    }
    this.#toHandOver = [...this.#replicas()].filter(({ leadership }) => leadership.role === 'leader')
    report({
      level: 'error',
      message: `the event loop stood still for ${Math.round(stoodMs)} ms: ${this.#toHandOver.length} leaderships are handed over`,
    })
  }

  #handOverSome(nowMs: number): void {
    for (const [replica, untilMs] of this.#underWay) {
      const hasSuccessor = replica.leaderNode !== 0 && replica.leaderNode !== this.#services.nodeId
      if (hasSuccessor || nowMs >= untilMs) this.#underWay.delete(replica)
    }
    while (this.#underWay.size < HAND_OVERS_MAX && this.#toHandOver.length > 0) {
      const replica = this.#toHandOver.shift()!
      if (this.#handOver.start(replica)) this.#underWay.set(replica, nowMs + this.#services.timing.electionTimeoutMinMs)
    }
  }
}
