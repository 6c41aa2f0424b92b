/**
 * Repairs the log of one replica from its peers, for as long as the log has holes.
 *
 * Needs no leader: every other replica whose node is connected is asked in turn. Where none can help they are asked again, ever
 * more rarely, and at once when a node comes back. The log is changed only by patches, which restore the entries that it had.
 */
import type { GroupLog, LogPosition } from '@millrace/log-store'
import type { HoleRange, LogIndex, ReplicaId } from '@millrace/raft-core'
import { type Frame, FrameKind, framePayload } from '@millrace/record'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import type { GroupDamage } from '../group/group-handle.ts'
import type { FrameAnswer, FrameRequest } from '../peers/frame-calls.ts'
import { type FetchEnd, fetchCommittedPart, fetchHole } from '../repair/hole-fetch.ts'
import type { GroupReplica } from './group-replica.ts'

/** Pauses between two rounds of all peers. */
const RETRY_MS_MIN = 200
const RETRY_MS_MAX = 30_000
/** A peer that is busy is asked again after this time. */
const BUSY_MS = 50
/** Of one peer, in a row. */
const BUSY_ANSWERS_MAX = 20
/** Reads that wait for a repair; further ones fail at once. */
const REPAIR_WAITERS_MAX = 4_096

interface Waiter {
  readonly index: LogIndex
  readonly timer: { cancel(): void }
  readonly settle: (isReadable: boolean) => void
}

export class HoleRepair {
  readonly #replica: GroupReplica
  /** As the core knows them. */
  #holes: readonly HoleRange[]
  #running = false
  #closed = false
  #pause: { readonly timer: { cancel(): void }; readonly end: () => void } | undefined
  #waiters: Waiter[] = []
  /** What each peer last answered instead of frames. */
  readonly #refusals = new Map<ReplicaId, FetchEnd>()
  #framesRepaired = 0
  #lastSource = 0
  /** While a leader lacks an entry: since when, and when that was last so. */
  #missed: { readonly sinceMs: number; lastMs: number } | undefined

  constructor(replica: GroupReplica) {
    this.#replica = replica
    this.#holes = rangesOf(replica.storedLog)
  }

  /** Begins with what was found when the group was opened. */
  start(): void {
    for (const hole of this.#holes) this.#reportHole(hole)
    this.repairIfNeeded()
  }

  get isNeeded(): boolean {
    return this.#holes.length > 0
  }

  /** Undefined while nothing has ever been damaged. */
  get status(): GroupDamage | undefined {
    if (!this.isNeeded && this.#framesRepaired === 0) return undefined
    const entriesMissing = this.#holes.reduce((sum, { first, last }) => sum + last - first + 1, 0)
    const repaired = { framesRepaired: this.#framesRepaired, lastSource: this.#lastSource }
    return { holes: this.#holes, entriesMissing, ...repaired }
  }

  /** Repairs what the log has found damaged since it was last asked. */
  repairIfNeeded(): void {
    if (this.#closed) return
    this.#updateHoles()
    if (!this.isNeeded) return
    if (this.#running) this.#wake()
    else this.#begin()
  }

  /** A peer may be able to help that was not before. */
  nodeConnected(node: number): void {
    if (this.isNeeded && this.#replica.peers.some(peer => peer.node === node)) this.#wake()
  }

  /** Resolves when an entry can be read, or when it has been waited for long enough. */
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

  /** An entry that is needed is in a hole. A leader that cannot get it from another replica steps down after a while. */
  missed(): void {
    this.repairIfNeeded()
    const { leadership, services } = this.#replica
    if (leadership.role !== 'leader') return
    const nowMs = services.clock.monotonicMs()
    const goesOn = this.#missed !== undefined && nowMs - this.#missed.lastMs < services.timing.electionTimeoutMinMs
    this.#missed = { sinceMs: goesOn ? this.#missed!.sinceMs : nowMs, lastMs: nowMs }
  }

  /**
   * Whether a leader has lacked an entry for an election timeout while another voter may have it: one that can be reached and
   * has not answered that the entry is damaged there too.
   */
  isStuck(): boolean {
    if (this.#missed === undefined || !this.isNeeded) return false
    const { services, peers, configuration } = this.#replica
    const { electionTimeoutMinMs } = services.timing
    if (this.#missed.lastMs - this.#missed.sinceMs < electionTimeoutMinMs) return false
    if (services.clock.monotonicMs() - this.#missed.lastMs > electionTimeoutMinMs) return false
    const mayHelp = (refusal: FetchEnd | undefined): boolean => refusal !== 'damaged' && refusal !== 'differs'
    return peers.some(
      ({ replica, node }) =>
        configuration.voters.includes(replica) && services.isConnected(node) && mayHelp(this.#refusals.get(replica)),
    )
  }

  /** The role or the term has changed: nothing has been missed in it. */
  leadershipChanged(): void {
    this.#missed = undefined
  }

  close(): void {
    this.#closed = true
    this.#wake()
    for (const waiter of this.#waiters) waiter.settle(false)
  }

  /** Gives the core the holes as they are now. */
  #updateHoles(): void {
    const holes = rangesOf(this.#replica.storedLog)
    const before = this.#holes
    if (holes.length === before.length && holes.every((hole, i) => isSame(hole, before[i]!))) return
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
      if (error !== undefined) this.#replica.report('error', `the repair ended: ${String(error)}`)
      // Damage that was found while the last round ended.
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

  /** Asks every peer for every hole. @returns whether one was filled, or a part of it */
  async #round(): Promise<boolean> {
    const repairedBefore = this.#framesRepaired
    for (const { before, last } of this.#replica.storedLog.holes) {
      for (const { replica, node } of this.#replica.peers) {
        if (this.#closed) return false
        const end = await this.#fetch(replica, node, { before, last })
        if (end === 'repaired' || end === 'gone') break
        this.#refusals.set(replica, end)
      }
    }
    return this.#framesRepaired > repairedBefore
  }

  async #fetch(replica: ReplicaId, node: number, hole: Parameters<typeof fetchHole>[1]): Promise<FetchEnd> {
    const { storedLog: log, services, stepper } = this.#replica
    if (!services.isConnected(node)) return 'absent'
    const source = {
      ask: (request: Pick<FrameRequest, 'first' | 'last' | 'bytesMax'>) => this.#ask(replica, node, request),
    }
    const options = { log, source, patched: (frames: readonly Frame[]) => this.#patched(node, frames) }
    try {
      const end = await fetchHole(options, hole)
      const leaderLacksEnd = node === this.#replica.leaderNode && (end === 'differs' || end === 'absent')
      // While a write or a snapshot is pending, the commit index may refer to other entries than the stored ones.
      if (leaderLacksEnd && stepper.idle) await fetchCommittedPart(options, hole, stepper.commit)
      return end
    } catch (error) {
      if (!this.#closed) {
        this.#replica.reportOnce('warn', `node ${node} did not help to repair ${textOf(hole)}: ${String(error)}`)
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

  #patched(node: number, frames: readonly Frame[]): void {
    if (this.#closed) return
    const { traffic } = this.#replica.services.repairs
    const [first, last] = [frames[0]!.header.index, frames.at(-1)!.header.index]
    this.#framesRepaired += frames.length
    this.#lastSource = node
    traffic.framesRepaired += frames.length
    for (const { bytes } of frames) traffic.bytesRepaired += bytes.length
    this.#replica.stepper.filled(frames)
    for (const frame of frames) this.#takeConfiguration(frame)
    this.#updateHoles()
    this.#replica.report('info', `entries ${first} to ${last} are repaired from node ${node}`)
  }

  /** An entry that the state holds already is not applied again, so its configuration has to be taken from the repair. */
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

function rangesOf({ holes }: GroupLog): readonly HoleRange[] {
  return holes.map(({ before, last }) => ({ first: before.index + 1, last: last.index }))
}

function covers(holes: readonly HoleRange[], index: LogIndex): boolean {
  return holes.some(({ first, last }) => first <= index && index <= last)
}

function contains(outer: HoleRange, inner: HoleRange): boolean {
  return outer.first <= inner.first && inner.last <= outer.last
}

function isSame(a: HoleRange, b: HoleRange): boolean {
  return a.first === b.first && a.last === b.last
}

function textOf({ before, last }: { readonly before: LogPosition; readonly last: LogPosition }): string {
  return `entries ${before.index + 1} to ${last.index}`
}
