/**
 * Sends a replica's current applied state to a peer that has lost its own. This happens outside Raft, on leaders and
 * followers alike.
 *
 * Never sends a state unless its last entry can be identified in the local log and its configuration is known for
 * certain.
 */
import type { SnapshotReader, SnapshotStore } from '@millrace/log-store'
import { MemorySnapshotStore } from '@millrace/log-store/memory'
import type { LogIndex, ReplicaId } from '@millrace/raft-core'
import type { MachineSnapshots } from '../group/machine-snapshots.ts'
import type { SnapshotOffer } from '../peers/snapshot-calls.ts'
import type { StateAnswer, StateRequest } from '../peers/state-calls.ts'
import { snapshotId, writeSnapshot } from '../snapshots/snapshot-content.ts'
import type { SendHandle } from '../snapshots/snapshot-sends.ts'
import type { GroupReplica } from './group-replica.ts'

export class StateServer {
  readonly #replica: GroupReplica
  readonly #machine: MachineSnapshots | undefined
  /** Outgoing state transfers, by receiving replica. */
  readonly #sends = new Map<ReplicaId, SendHandle>()
  #closed = false

  constructor(replica: GroupReplica, machine: MachineSnapshots | undefined) {
    this.#replica = replica
    this.#machine = machine
  }

  /** Handles a peer's request for this replica's state. */
  asked(fromNode: number, { from, to, least }: StateRequest): StateAnswer {
    const { replicaId, places, applier } = this.#replica
    const isHere = to === replicaId && !this.#closed && places.admits(from, fromNode)
    if (!isHere || this.#machine === undefined || this.#hasNoState) return 'absent'
    if (applier.applied < least) return 'behind'
    if (!this.#sends.has(from)) this.#send(this.#machine, fromNode, from, least)
    return 'coming'
  }

  close(): void {
    this.#closed = true
    for (const send of this.#sends.values()) send.abort('the replica has stopped')
  }

  /** Whether the state cannot be sent, because it is being replaced or may contain a partly applied entry. */
  get #hasNoState(): boolean {
    const { applier, halted } = this.#replica
    return applier.restoring || applier.failure !== undefined || halted !== undefined
  }

  #send(machine: MachineSnapshots, toNode: number, to: ReplicaId, least: LogIndex): void {
    const { group, replicaId, services, leadership } = this.#replica
    const send = services.snapshots.add({
      toNode,
      open: async () => {
        const reader = machine.kind === 'base' ? await this.#viewed(machine) : await this.#taken(machine.store, least)
        const { info } = reader
        const offer: SnapshotOffer = {
          group,
          from: replicaId,
          to,
          term: leadership.term,
          snapshotId: snapshotId(info),
          info,
          stateOnly: true,
        }
        return { offer, reader }
      },
      ended: end => {
        if (this.#sends.get(to) === send) this.#sends.delete(to)
        if (end.status === 'failed') {
          this.#replica.reportOnce('warn', `the state for replica ${to} was not sent: ${end.reason}`)
          return
        }
        services.repairs.traffic.statesServed += 1
        this.#replica.report('info', `sent the state to replica ${to} on node ${toNode}`)
      },
    })
    this.#sends.set(to, send)
  }

  /** Snapshots the current state in memory. On disk it would displace the snapshots of the log's base. */
  async #viewed({ view }: MachineSnapshots): Promise<SnapshotReader> {
    const { group, snapshots } = this.#replica
    if (this.#hasNoState) throw new Error('the local state is no longer usable')
    const state = view()
    try {
      const head = await snapshots.headAt(state.applied.index)
      if (head === undefined) throw new Error(`the configuration at index ${state.applied.index} is not known here yet`)
      const store = new MemorySnapshotStore(1)
      await writeSnapshot(store, head, state.content())
      const reader = await store.openNewest()
      if (reader !== null) return reader
      throw new Error(`the state of group ${group} cannot be read`)
    } finally {
      state.release()
    }
  }

  async #taken(store: SnapshotStore, least: LogIndex): Promise<SnapshotReader> {
    if ((store.list()[0]?.index ?? 0) < least) await this.#replica.snapshots.take()
    const reader = await store.openNewest()
    if (reader !== null && reader.info.index >= least) return reader
    await reader?.close()
    throw new Error(`the newest snapshot of the group does not hold entry ${least}`)
  }
}
