/**
 * Manages one replica's snapshots: taking, sending, receiving and installing them, and trimming the log.
 *
 * Invariant: the log's base never passes the locally durable state. An installed snapshot is durable before the log is
 * discarded. A crash in between leaves a state that is ahead of its log, which the next start tolerates.
 */
import type { GroupLog, SnapshotHead, SnapshotInfo, SnapshotReader } from '@millrace/log-store'
import type { InstallSnapshot, LogIndex, ReplicaId, SnapshotMeta } from '@millrace/raft-core'
import type { Frame } from '@millrace/record'
import { type GroupOpening, trimmedTo } from '../consensus/group-opening.ts'
import { decodeGroupConfiguration } from '../group/configuration-codec.ts'
import type { EntryPayload } from '../group/entry-frame.ts'
import type { TransferProgress } from '../group/group-handle.ts'
import { BIRTH_INDEX } from '../group/initial-record.ts'
import type { AppliedPosition, MachineSnapshots } from '../group/machine-snapshots.ts'
import type { IncomingSnapshot, SnapshotAnswer, SnapshotOffer } from '../peers/snapshot-calls.ts'
import { ConfigurationTrail, configurationAt, type DatedConfiguration } from '../snapshots/configuration-trail.ts'
import { baseAt, LogTrimmer } from '../snapshots/log-trimmer.ts'
import { contentOf, snapshotId, writeSnapshot } from '../snapshots/snapshot-content.ts'
import { isInitial, SnapshotReceiver } from '../snapshots/snapshot-receiver.ts'
import type { SendHandle } from '../snapshots/snapshot-sends.ts'
import type { GroupReplica } from './group-replica.ts'
import { SnapshotTaker } from './snapshot-taker.ts'

export class GroupSnapshots {
  readonly #replica: GroupReplica
  /** The state machine's snapshot support, if it has any. */
  readonly #machine: MachineSnapshots | undefined
  readonly #trail: ConfigurationTrail
  readonly #trimmer: LogTrimmer
  readonly #taker: SnapshotTaker | undefined
  readonly #receiver: SnapshotReceiver
  /** Outgoing snapshot transfers, by receiving replica. */
  readonly #sends = new Map<ReplicaId, SendHandle>()
  /** Snapshots that were received and may be installed, by index. */
  readonly #delivered = new Map<LogIndex, SnapshotInfo>()

  constructor(replica: GroupReplica, machine: MachineSnapshots | undefined, opening: GroupOpening) {
    const { services, log, replicaId, places, inbox, stepper, leadership } = replica
    const { clock, snapshots } = services
    this.#replica = replica
    this.#machine = machine
    this.#trail = new ConfigurationTrail({
      baseIndex: log.base.index,
      base: configurationAt(log.base),
      newest: { index: opening.configurationIndex, configuration: opening.configuration },
      applied: opening.initial.applied,
      unread: () => {
        const { hidesConfiguration, holes } = stepper.status()
        return hidesConfiguration ? holes : []
      },
    })
    this.#trimmer = new LogTrimmer({
      log,
      clock,
      trail: this.#trail,
      pinMs: snapshots.limits.snapshotPinMs,
      matchOf: follower => stepper.status().peers.find(({ id }) => id === follower)?.match,
      hasSpace: () => replica.services.store.acceptsAppends,
      trimmed: base => inbox.input(trimmedTo(base)),
    })
    if (machine?.kind === 'applied') this.#taker = new SnapshotTaker(replica, machine)
    this.#receiver = new SnapshotReceiver({
      clock,
      replica: replicaId,
      store: machine?.store,
      term: () => leadership.term,
      commit: () => stepper.commit,
      admits: (from, node) => places.admits(from, node),
      hasSpaceFor: bytes => replica.space.admitsSnapshot(bytes),
      prepare: machine?.prepare && (() => prepareNewest(machine)),
      deliver: offer => this.#deliver(offer),
      received: bytes => {
        snapshots.traffic.bytesReceived += bytes
      },
    })
    this.#offerNewest()
  }

  /** Progress of the outgoing snapshot transfers, by receiver, and of the incoming one. */
  get progress(): { readonly sends: ReadonlyMap<ReplicaId, TransferProgress>; readonly receiving?: TransferProgress } {
    const sends = new Map<ReplicaId, TransferProgress>()
    for (const [replica, { progress }] of this.#sends) if (progress !== undefined) sends.set(replica, progress)
    const receiving = this.#receiver.progress
    return receiving === undefined ? { sends } : { sends, receiving }
  }

  applied(frames: readonly Frame[]): void {
    this.#taker?.applied(frames)
  }

  /** Records an applied configuration for later snapshots and trims. */
  configured(change: DatedConfiguration): void {
    this.#trail.applied(change)
  }

  /**
   * Records the configuration of a state restored from a peer. Changes between `appliedBefore` and that configuration
   * are unknown.
   */
  restored(inForce: DatedConfiguration, appliedBefore: LogIndex): void {
    this.#trail.restored(inForce, appliedBefore)
  }

  /** @throws Error if the state machine does not take snapshots */
  async take(): Promise<SnapshotInfo> {
    if (this.#taker === undefined) throw new Error(`group ${this.#replica.group} takes no snapshots`)
    return await this.#taker.take()
  }

  /** Called when a snapshot is durable. `written` is false if it already existed. */
  taken(info: SnapshotInfo, written: boolean): void {
    const { snapshots } = this.#replica.services
    if (written) snapshots.traffic.taken += 1
    this.#offer(info)
    // A restart may begin from a checkpoint rather than this snapshot, so `trim` also waits for a checkpoint.
    this.trim(info.index - snapshots.limits.trailingEntriesMax).catch((error: unknown) => {
      this.#replica.report('warn', `the log was not trimmed: ${String(error)}`)
    })
  }

  /** Trims the log up to at most `index`, after writing a checkpoint if needed. */
  async trim(index: LogIndex): Promise<LogIndex> {
    const { applier, stepper } = this.#replica
    if (index > applier.checkpointed && !applier.restoring) await applier.checkpoint()
    // The state is ahead of the core if it came from a peer, or if the log has lost its end. The core still reads the
    // entries between them.
    return await this.#trimmer.trimTo(Math.min(index, applier.checkpointed, stepper.status().applied))
  }

  /** See `GroupHandle.retainLog`. */
  retain(lease: number, after: LogIndex): void {
    this.#trimmer.retain(lease, after)
  }

  /** Aborts outgoing snapshots if this replica no longer leads. */
  leadershipChanged(): void {
    if (this.#leads) return
    for (const send of this.#sends.values()) send.abort('the leadership ended')
    this.#trimmer.unpin()
  }

  /** Starts the transfer for a snapshot message from the core. */
  send(message: InstallSnapshot<EntryPayload>): void {
    const { services, places, inbox } = this.#replica
    const { to, snapshot } = message
    this.#sends.get(to)?.abort('a newer transfer replaced it')
    const pin = this.#trimmer.pin(to, snapshot.index)
    const send = services.snapshots.add({
      toNode: places.nodeOf(to),
      open: () => this.#open(message),
      ended: end => {
        pin.release()
        if (this.#sends.get(to) !== send) return
        this.#sends.delete(to)
        inbox.input({ type: 'snapshotStatus', peer: to, status: end.status })
        // Log a failed snapshot transfer only once, because it is retried with every heartbeat.
        if (end.status === 'failed') {
          this.#replica.reportOnce('warn', `a snapshot for replica ${to} was not sent: ${end.reason}`)
        }
      },
    })
    this.#sends.set(to, send)
  }

  /** A follower needs a snapshot, and the core knows none. */
  wanted(): void {
    if (!this.#offerNewest()) this.#offer(this.#replica.log.base)
  }

  offered(fromNode: number, offer: SnapshotOffer, answer: (answer: SnapshotAnswer) => void): IncomingSnapshot {
    return this.#receiver.offered(fromNode, offer, answer)
  }

  /**
   * The log position after installing a snapshot.
   * @throws Error if that snapshot was not received
   */
  positionOf({ index, term }: Pick<SnapshotMeta, 'index' | 'term'>): SnapshotInfo {
    const info = this.#delivered.get(index)
    if (info?.term === term) return info
    throw new Error(`the snapshot at index ${index} of term ${term} was never received`)
  }

  /**
   * Installs a snapshot: durably replaces the state, then resets the log.
   * @throws Error on failure, after halting the replica
   */
  async install(meta: SnapshotMeta<EntryPayload>): Promise<void> {
    const { applier, log } = this.#replica
    try {
      const info = this.positionOf(meta)
      await applier.replace(
        () => this.#restore(info),
        () => this.#resetLog(info),
      )
    } catch (error) {
      this.#replica.halt(`a snapshot could not be installed: ${error instanceof Error ? error.message : String(error)}`)
      throw error
    }
    if (this.#replica.halted !== undefined) return
    const { configuration, index } = configurationAt(log.base)
    this.#replica.stateReplaced(configuration, index)
  }

  /** The log position and configuration at an applied index. Undefined if that configuration is unknown. */
  async headAt(index: LogIndex): Promise<SnapshotHead | undefined> {
    const inForce = this.#trail.at(index)
    return inForce && (await baseAt(this.#replica.log, index, inForce))
  }

  /** Stops all snapshot work, and resolves when its files are closed. */
  async close(): Promise<void> {
    for (const send of this.#sends.values()) send.abort('the replica has stopped')
    await this.#receiver.close()
    await this.#taker?.close()
  }

  get #leads(): boolean {
    return this.#replica.leadership.role === 'leader'
  }

  async #resetLog(info: SnapshotInfo): Promise<void> {
    const { log, services } = this.#replica
    const { contentBytes: _bytes, contentChecksum: _checksum, ...head } = info
    await log.reset({ ...head, voidBelow: 0 })
    this.#trail.restart(info.index, configurationAt(info))
    for (const index of this.#delivered.keys()) if (index <= info.index) this.#delivered.delete(index)
    services.snapshots.traffic.installed += 1
    this.#replica.report('info', `installed a snapshot at index ${info.index}`)
  }

  /**
   * Offers the core the newest snapshot, unless the log was trimmed past it.
   * @returns whether one was offered
   */
  #offerNewest(): boolean {
    const newest = this.#machine?.kind === 'applied' ? this.#machine.store.list()[0] : undefined
    if (newest === undefined || newest.index < this.#replica.log.base.index) return false
    this.#offer(newest)
    return true
  }

  #offer(head: SnapshotHead): void {
    this.#replica.inbox.input({ type: 'snapshotAvailable', snapshot: metaOf(head) })
  }

  async #open({
    to,
    term,
    snapshot,
  }: InstallSnapshot<EntryPayload>): Promise<{ offer: SnapshotOffer; reader: SnapshotReader }> {
    const { group, replicaId, log, leadership } = this.#replica
    // Wait for running trims: one that started before this transfer may remove entries that the follower needs after
    // the snapshot.
    await this.#trimmer.settled()
    if (log.base.index > snapshot.index) throw new Error('the log was trimmed past the requested snapshot')
    if (!this.#leads || leadership.term !== term) throw new Error('the leadership ended')
    const reader = await this.#reader()
    const { info } = reader
    return { offer: { group, from: replicaId, to, term, snapshotId: snapshotId(info), info }, reader }
  }

  /** Opens a snapshot at or above the log's base, creating one if needed. */
  async #reader(): Promise<SnapshotReader> {
    const { log, group } = this.#replica
    const machine = this.#machine
    const isNew = log.base.index === BIRTH_INDEX
    if (machine === undefined || (machine.kind === 'base' && isNew)) return initialReader(log)
    if (machine.kind === 'base' && machine.store.list()[0]?.index !== log.base.index) await this.#writeBase(machine)
    const found = await this.#openSnapshot(machine)
    if (found !== undefined) return found
    if (isNew) return initialReader(log)
    // The snapshots that covered the trimmed log are damaged or missing, so take a new one.
    await this.#taker?.take()
    const taken = await this.#openSnapshot(machine)
    if (taken !== undefined) return taken
    throw new Error(`group ${group} has no snapshot that covers its trimmed log`)
  }

  async #openSnapshot({ store }: MachineSnapshots): Promise<SnapshotReader | undefined> {
    const reader = await store.openNewest()
    if (reader !== null && reader.info.index >= this.#replica.log.base.index) return reader
    await reader?.close()
    return undefined
  }

  async #writeBase({ view, store }: MachineSnapshots): Promise<void> {
    const { log, applier } = this.#replica
    if (applier.restoring) throw new Error('the state is being replaced')
    const { base } = log
    const state = view()
    try {
      if (state.applied.index < base.index) throw new Error('the state is behind the log')
      await writeSnapshot(store, base, state.content())
    } finally {
      state.release()
    }
  }

  #deliver({ from, to, term, info }: SnapshotOffer): void {
    this.#delivered.set(info.index, info)
    this.#replica.inbox.input({
      type: 'message',
      message: { type: 'snapshot', from, to, term, snapshot: metaOf(info) },
    })
  }

  async #restore(info: SnapshotInfo): Promise<AppliedPosition> {
    const machine = this.#machine
    const position = { index: info.index, term: info.term }
    if (isInitial(info)) return machine?.kind === 'base' ? await machine.restore(info, nothing()) : position
    const reader = await machine?.store.openNewest()
    if (machine === undefined || reader === undefined || reader === null || reader.info.index < info.index) {
      throw new Error(`the snapshot at index ${info.index} was received and cannot be read`)
    }
    try {
      return await machine.restore(reader.info, contentOf(reader))
    } finally {
      await reader.close()
    }
  }
}

async function prepareNewest(machine: MachineSnapshots): Promise<void> {
  const reader = await machine.store.openNewest()
  if (reader === null) throw new Error('the snapshot was received and cannot be read')
  try {
    await machine.prepare?.(reader.info, contentOf(reader))
  } finally {
    await reader.close()
  }
}

async function* nothing(): AsyncGenerator<Uint8Array> {
  // A new Raft group's state is empty.
}

/** A snapshot of a new Raft group: its state is empty, and everything else is in the log. */
function initialReader({ group, base }: GroupLog): SnapshotReader {
  if (base.index !== BIRTH_INDEX) throw new Error(`group ${group} has no snapshot that covers its trimmed log`)
  return {
    info: { ...base, contentBytes: 0, contentChecksum: 0 },
    read: () => Promise.resolve(new Uint8Array(0)),
    close: () => Promise.resolve(),
  }
}

function metaOf({ index, term, configuration, configurationIndex }: SnapshotHead): SnapshotMeta<EntryPayload> {
  return { index, term, configuration: decodeGroupConfiguration(configuration), configurationIndex, payload: null }
}
