/**
 * Repairs one replica's log from its peers, for as long as it has unreadable ranges (holes).
 *
 * Needs no leader: every connected replica is tried in turn. If none can help, they are retried with exponential
 * backoff, and immediately when a node reconnects. The log is changed only by patches, which restore its original
 * entries, or put fillers in the place of abandoned ones.
 */
import { type GroupLog, type Hole, type LogPosition, positionAfter } from '@millrace/log-store'
import type { HoleRange, LogIndex, ReplicaId } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import { fillerFrames } from '../group/filler-frames.ts'
import type { GroupDamage } from '../group/group-handle.ts'
import { abandonedAt } from '../group/losses.ts'
import type { FrameAnswer, FrameRequest } from '../peers/frame-calls.ts'
import type { AbandonedEntries } from '../repair/abandoned-entries.ts'
import type { PeerReplica } from '../repair/damage-abandonment.ts'
import { type FetchEnd, fetchCommittedParts, fetchHole, type HoleFetchOptions } from '../repair/hole-fetch.ts'
import type { GroupReplica } from './group-replica.ts'

/** Backoff range between repair attempts, each of which tries all peers. */
const RETRY_MS_MIN = 200
const RETRY_MS_MAX = 30_000
/** Backoff after a peer responds `busy`. */
const BUSY_MS = 50
/** Maximum consecutive `busy` responses from one peer before trying the next. */
const BUSY_ANSWERS_MAX = 20
/** Maximum reads waiting for a repair. Further ones fail immediately. */
const REPAIR_WAITERS_MAX = 4_096
/** Maximum fillers in one patch, which is about 2 MiB. */
const FILLERS_MAX = 16_384

interface Waiter {
  readonly index: LogIndex
  readonly timer: { cancel(): void }
  readonly settle: (isReadable: boolean) => void
}

export class HoleRepair {
  readonly #replica: GroupReplica
  /** The unreadable ranges last reported to the core. */
  #holes: readonly HoleRange[]
  #running = false
  #closed = false
  #pause: { readonly timer: { cancel(): void }; readonly end: () => void } | undefined
  #waiters: Waiter[] = []
  /** Each peer's last reason for not supplying frames. */
  readonly #refusals = new Map<ReplicaId, FetchEnd>()
  #framesRepaired = 0
  #lastSource = 0
  /** When this leader first and most recently needed an unreadable entry. */
  #missed: { readonly sinceMs: number; lastMs: number } | undefined

  constructor(replica: GroupReplica) {
    this.#replica = replica
    this.#holes = rangesOf(replica.storedLog)
  }

  /** Starts repairing the damage found when the Raft group was opened. */
  start(): void {
    for (const hole of this.#holes) this.#reportHole(hole)
    this.repairIfNeeded()
  }

  get isNeeded(): boolean {
    return this.#holes.length > 0
  }

  get isFilling(): boolean {
    return !this.#closed && this.#nextToFill() !== undefined
  }

  /** Repair progress. Undefined if the log has no damage and nothing was repaired. */
  get status(): GroupDamage | undefined {
    if (!this.isNeeded && this.#framesRepaired === 0) return undefined
    const entriesMissing = this.#holes.reduce((sum, { first, last }) => sum + last - first + 1, 0)
    const repaired = { framesRepaired: this.#framesRepaired, lastSource: this.#lastSource }
    return { holes: this.#holes, entriesMissing, ...repaired }
  }

  /** Checks the log for new damage, and starts or wakes the repair. */
  repairIfNeeded(): void {
    if (this.#closed) return
    this.#updateHoles()
    if (!this.isNeeded) return
    if (this.#running) this.#wake()
    else this.#begin()
  }

  /**
   * Starts or wakes the repair only if the log's holes have changed. Otherwise two damaged replicas would cancel each
   * other's backoff with every request.
   */
  repairNewDamage(): void {
    if (!areSame(rangesOf(this.#replica.storedLog), this.#holes)) this.repairIfNeeded()
  }

  /** Retries the repair immediately if the reconnected node has a replica. */
  nodeConnected(node: number): void {
    if (this.isNeeded && this.#replica.peers.some(peer => peer.node === node)) this.#wake()
  }

  /** Resolves with true when a damaged entry is readable again, or with false after at most an election timeout. */
  async whenReadable(index: LogIndex): Promise<boolean> {
    this.repairIfNeeded()
    if (!covers(this.#holes, index)) return true
    if (this.#closed || this.#waiters.length >= REPAIR_WAITERS_MAX) return false
    return await new Promise<boolean>(resolve => {
      const settle = (isReadable: boolean): void => {
        waiter.timer.cancel()
        this.#waiters = this.#waiters.filter(each => each !== waiter)
        resolve(isReadable)
      }
      const { clock, timing } = this.#replica.services
      const waiter: Waiter = { index, settle, timer: clock.setTimer(timing.electionTimeoutMinMs, () => settle(false)) }
      this.#waiters.push(waiter)
    })
  }

  /** Called when a needed entry is unreadable. A leader that cannot fetch it from a peer eventually steps down. */
  missed(): void {
    this.repairIfNeeded()
    const { leadership, services } = this.#replica
    if (leadership.role !== 'leader') return
    const nowMs = services.clock.monotonicMs()
    const continues = this.#missed !== undefined && nowMs - this.#missed.lastMs < services.timing.electionTimeoutMinMs
    this.#missed = { sinceMs: continues ? this.#missed!.sinceMs : nowMs, lastMs: nowMs }
  }

  /**
   * Whether a leader has lacked an entry for an election timeout while another voter may have it: a reachable one whose
   * log extends past the holes, and that has not reported the same damage.
   */
  isStuck(): boolean {
    if (this.#missed === undefined || !this.isNeeded) return false
    const { services, peers, configuration, stepper } = this.#replica
    const { electionTimeoutMinMs } = services.timing
    if (this.#missed.lastMs - this.#missed.sinceMs < electionTimeoutMinMs) return false
    if (services.clock.monotonicMs() - this.#missed.lastMs > electionTimeoutMinMs) return false
    const pastHole = stepper.status().peers.filter(({ match }) => match >= this.#holes.at(-1)!.last)
    const mayHelp = (replica: ReplicaId): boolean => {
      const refusal = this.#refusals.get(replica)
      return refusal !== 'damaged' && refusal !== 'differs' && pastHole.some(({ id }) => id === replica)
    }
    return peers.some(
      ({ replica, node }) => configuration.voters.includes(replica) && services.isConnected(node) && mayHelp(replica),
    )
  }

  /** Resets the step-down timer for unreadable entries after a role or term change. */
  leadershipChanged(): void {
    this.#missed = undefined
  }

  close(): void {
    this.#closed = true
    this.#wake()
    for (const waiter of this.#waiters) waiter.settle(false)
  }

  /** Reports the log's current unreadable ranges to the core. */
  #updateHoles(): void {
    const holes = rangesOf(this.#replica.storedLog)
    const before = this.#holes
    if (areSame(holes, before)) return
    this.#holes = holes
    this.#replica.inbox.input({ type: 'holesFound', holes })
    for (const hole of holes) if (!before.some(known => contains(known, hole))) this.#reportHole(hole)
    for (const waiter of this.#waiters) if (!covers(holes, waiter.index)) waiter.settle(true)
    if (holes.length === 0) this.#missed = undefined
  }

  #begin(): void {
    this.#running = true
    const ended = (error?: unknown): void => {
      this.#running = false
      if (error !== undefined) this.#replica.report('error', `the log repair failed: ${String(error)}`)
      // New damage may have been found while the repair was finishing.
      else if (this.isNeeded && !this.#closed) this.#begin()
    }
    this.#run().then(() => ended(), ended)
  }

  async #run(): Promise<void> {
    for (let delayMs = RETRY_MS_MIN; this.isNeeded && !this.#closed; ) {
      const isBetter = await this.#replica.services.repairs.run(() => this.#round())
      if (isBetter) delayMs = RETRY_MS_MIN
      else if (this.isNeeded && !this.#closed) {
        this.#replica.state.holesUnrepairable(rangesOf(this.#replica.storedLog))
        await this.#sleep(delayMs)
        delayMs = Math.min(2 * delayMs, RETRY_MS_MAX)
      }
      this.#updateHoles()
    }
  }

  /**
   * Fills the abandoned holes. Asks every peer for every other hole, and then for the committed parts of the holes that
   * no peer could supply whole.
   *
   * @returns whether another round is worth starting at once
   */
  async #round(): Promise<boolean> {
    const { losses } = this.#replica.state
    await this.#fill()
    const repairedBefore = this.#framesRepaired
    const { storedLog, peers, stepper, services } = this.#replica
    const abandoned = this.#replica.state.abandonedEntries()
    const commonHoles: Hole[] = []
    for (const hole of storedLog.holes)
      if ((await this.#fetchWhole(hole, abandoned)) === peers.length) commonHoles.push(hole)
    for (const peer of peers) {
      for (const hole of storedLog.holes) {
        const isSourceLeader = peer.node === this.#replica.leaderNode
        const repair = { commit: stepper.storedCommit, featureLevel: services.featureLevel(), isSourceLeader }
        await this.#fetch(peer, hole, options => fetchCommittedParts({ ...options, abandoned }, hole, repair))
      }
    }
    if (this.#framesRepaired > repairedBefore || losses !== this.#replica.state.losses) return true
    // Fail the reads of holes that every peer has too, so that their callers do not time out.
    const unrepairable = rangesOf({ holes: commonHoles })
    for (const waiter of this.#waiters) if (covers(unrepairable, waiter.index)) waiter.settle(false)
    return false
  }

  async #fill(): Promise<void> {
    const { storedLog, stepper, group } = this.#replica
    for (let next = this.#nextToFill(); next !== undefined && !this.#closed; next = this.#nextToFill()) {
      const { before } = next.hole
      const frames = fillerFrames(group, next.hole, next.givenUpAt, FILLERS_MAX)
      const last = positionAfter(frames.at(-1)!)
      if (!(await storedLog.patch(frames, last)) || this.#closed) return
      stepper.filled(frames, before.term)
      this.#updateHoles()
      this.#replica.report('warn', `${textOf({ before, last })} are abandoned, and replaced by fillers`)
    }
  }

  /** The first abandoned hole that can be filled. One that may hold the configuration in force must stay visible. */
  #nextToFill(): { readonly hole: Hole; readonly givenUpAt: LogIndex } | undefined {
    const { storedLog, stepper, state, configurationIndex } = this.#replica
    if (state.losses.ranges.length === 0) return undefined
    const { commit, hidesConfiguration } = stepper.status()
    if (hidesConfiguration) return undefined
    for (const hole of storedLog.holes) {
      const givenUpAt = abandonedAt(state.losses, hole)
      const hasConfiguration = hole.before.index < configurationIndex && configurationIndex <= hole.last.index
      if (givenUpAt !== undefined && hole.last.index <= commit && !hasConfiguration) return { hole, givenUpAt }
    }
    return undefined
  }

  /**
   * Asks the peers in turn for all entries of a hole.
   * @returns the number of peers whose copy was damaged too
   */
  async #fetchWhole(hole: Hole, abandoned: AbandonedEntries): Promise<number> {
    let damagedCopies = 0
    for (const peer of this.#replica.peers) {
      const end = await this.#fetch(peer, hole, options => fetchHole({ ...options, abandoned }, hole))
      if (end === 'repaired' || end === 'gone') break
      if (end === 'damaged') damagedCopies += 1
      this.#refusals.set(peer.replica, end)
    }
    return damagedCopies
  }

  async #fetch<T>(
    { replica, node }: PeerReplica,
    hole: Hole,
    fetch: (options: HoleFetchOptions) => Promise<T>,
  ): Promise<T | 'absent'> {
    const { storedLog: log, services } = this.#replica
    if (this.#closed || !services.isConnected(node)) return 'absent'
    try {
      return await fetch({
        log,
        source: { ask: request => this.#ask(replica, node, request) },
        patched: (frames, before) => this.#patched(node, frames, before),
      })
    } catch (error) {
      if (!this.#closed) {
        this.#replica.reportOnce('warn', `node ${node} could not supply ${textOf(hole)}: ${String(error)}`)
      }
      return 'absent'
    }
  }

  async #ask(
    replica: ReplicaId,
    node: number,
    { first, last, bytesMax }: Pick<FrameRequest, 'first' | 'last' | 'bytesMax'>,
  ): Promise<FrameAnswer> {
    const { group, replicaId, services } = this.#replica
    const { index, term, chain } = last
    const envelope = { group, from: replicaId, to: replica }
    for (let busy = 0; busy < BUSY_ANSWERS_MAX && !this.#closed; busy++) {
      await services.repairs.grant(bytesMax)
      const answer = await services.fetchFrames(node, { ...envelope, first, last: { index, term, chain }, bytesMax })
      if (answer.status !== 'busy') return answer
      await this.#sleep(BUSY_MS)
    }
    return { status: 'busy' }
  }

  #patched(node: number, frames: readonly Frame[], before: LogPosition): void {
    if (this.#closed) return
    const { traffic } = this.#replica.services.repairs
    const [first, last] = [frames[0]!.header.index, frames.at(-1)!.header.index]
    this.#framesRepaired += frames.length
    this.#lastSource = node
    traffic.framesRepaired += frames.length
    for (const { bytes } of frames) traffic.bytesRepaired += bytes.length
    this.#replica.stepper.filled(frames, before.term)
    for (const frame of frames) this.#takeConfiguration(frame)
    this.#updateHoles()
    this.#replica.report('info', `entries ${first} to ${last} are repaired from node ${node}`)
  }

  /**
   * Adopts the configuration of a repaired entry that the state already covers, because it will not be applied again.
   */
  #takeConfiguration(frame: Frame): void {
    const { kind, index } = frame.header
    if (kind !== FrameKind.configuration || index > this.#replica.applier.applied) return
    this.#replica.configurationCommitted(decodeGroupConfiguration(framePayload(frame)), index)
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise(resolve => {
      const end = (): void => {
        this.#pause?.timer.cancel()
        this.#pause = undefined
        resolve()
      }
      this.#pause = { end, timer: this.#replica.services.clock.setTimer(delayMs, end) }
    })
  }

  #wake(): void {
    this.#pause?.end()
  }

  #reportHole({ first, last }: HoleRange): void {
    this.#replica.report(
      'error',
      `entries ${first} to ${last} cannot be read from the disk; they are fetched from other replicas`,
    )
  }
}

function rangesOf({ holes }: Pick<GroupLog, 'holes'>): readonly HoleRange[] {
  return holes.map(({ before, last }) => ({ first: before.index + 1, last: last.index }))
}

function covers(holes: readonly HoleRange[], index: LogIndex): boolean {
  return holes.some(({ first, last }) => first <= index && index <= last)
}

function contains(outer: HoleRange, inner: HoleRange): boolean {
  return outer.first <= inner.first && inner.last <= outer.last
}

function areSame(a: readonly HoleRange[], b: readonly HoleRange[]): boolean {
  return a.length === b.length && a.every(({ first, last }, i) => first === b[i]!.first && last === b[i]!.last)
}

function textOf({ before, last }: Hole): string {
  return `entries ${before.index + 1} to ${last.index}`
}
