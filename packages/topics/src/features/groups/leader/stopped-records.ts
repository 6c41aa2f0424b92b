/** Reads the keys of the records that have the hash of a stopped key, for `StoppedKeys`. Each group has one read at a time. */
import type { NodeEvent } from '@millrace/raft-node'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { ReadKey, StoppedKeys, Unread } from '../dispatch/stopped-keys.ts'
import type { GroupsReplica } from '../reads/groups-replica.ts'
import { storedKeys } from '../reads/stored-keys.ts'
import { digestOf } from '../tables/paused-keys.ts'
import type { ActiveGroup } from './active-group.ts'

/** The leader does not keep the bytes of a longer key. */
const KEPT_KEY_BYTES_MAX = 128

export class StoppedRecords {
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
  read(group: ActiveGroup, stopped: StoppedKeys): void {
    if (this.#reading.has(group)) return
    stopped.followFold(this.#replica.compactedBelow)
    // A record is scanned as soon as it is proposed. The next tick finds it committed.
    const unread = stopped.nextUnread(WORK_SIZES.stoppedOffsets, this.#replica.highWatermark)
    if (unread !== undefined) void this.#read(group, stopped, unread)
  }

  async #read(group: ActiveGroup, stopped: StoppedKeys, unread: Unread): Promise<void> {
    this.#reading.add(group)
    let keys: ReadonlyMap<number, ReadKey | undefined>
    try {
      keys = await this.#keysAt(unread.offsets)
    } catch (error) {
      // The records stay blocked, and the next tick tries again.
      const { name, group: raftGroup } = this.#replica
      const message = `consumer group ${group.name} cannot read the keys of blocked records in ${name}: ${(error as Error).message}`
      if (!this.#failing.has(group)) this.#log({ level: 'warn', group: raftGroup, message })
      this.#failing.add(group)
      return
    } finally {
      this.#reading.delete(group)
    }
    this.#failing.delete(group)
    // A seek replaces the dispatcher, which then no longer holds this state.
    if (group.leader?.dispatcher.stopped === stopped) stopped.sort(unread, keys)
    this.#wake(group)
  }

  async #keysAt(offsets: readonly number[]): Promise<ReadonlyMap<number, ReadKey | undefined>> {
    const keys = new Map<number, ReadKey | undefined>()
    let last: { readonly key: Uint8Array; readonly digest: string; readonly text: string | undefined } | undefined
    for await (const [offset, key, timeMs] of storedKeys(this.#replica, offsets)) {
      if (key == null) {
        keys.set(offset, undefined)
        continue
      }
      if (last === undefined || Buffer.compare(key, last.key) !== 0) {
        const text = key.length > KEPT_KEY_BYTES_MAX ? undefined : Buffer.from(key).toString('latin1')
        last = { key, digest: digestOf(key), text }
      }
      keys.set(offset, { offset, digest: last.digest, text: last.text, timeMs })
    }
    return keys
  }
}
