/**
 * Sends a handler's pause to the other partitions of a moved key, for an unordered consumer group. An ordered group needs
 * none: its moved keys ask their other partitions before each hand-out.
 *
 * What was sent is not stored, so each new leader sends the pauses of all moved keys again. A pause is sent only while it
 * holds here. The receiver's `RecentResumes` refuses one that arrives after a resume.
 */
import type { Clock, NodeEvent } from '@millrace/raft-node'
import type { PartitionHistory } from '../../../placement/partition-history.ts'
import type { GroupPeers, GroupsReplica } from '../reads/groups-replica.ts'
import type { GroupChange } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { KeyId, PausedKey } from '../tables/paused-keys.ts'
import type { ActiveGroup } from './active-group.ts'

const KEYS_IN_FLIGHT_MAX = 64
const RETRY_MS = 1_000

export interface SharedPausesOptions extends Pick<GroupPeers, 'pauseKey'> {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The topic's partitioning history; undefined if no partitions were ever added. */
  readonly places: () => PartitionHistory | undefined
  readonly log: (event: NodeEvent) => void
}

/** The pauses of one consumer group that other partitions may lack. */
interface Sender {
  /** The newest pause comes last, and is sent first. */
  readonly unsent: KeyId[]
  inFlight: Promise<void> | undefined
  /** Set while the last attempt has failed. */
  retryAtMs: number | undefined
}

export class SharedPauses {
  readonly #replica: GroupsReplica
  readonly #options: SharedPausesOptions
  readonly #wake: (group: ActiveGroup) => void
  /** By the group's state, which outlives the periods in which the group is active. */
  #senders = new WeakMap<ConsumerGroupState, Sender>()

  /** @param wake called after each attempt */
  constructor(replica: GroupsReplica, options: SharedPausesOptions, wake: (group: ActiveGroup) => void) {
    this.#replica = replica
    this.#options = options
    this.#wake = wake
  }

  /** Sends the pauses that the handlers have asked for in an applied change. */
  applied(group: ActiveGroup, { ends = [] }: GroupChange): void {
    const sender = this.#senderOf(group)
    if (sender === undefined) return
    for (const { pauses } of ends) if (pauses !== undefined) sender.unsent.push(pauses)
    this.send(group)
  }

  /** Starts the group's next attempt, if one is due. */
  send(group: ActiveGroup): void {
    const sender = this.#senderOf(group)
    if (sender === undefined || sender.unsent.length === 0 || sender.inFlight !== undefined) return
    if (this.#options.clock.monotonicMs() < (sender.retryAtMs ?? 0)) return
    sender.inFlight = this.#attempt(group, sender)
  }

  /** Whether the group must stay active, because pauses have yet to arrive. */
  isSending(group: ActiveGroup): boolean {
    const sender = this.#senderOf(group)
    return sender !== undefined && (sender.unsent.length > 0 || sender.inFlight !== undefined)
  }

  /** Resolves when the group's pauses in flight have arrived or failed. */
  inFlight(group: ActiveGroup): Promise<void> | undefined {
    return this.#senderOf(group)?.inFlight
  }

  /** Must be called when the leadership ends. */
  clear(): void {
    this.#senders = new WeakMap()
  }

  #senderOf({ info, leader }: ActiveGroup): Sender | undefined {
    if (info.order !== 'none' || leader === undefined || this.#options.places() === undefined) return undefined
    let sender = this.#senders.get(leader.state)
    if (sender === undefined) {
      sender = { unsent: [...leader.state.paused.all()], inFlight: undefined, retryAtMs: undefined }
      this.#senders.set(leader.state, sender)
    }
    return sender
  }

  async #attempt(group: ActiveGroup, sender: Sender): Promise<void> {
    const { partition, name, group: raftGroup } = this.#replica
    const { clock, places, pauseKey, log } = this.#options
    const keys = sender.unsent.splice(-KEYS_IN_FLIGHT_MAX).flatMap(key => group.leader?.state.paused.get(key) ?? [])
    const failed = new Map<KeyId, Error>()
    const sendTo = (other: number, key: PausedKey): Promise<unknown> =>
      pauseKey(group.info, other, key).catch(error => failed.set(key, error))
    const othersOf = ({ hash }: KeyId): readonly number[] => places()?.others(hash, partition) ?? []
    await Promise.all(keys.flatMap(key => othersOf(key).map(other => sendTo(other, key))))

    const [error] = failed.values()
    if (error !== undefined && sender.retryAtMs === undefined) {
      const message = `consumer group ${group.name} keeps trying to pause keys of ${name} in their other partitions: ${error.message}`
      log({ level: 'warn', group: raftGroup, message })
    }
    sender.unsent.unshift(...failed.keys())
    sender.retryAtMs = error === undefined ? undefined : clock.monotonicMs() + RETRY_MS
    sender.inFlight = undefined
    this.#wake(group)
  }
}
