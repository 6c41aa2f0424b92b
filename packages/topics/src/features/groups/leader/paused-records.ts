/** Reads the keys of the records that have the hash of a paused key, for `KeyPauses`. Each group has one read at a time. */
import type { NodeEvent } from '@millrace/raft-node'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { KeyPauses, Unread } from '../dispatch/key-pauses.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { storedKeys } from '../reads/stored-keys.ts'
import { keyIdOf } from '../tables/paused-keys.ts'
import type { ActiveGroup } from './active-group.ts'

export class PausedRecords {
  readonly #replica: GroupsReplica
  readonly #log: (event: NodeEvent) => void
  readonly #wake: (group: ActiveGroup) => void
  readonly #reading = new WeakSet<ActiveGroup>()
  /** The groups whose last read has failed. */
  readonly #failing = new WeakSet<ActiveGroup>()

  /** @param wake called after each read */
  constructor(replica: GroupsReplica, log: (event: NodeEvent) => void, wake: (group: ActiveGroup) => void) {
    this.#replica = replica
    this.#log = log
    this.#wake = wake
  }

  /** Starts the group's next read, if one is due. */
  read(group: ActiveGroup, pauses: KeyPauses): void {
    if (this.#reading.has(group)) return
    pauses.followFold(this.#replica.compactedBelow)
    if (!pauses.hasUnread) return
    const unread = pauses.nextUnread(WORK_SIZES.pausedRecords)
    // A record is scanned as soon as it is proposed. The next tick finds it committed.
    const offsets = unread?.offsets.filter(offset => offset < this.#replica.highWatermark) ?? []
    if (offsets.length > 0) void this.#read(group, pauses, { hash: unread!.hash, offsets })
  }

  async #read(group: ActiveGroup, pauses: KeyPauses, { hash, offsets }: Unread): Promise<void> {
    const digests = new Map<number, string | undefined>()
    let last: { readonly key: Uint8Array; readonly digest: string } | undefined
    this.#reading.add(group)
    try {
      for await (const [offset, key] of storedKeys(
        this.#replica,
        offsets.toSorted((a, b) => a - b),
      )) {
        if (key != null && (last === undefined || Buffer.compare(key, last.key) !== 0))
          last = { key, digest: keyIdOf(key).digest }
        digests.set(offset, key == null ? undefined : last!.digest)
      }
    } catch (error) {
      // The records stay blocked, and the next tick tries again.
      const { name, group: raftGroup } = this.#replica
      const message = `consumer group ${group.name} cannot read the keys of paused records in ${name}: ${(error as Error).message}`
      if (!this.#failing.has(group)) this.#log({ level: 'warn', group: raftGroup, message })
      this.#failing.add(group)
      return
    } finally {
      this.#reading.delete(group)
    }
    this.#failing.delete(group)
    // A seek replaces the dispatcher, which then no longer holds this state.
    if (group.leader?.dispatcher.pauses === pauses) pauses.sort(hash, digests)
    this.#wake(group)
  }
}
