/**
 * Fetches the pauses with which an unordered consumer group opens in an added partition. An ordered group needs none: its
 * moved keys ask their earlier partitions before each hand-out.
 */
import { ConsumerGroupChangeSchema } from '@millrace/proto'
import type { NodeEvent } from '@millrace/raft-node'
import type { PartitionHistory } from '../../../placement/partition-history.ts'
import type { GroupPeers, GroupsReplica } from '../reads/groups-replica.ts'
import type { PausedKey } from '../tables/paused-keys.ts'
import type { ActiveGroup } from './active-group.ts'

export interface InheritedPausesOptions extends Pick<GroupPeers, 'pausedKeys'> {
  /** The topic's partitioning history; undefined if no partitions were ever added. */
  readonly places: () => PartitionHistory | undefined
  readonly log: (event: NodeEvent) => void
}

export class InheritedPauses {
  readonly #replica: GroupsReplica
  readonly #options: InheritedPausesOptions
  readonly #wake: (group: ActiveGroup) => void
  readonly #fetched = new WeakMap<ActiveGroup, readonly PausedKey[] | 'fetching'>()
  /** The groups whose last fetch has failed. */
  readonly #failing = new WeakSet<ActiveGroup>()

  /** @param wake called when the group's pauses are known */
  constructor(replica: GroupsReplica, options: InheritedPausesOptions, wake: (group: ActiveGroup) => void) {
    this.#replica = replica
    this.#options = options
    this.#wake = wake
  }

  /** @returns undefined until the earlier partitions have answered */
  take(group: ActiveGroup): readonly PausedKey[] | undefined {
    const { partition, level } = this.#replica
    const places = group.info.order === 'none' ? this.#options.places() : undefined
    if (places === undefined || places.countBefore(partition) === 0) return []
    if (!level.allows(ConsumerGroupChangeSchema.field.pauses)) return []
    const fetched = this.#fetched.get(group)
    if (fetched === undefined) void this.#fetch(group, places)
    if (typeof fetched !== 'object') return undefined
    this.#fetched.delete(group)
    return fetched
  }

  async #fetch(group: ActiveGroup, places: PartitionHistory): Promise<void> {
    const { partition, name, group: raftGroup } = this.#replica
    this.#fetched.set(group, 'fetching')
    // An operator's pause is in every partition, and so in the first. A handler's is where its key was.
    const earlier = places.relatives(partition).filter(other => other > 0 && other < places.countBefore(partition))
    try {
      const lists = await Promise.all([0, ...earlier].map(other => this.#options.pausedKeys(group.info, other)))
      const [ofFirst = [], ...ofOthers] = lists
      const moved = ofOthers.flat().filter(({ hash }) => places.others(hash, partition).length > 0)
      const byDigest = new Map([...moved, ...ofFirst].map(key => [key.digest, key]))
      this.#fetched.set(group, [...byDigest.values()])
    } catch (error) {
      // The next tick tries again.
      this.#fetched.delete(group)
      const message = `consumer group ${group.name} waits in ${name} for the paused keys of earlier partitions: ${(error as Error).message}`
      if (!this.#failing.has(group)) this.#options.log({ level: 'warn', group: raftGroup, message })
      this.#failing.add(group)
      return
    }
    this.#wake(group)
  }
}
