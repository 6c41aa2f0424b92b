/**
 * Transfers leaderships away while the disk is stuck. A leader whose disk has not finished a write for an election
 * timeout cannot acknowledge anything. It transfers to a follower whose disk is known to be clearly faster, and stops
 * ticking, so that the others hold an election if the transfer fails.
 *
 * If no disk is faster, it keeps leading: another leader would be as slow, and each election costs two more writes.
 */
import type { GroupReplica } from '../replica/group-replica.ts'
import type { HostServices } from '../replica/host-services.ts'
import { HandOver } from './hand-over.ts'

/** Minimum interval between warnings that all nodes' disks are slow. */
const REPORT_MS = 60_000
/** The election timeouts without a check that mean a pause. The peers have elected other leaders by then. */
const PAUSE_TIMEOUTS = 2

export class DiskHealth {
  readonly #services: HostServices
  readonly #replicas: () => Iterable<GroupReplica>
  readonly #handOver: HandOver
  /** Replicas that have started a leadership transfer since the disk got stuck. */
  readonly #leaving = new Set<GroupReplica>()
  /**
   * A leader with a stuck disk tests its peers' disks by replicating an entry. This maps each peer to the time of its
   * last test, measured from the start of the stall.
   */
  readonly #probedAfterMs = new Map<number, number>()
  #reportAtMs = Number.NEGATIVE_INFINITY
  /** When the process last resumed after a pause, and when it last checked its disk. */
  #resumedMs = Number.NEGATIVE_INFINITY
  #checkedMs = Number.POSITIVE_INFINITY

  constructor(services: HostServices, replicas: () => Iterable<GroupReplica>) {
    this.#services = services
    this.#replicas = replicas
    this.#handOver = new HandOver(services.clock, services.isConnected)
  }

  /** Checks whether the disk is stuck. Call several times per heartbeat interval. */
  check(): void {
    const { timing, lateness, disks } = this.#services
    const stuckMs = this.#withoutPauses(disks.observe())
    // On a late node each step of a write waits for the event loop, so only a disk that finishes nothing is stuck.
    const isStuck = !lateness.isLate || Math.min(stuckMs, disks.silentMs) >= lateness.timeoutMs
    if (stuckMs < timing.electionTimeoutMinMs) this.#recovered()
    else if (isStuck) this.#transferLeaderships(stuckMs)
  }

  /** @returns false for a leader with a stuck disk that is waiting for its successor to be elected */
  mayTick(replica: GroupReplica): boolean {
    return replica.leadership.role !== 'leader' || !this.#leaving.has(replica)
  }

  /** A write that was running when the process was paused says nothing about the disk. */
  #withoutPauses(stuckMs: number): number {
    const { clock, timing } = this.#services
    const nowMs = clock.monotonicMs()
    if (nowMs - this.#checkedMs >= PAUSE_TIMEOUTS * timing.electionTimeoutMinMs) this.#resumedMs = nowMs
    this.#checkedMs = nowMs
    return Math.min(stuckMs, nowMs - this.#resumedMs)
  }

  #recovered(): void {
    this.#probedAfterMs.clear()
    if (this.#leaving.size === 0) return
    this.#leaving.clear()
    this.#services.report({ level: 'info', message: 'the disk writes again' })
  }

  #transferLeaderships(stuckMs: number): void {
    const better = this.#services.disks.betterThan(stuckMs)
    const before = this.#leaving.size
    let stays = false
    for (const replica of this.#replicas()) {
      if (replica.leadership.role !== 'leader' || this.#leaving.has(replica)) continue
      if (better.size > 0 && this.#handOver.start(replica, node => better.has(node))) this.#leaving.add(replica)
      else {
        stays = true
        this.#probeDisks(replica, stuckMs)
      }
    }
    if (before === 0 && this.#leaving.size > 0) this.#report('error', stuckMs, 'leaderships are handed over')
    else if (stays && this.#leaving.size === 0) this.#reportStay(stuckMs)
  }

  /** Appends a no-op to measure the followers' disks, unless recent measurements exist. */
  #probeDisks(replica: GroupReplica, stuckMs: number): void {
    const { disks, isConnected } = this.#services
    const nodes = replica.configuration.voters
      .filter(voter => voter !== replica.replicaId)
      .map(voter => replica.places.nodeOf(voter))
    // Probe a peer's disk again whenever the local disk has been stuck twice as long as at the last probe. By then even
    // a slow disk may be better.
    const isKnown = (node: number): boolean => stuckMs < 2 * (this.#probedAfterMs.get(node) ?? 0)
    const unknown = nodes.filter(node => isConnected(node) && !disks.isMeasuring(node) && !isKnown(node))
    if (unknown.length === 0 || !replica.proposals.proposeNoop()) return
    for (const node of nodes) this.#probedAfterMs.set(node, stuckMs)
  }

  #reportStay(stuckMs: number): void {
    const nowMs = this.#services.clock.monotonicMs()
    // Delay the warning, because responses to the disk probes may still be in flight.
    if (nowMs < this.#reportAtMs || stuckMs < this.#services.timing.electionTimeoutMinMs * 1.25) return
    this.#reportAtMs = nowMs + REPORT_MS
    this.#report('warn', stuckMs, 'leaderships stay here, since no other disk is known to be better')
  }

  #report(level: 'warn' | 'error', stuckMs: number, what: string): void {
    const message = `the disk has not finished a write for ${Math.round(stuckMs)} ms: ${what}`
    this.#services.report({ level, message })
  }
}
