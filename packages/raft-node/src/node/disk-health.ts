/**
 * Gives up leaderships while the disk is stuck. A leader whose disk has not finished a write for an election timeout cannot
 * acknowledge anything. It hands over to a follower whose disk is known to be clearly better, and stops ticking, so that the
 * others elect one if that fails.
 *
 * Where no disk is better it goes on leading: another leader would be as slow, and each election takes two more writes.
 */
import type { GroupReplica } from '../replica/group-replica.ts'
import type { HostServices } from '../replica/host-services.ts'
import { HandOver } from './hand-over.ts'

/** That the disks of all nodes are slow is reported at most once in this time. */
const REPORT_MS = 60_000

export class DiskHealth {
  readonly #services: HostServices
  readonly #replicas: () => Iterable<GroupReplica>
  readonly #handOver: HandOver
  /** Replicas that have handed over since the disk got stuck. */
  readonly #leaving = new Set<GroupReplica>()
  /** Nodes that got an entry since then, to show how fast their disks are: for how long this one was stuck by then. */
  readonly #askedAfterMs = new Map<number, number>()
  #reportAtMs = Number.NEGATIVE_INFINITY

  constructor(services: HostServices, replicas: () => Iterable<GroupReplica>) {
    this.#services = services
    this.#replicas = replicas
    this.#handOver = new HandOver(services.clock, services.isConnected)
  }

  /** To be called several times per heartbeat interval. */
  check(): void {
    const stuckMs = this.#services.disks.observe()
    if (stuckMs >= this.#services.timing.electionTimeoutMinMs) this.#giveAway(stuckMs)
    else this.#recovered()
  }

  /** @returns false for a leader that has handed over, and waits until another one is elected */
  mayTick(replica: GroupReplica): boolean {
    return replica.leadership.role !== 'leader' || !this.#leaving.has(replica)
  }

  #recovered(): void {
    this.#askedAfterMs.clear()
    if (this.#leaving.size === 0) return
    this.#leaving.clear()
    this.#services.report({ level: 'info', message: 'the disk writes again' })
  }

  #giveAway(stuckMs: number): void {
    const better = this.#services.disks.betterThan(stuckMs)
    const before = this.#leaving.size
    let stays = false
    for (const replica of this.#replicas()) {
      if (replica.leadership.role !== 'leader' || this.#leaving.has(replica)) continue
      if (better.size > 0 && this.#handOver.start(replica, node => better.has(node))) this.#leaving.add(replica)
      else {
        stays = true
        this.#ask(replica, stuckMs)
      }
    }
    if (before === 0 && this.#leaving.size > 0) this.#report('error', stuckMs, 'leaderships are handed over')
    else if (stays && this.#leaving.size === 0) this.#reportStay(stuckMs)
  }

  /** Appends an empty entry if that may show which of the other disks work. */
  #ask(replica: GroupReplica, stuckMs: number): void {
    const { disks, isConnected } = this.#services
    const nodes = replica.configuration.voters
      .filter(voter => voter !== replica.replicaId)
      .map(voter => replica.places.nodeOf(voter))
    // An answer counts until this disk has been stuck twice as long. By then a slower disk may be the better one.
    const isKnown = (node: number): boolean => stuckMs < 2 * (this.#askedAfterMs.get(node) ?? 0)
    const unknown = nodes.filter(node => isConnected(node) && !disks.isAsked(node) && !isKnown(node))
    if (unknown.length === 0 || !replica.proposals.proposeNothing()) return
    for (const node of nodes) this.#askedAfterMs.set(node, stuckMs)
  }

  #reportStay(stuckMs: number): void {
    const nowMs = this.#services.clock.monotonicMs()
    // The answers of the others may be on their way.
    if (nowMs < this.#reportAtMs || stuckMs < this.#services.timing.electionTimeoutMinMs * 1.25) return
    this.#reportAtMs = nowMs + REPORT_MS
    this.#report('warn', stuckMs, 'leaderships stay here, since no other disk is known to be better')
  }

  #report(level: 'warn' | 'error', stuckMs: number, what: string): void {
    const message = `the disk has not finished a write for ${Math.round(stuckMs)} ms: ${what}`
    this.#services.report({ level, message })
  }
}
