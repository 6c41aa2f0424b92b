/**
 * The library entry point for applications that replicate a single state machine: a node with one Raft group.
 * Applications with many groups use `createNode` and `GroupHandle` instead.
 *
 * Invariant: the node is shut down, or has no replica yet, or its replica is open.
 */
import type { LogStore, SnapshotStore } from '@millrace/log-store'
import { MillraceError } from '@millrace/record'
import { type ApplyOptions, applyCommand } from './apply-command.ts'
import { Observers } from './base/observers.ts'
import { systemClock } from './base/system-clock.ts'
import { type Fsm, openFsm } from './fsm.ts'
import { joinGroup } from './group/group-founding.ts'
import type { ConfirmedLeader, GroupConfiguration, GroupHandle, GroupStatus } from './group/group-handle.ts'
import { GroupMembers } from './group/group-members.ts'
import type { BootstrapOptions } from './node/group-bootstrap.ts'
import type { NodeOptions, RaftNode } from './node/node.ts'
import { createNode } from './node/raft-host.ts'

/** The node's state. `idle` means that it has no replica yet: call `bootstrap` or `join`. */
export type RaftState = 'idle' | 'follower' | 'candidate' | 'leader' | 'shutdown'

/** Options of `createRaft`. */
export interface RaftOptions extends Omit<NodeOptions, 'nodeId'> {
  /** Id of this node, 1 or more; unique in the cluster. */
  readonly id: number
  /** The cluster's id, the same on all of its nodes. */
  readonly clusterId: string
  /** The state machine to replicate. */
  readonly fsm: Fsm
  /** Stores the log, term and vote. Not closed by `shutdown`. */
  readonly logStore: LogStore
  /** Holds the snapshots of this state machine. */
  readonly snapshotStore: SnapshotStore
  /** The Raft group's id. Default 1. */
  readonly group?: number
}

/** The argument of `raft.bootstrap()`. */
export interface RaftFounding extends BootstrapOptions {
  /** Ids of all founding nodes, this one among them. */
  readonly nodes: readonly number[]
  /** Addresses of the founding nodes (`host:port`), for nodes that join later. */
  readonly addresses?: ReadonlyMap<number, string>
  /** Enables `leaseRead`. Cannot be changed later. Default false. */
  readonly leaseReads?: boolean
}

/**
 * Called from the turn loop on a state or configuration change. Must not throw. Read further details from the `Raft`
 * object.
 */
export type RaftObserver = (
  event:
    | { readonly type: 'state'; readonly state: RaftState; readonly leaderNode: number }
    | { readonly type: 'configuration'; readonly configuration: GroupConfiguration },
) => void

/** The result of `raft.metrics()`. */
export interface RaftMetrics {
  /** The same as `raft.state`. */
  readonly state: RaftState
  /** The replica's status. Absent before `bootstrap` or `join`. */
  readonly status?: GroupStatus
  /** The log store's counters. */
  readonly store: ReturnType<LogStore['stats']>
  /** The node's snapshot counters and running transfers. */
  readonly snapshots: ReturnType<RaftNode['snapshots']>
}

/**
 * Starts the node, and opens its replica if the store holds one.
 *
 * @throws the errors of `createNode` and `openFsm`
 */
export async function createRaft(options: RaftOptions): Promise<Raft> {
  const node = await createNode({ ...options, nodeId: options.id })
  const raft = new Raft(options, node)
  try {
    await raft.openIfThere()
  } catch (error) {
    await node.shutdown()
    throw error
  }
  return raft
}

/** One node of a replicated state machine, created by `createRaft`. */
export class Raft {
  /** Id of this node, 1 or more. */
  readonly id: number
  /** The Raft group's id. */
  readonly group: number
  readonly #options: RaftOptions
  readonly #node: RaftNode
  readonly #observers = new Observers<Parameters<RaftObserver>[0]>()
  #handle: GroupHandle | undefined
  #members: GroupMembers | undefined
  #stopped = false

  /** Use {@link createRaft} instead, which also opens the replica. */
  constructor(options: RaftOptions, node: RaftNode) {
    this.id = options.id
    this.group = options.group ?? 1
    this.#options = options
    this.#node = node
  }

  /**
   * The node's role, in which a pre-candidate counts as `candidate`; `idle` without a replica, `shutdown` once stopped.
   */
  get state(): RaftState {
    if (this.#stopped) return 'shutdown'
    if (this.#handle === undefined) return 'idle'
    const { role } = this.#handle.status()
    return role === 'preCandidate' ? 'candidate' : role
  }

  /** The leader's node, or 0 if unknown. */
  get leaderNode(): number {
    return this.#handle?.leaderNode ?? 0
  }

  /**
   * Adds, promotes, demotes, removes and replaces replicas, on the leader; see {@link GroupMembers}.
   *
   * @throws MillraceError SHUTTING_DOWN, or NO_LEADER if this node has no replica yet
   */
  get members(): GroupMembers {
    const { clock = systemClock } = this.#options
    this.#members ??= new GroupMembers(this.#opened(), clock)
    return this.#members
  }

  /**
   * Bootstraps the Raft group together with the other founding nodes, which must call this too; see
   * `RaftNode.bootstrap`. Call it once in the life of a cluster: later starts find the replica in the store.
   */
  async bootstrap({ nodes, addresses, leaseReads = false, ...options }: RaftFounding): Promise<void> {
    const { clusterId } = this.#options
    const founding = { clusterId, group: this.group, nodes, leaseReads, ...(addresses && { addresses }) }
    await this.#node.bootstrap(founding, options)
    await this.openIfThere()
  }

  /**
   * Creates an empty replica with this id, which becomes active when the leader adds it. Call it once, on a node that
   * joins later or has lost its disk.
   */
  async join(replica: number): Promise<void> {
    await joinGroup(this.#options.logStore, { group: this.group, replica })
    await this.openIfThere()
  }

  /** Proposes a command on the leader and resolves with its result; see {@link applyCommand} for the errors. */
  async apply(command: Uint8Array, options: ApplyOptions = {}): Promise<unknown> {
    return await applyCommand(this.#opened(), command, options)
  }

  /**
   * Reads linearizably on any node: the read sees everything that was acknowledged before the call.
   *
   * @throws the errors of `GroupHandle.readIndex`
   */
  async read<T>(read: () => T): Promise<T> {
    const handle = this.#opened()
    await handle.waitApplied(await handle.readIndex())
    return read()
  }

  /**
   * Reads under the leader's lease, without a round trip.
   * @see GroupHandle.leaseRead
   */
  async leaseRead<T>(read: () => T): Promise<T> {
    return await this.#opened().leaseRead(read)
  }

  /**
   * Returns the leader, as confirmed by a majority.
   * @see GroupHandle.verifyLeader
   */
  async verifyLeader(): Promise<ConfirmedLeader> {
    return await this.#opened().verifyLeader()
  }

  /**
   * Starts a leadership transfer to `toNode`.
   * @see GroupHandle.transferLeadership
   */
  transferLeadership(toNode: number): void {
    this.#opened().transferLeadership(toNode)
  }

  /** Takes a snapshot now, without waiting for the thresholds. */
  async snapshot(): Promise<void> {
    await this.#opened().takeSnapshot()
  }

  /**
   * Subscribes to state and configuration changes.
   * @returns a function that unsubscribes
   */
  observe(observer: RaftObserver): () => void {
    return this.#observers.add(observer)
  }

  /** Returns the node's state, and statistics of its replica, log store and snapshots. */
  metrics(): RaftMetrics {
    const status = this.#handle?.status()
    return {
      state: this.state,
      ...(status !== undefined && { status }),
      store: this.#options.logStore.stats(),
      snapshots: this.#node.snapshots(),
    }
  }

  /** Transfers leadership, finishes work in progress, and stops. Does not close the stores. */
  async shutdown(): Promise<void> {
    await this.#node.shutdown()
    if (this.#stopped) return
    this.#stopped = true
    this.#observers.notify({ type: 'state', state: 'shutdown', leaderNode: 0 })
    this.#observers.clear()
  }

  /** Opens the replica if the log store holds one. Called by {@link createRaft}. */
  async openIfThere(): Promise<void> {
    const { logStore, fsm, snapshotStore } = this.#options
    const refused = logStore.refused().find(one => one.group === this.group)
    if (refused !== undefined) throw refused.reason
    if (this.#handle !== undefined || !logStore.groups().some(log => log.group === this.group)) return
    const handle = await this.#node.open(this.group, await openFsm(fsm, snapshotStore))
    this.#handle = handle
    handle.observe(({ type }) => {
      if (type === 'configuration') this.#observers.notify({ type, configuration: handle.status().configuration })
      else this.#observers.notify({ type: 'state', state: this.state, leaderNode: handle.leaderNode })
    })
  }

  #opened(): GroupHandle {
    if (this.#stopped) throw new MillraceError('SHUTTING_DOWN', `node ${this.id} has stopped`)
    if (this.#handle !== undefined) return this.#handle
    throw new MillraceError('NO_LEADER', `node ${this.id} has no replica yet: bootstrap, or join`)
  }
}
