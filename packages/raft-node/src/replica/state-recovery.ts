/**
 * Replaces a replica's state with a peer's if it cannot be rebuilt from the local disk, and skips entries that an
 * operator has abandoned.
 */
import {
  positionAfter,
  type SnapshotInfo,
  type SnapshotReader,
  type SnapshotSink,
  type SnapshotStore,
} from '@millrace/log-store'
import { MemorySnapshotStore } from '@millrace/log-store/memory'
import { PartitionStateSchema, storedLevel } from '@millrace/proto'
import type { HoleRange, LogIndex } from '@millrace/raft-core'
import { FrameKind, frameBytes } from '@millrace/record'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import { plainBody } from '../group/entry-frame.ts'
import { type Losses, NO_LOSSES } from '../group/losses.ts'
import type { LostRange, Obstacle } from '../group/lost-range.ts'
import type { StateMachine } from '../group/state-machine.ts'
import { UnfitError } from '../group/unfit-error.ts'
import { committedUpTo } from '../peers/frame-calls.ts'
import { AbandonedEntries, hasOriginals } from '../repair/abandoned-entries.ts'
import { DamageAbandonment } from '../repair/damage-abandonment.ts'
import { contentOf } from '../snapshots/snapshot-content.ts'
import type { GroupReplica } from './group-replica.ts'
import { StateFetch } from './state-fetch.ts'
import { StateServer } from './state-server.ts'

/** How long an operator's request to abandon entries waits for the commit. */
const ABANDON_MS = 20_000
const FILLER_LEVEL = storedLevel(PartitionStateSchema.field.abandoned)

export class StateRecovery {
  readonly fetch: StateFetch
  readonly server: StateServer
  readonly abandonment: DamageAbandonment
  readonly #replica: GroupReplica
  readonly #machine: StateMachine
  /** Buffers a peer's state in memory until it is restored. */
  readonly #held = new HeldSnapshots()
  #unrepairable: readonly HoleRange[] = []
  #losses = NO_LOSSES

  constructor(replica: GroupReplica, machine: StateMachine) {
    const { group, replicaId, services, storedLog, stepper, applier, leadership } = replica
    this.#replica = replica
    this.#machine = machine
    this.fetch = new StateFetch(replica, this)
    this.server = new StateServer(replica, machine.snapshots)
    this.abandonment = new DamageAbandonment({
      log: storedLog,
      clock: services.clock,
      timeoutMs: ABANDON_MS,
      obstacle: () => this.#obstacle(),
      commit: () => stepper.status().commit,
      applied: () => applier.applied,
      leads: () => leadership.role === 'leader',
      hidesConfiguration: () => stepper.status().hidesConfiguration,
      peers: () => replica.peers,
      clusterId: services.clusterId,
      losses: () => (services.featureLevel() < FILLER_LEVEL ? undefined : machine.losses),
      isFilling: () => replica.repair.isFilling,
      requestFrames: async (peer, { before, last }) => {
        const range = { first: before.index + 1, last: committedUpTo(last.index), bytesMax: 1 }
        const answer = await services.fetchFrames(peer.node, { group, from: replicaId, to: peer.replica, ...range })
        if (answer.status === 'frames') replica.repair.repairIfNeeded()
        return answer.status
      },
      requestState: (peer, least) =>
        services.fetchState(peer.node, { group, from: replicaId, to: peer.replica, least }),
      propose: payload => this.#propose(payload),
      skip: (hole, givenUpAt) => this.#skip(hole, givenUpAt),
    })
  }

  /** Fetches a peer's state if the local one is missing at startup. */
  start(): void {
    this.fetch.fetchIfNeeded()
  }

  /** The state machine's losses, as last seen by {@link followLosses}. */
  get losses(): Losses {
    return this.#losses
  }

  /**
   * Acts on a change of the state machine's losses, whether by an entry, a snapshot or a checkpoint.
   * @throws UnfitError if entries were abandoned without asking this replica
   */
  followLosses(): void {
    const { losses = NO_LOSSES } = this.#machine
    if (losses === this.#losses) return
    const added = losses.ranges.slice(this.#losses.ranges.length)
    this.#losses = losses
    const { replicaId, services, repair, observers } = this.#replica
    const skipping = losses.ranges.find(
      ({ skippedReplicas, clusterId }) => clusterId === services.clusterId && skippedReplicas.includes(replicaId),
    )
    if (skipping !== undefined) {
      const range = `entries ${skipping.first} to ${skipping.last}`
      throw new UnfitError('forked', `${range} were abandoned without this replica, which may still have them`)
    }
    repair.repairIfNeeded()
    observers.notify({ type: 'losses' })
    for (const range of added) void this.#reportOriginals(range)
  }

  /** Starts a search for the entries that a repair must leave out. */
  abandonedEntries(): AbandonedEntries {
    const { storedLog, applier } = this.#replica
    return new AbandonedEntries(storedLog, this.#machine.losses ?? NO_LOSSES, applier.applied)
  }

  /** Called when no reachable replica can supply these damaged entries. */
  holesUnrepairable(holes: readonly HoleRange[]): void {
    this.#unrepairable = holes
    this.fetch.fetchIfNeeded()
    void this.skipIfAbandoned()
  }

  /** Skips the entries that block apply, if an operator has abandoned them. Never rejects. */
  skipIfAbandoned(): Promise<void> {
    return this.abandonment.skipIfAbandoned().catch((error: unknown) => {
      this.#replica.report('warn', `the search for abandoned entries failed: ${String(error)}`)
    })
  }

  /** The minimum index that a peer's state must cover to be useful. Undefined if no state is needed. */
  get least(): LogIndex | undefined {
    const { applier, leadership, halted, storedLog } = this.#replica
    if (halted !== undefined || this.#machine.snapshots === undefined || applier.replacing) return undefined
    if (applier.missing) return storedLog.base.index
    if (applier.failure !== undefined) return applier.failure.frame.header.index
    const { applied } = applier
    const hole = storedLog.holes.find(({ before, last }) => before.index <= applied && applied < last.index)
    if (hole === undefined || leadership.leading) return undefined
    const isUnrepairable = this.#unrepairable.some(
      ({ first, last }) => first <= hole.last.index && hole.before.index < last,
    )
    return isUnrepairable ? hole.last.index : undefined
  }

  /** The store that receives a peer's state. */
  get receivingStore(): SnapshotStore {
    // A partition's stored snapshots must match the index at which its log starts, so hold the peer's newer state in
    // memory. On disk it would become the newest snapshot, and be sent to followers.
    const { snapshots } = this.#machine
    return snapshots?.kind === 'applied' ? snapshots.store : this.#held
  }

  /**
   * Replaces the state with one received from a peer.
   * @throws the state machine's error
   */
  async restore(wanted: SnapshotInfo): Promise<void> {
    const { applier } = this.#replica
    const appliedBefore = applier.applied
    const machine = this.#machine.snapshots!
    let restored: SnapshotInfo = wanted
    try {
      await applier.replace(
        async () => {
          const reader = await this.#open(wanted)
          try {
            restored = reader.info
            const position = await machine.restore(restored, contentOf(reader))
            if (position.index === restored.index && position.term === restored.term) return position
            throw new Error(`restoring the state at entry ${restored.index} left it at entry ${position.index}`)
          } finally {
            await reader.close()
          }
        },
        async () => undefined,
      )
    } catch (error) {
      // The failed restore left the state machine unusable. Tell Raft, so that this replica does not lead: it could
      // accept no proposals.
      if (!applier.replacing) this.#replica.inbox.input({ type: 'stateLost' })
      throw error
    } finally {
      this.#held.drop()
    }
    this.#restored(restored, appliedBefore)
  }

  async close(): Promise<void> {
    this.server.close()
    await this.fetch.close()
  }

  /**
   * Reports entries that arrived before the `lostRange` entry that abandons them. The replica keeps running: together
   * with the skipped ones, it may be a majority, and then none of them could be rebuilt. Never rejects.
   */
  async #reportOriginals(range: LostRange): Promise<void> {
    // A log that is closed, trimmed or failing serves no originals either.
    if (!(await hasOriginals(this.#replica.storedLog, range).catch(() => false))) return
    const message = `entries ${range.first} to ${range.last} are abandoned, but this replica can read some, so reads may differ between replicas: replace this node once the cluster is healthy`
    this.#replica.report('error', message)
  }

  async #open(wanted: SnapshotInfo): Promise<SnapshotReader> {
    const reader = await this.receivingStore.openNewest()
    if (reader !== null && reader.info.index >= wanted.index) return reader
    await reader?.close()
    throw new Error(`the state at index ${wanted.index} was received and cannot be read`)
  }

  #restored(info: SnapshotInfo, appliedBefore: LogIndex): void {
    const { services, inbox, snapshots, halted } = this.#replica
    if (halted !== undefined) return
    const { index, term, configurationIndex } = info
    const configuration = decodeGroupConfiguration(info.configuration)
    services.repairs.traffic.statesFetched += 1
    this.#unrepairable = []
    inbox.input({ type: 'stateRestored', state: { index, term, configuration, configurationIndex } })
    snapshots.restored({ index: configurationIndex, configuration }, appliedBefore)
    this.#replica.stateReplaced(configuration, configurationIndex)
  }

  /** The entries that block apply: one that the state machine fails on, or a fully committed unreadable range. */
  #obstacle(): Obstacle | undefined {
    const { applier, halted, storedLog, stepper } = this.#replica
    if (halted !== undefined || this.#machine.passLost === undefined || applier.restoring) return undefined
    if (applier.failure !== undefined) {
      const { frame, reason } = applier.failure
      return {
        before: { index: applier.applied, nextOffset: frame.header.baseOffset },
        last: positionAfter(frame),
        reason,
      }
    }
    const { commit } = stepper.status()
    const { applied } = applier
    return storedLog.holes.find(
      ({ before, last }) => before.index <= applied && applied < last.index && last.index <= commit,
    )
  }

  #propose(payload: Uint8Array): LogIndex | string {
    const entry = { size: frameBytes(payload.length), payload: plainBody(FrameKind.lostRange, payload) }
    const result = this.#replica.stepper.step({ type: 'propose', entries: [entry] })
    this.#replica.requestTurn()
    if (result.type === 'accepted') return result.index
    return result.type === 'dropped' ? result.message : 'the proposal was forwarded'
  }

  #skip({ before, last }: Obstacle, givenUpAt: LogIndex): void {
    const { applier, leadership, reads, inbox, configuration, configurationIndex } = this.#replica
    const { index, term, nextOffset } = last
    applier.passLost({ index, term, nextOffset }, givenUpAt)
    inbox.input({ type: 'stateRestored', state: { index, term, configuration, configurationIndex } })
    leadership.stateReplaced()
    reads.applied(applier.applied)
    const range = `entries ${before.index + 1} to ${index}`
    this.#replica.report('error', `${range} are skipped: entry ${givenUpAt} gives them up`)
    this.#replica.requestTurn()
  }
}

/** One snapshot in memory, for as long as it is needed. */
class HeldSnapshots implements SnapshotStore {
  #store = new MemorySnapshotStore(1)

  list(): readonly SnapshotInfo[] {
    return this.#store.list()
  }

  create(head: Parameters<SnapshotStore['create']>[0]): Promise<SnapshotSink> {
    return this.#store.create(head)
  }

  openNewest(): Promise<SnapshotReader | null> {
    return this.#store.openNewest()
  }

  drop(): void {
    this.#store = new MemorySnapshotStore(1)
  }
}
