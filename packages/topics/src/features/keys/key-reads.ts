/** Reads by key from one replica. It refuses them where reads by offset would be refused, and searches the index otherwise. */
import type { CoreReplica } from '../../partition/core-replica.ts'
import type { KeyReadResult, KeyRecord, LatestOptions } from './key-record.ts'
import type { KeyWait } from './key-waiters.ts'
import type { PartitionKeys } from './partition-keys.ts'

type Replica = Pick<
  CoreReplica,
  'handle' | 'kept' | 'logStartOffset' | 'highWatermark' | 'readRefusal' | 'logRefusal' | 'outOfRange'
>

export class KeyReads {
  readonly #replica: Replica
  readonly #keys: PartitionKeys

  constructor(replica: Replica, keys: PartitionKeys) {
    this.#replica = replica
    this.#keys = keys
  }

  /**
   * The records of a key from an offset on.
   *
   * @param bytesMax may be exceeded by one record
   * @throws MillraceError like a read by offset; UNSUPPORTED if the topic has no index by key; REPLICA_BEHIND while the
   * index is being built
   */
  async read(key: Uint8Array, fromOffset: number, bytesMax: number): Promise<KeyReadResult> {
    const replica = this.#replica
    const unusable = fromOffset < replica.highWatermark ? replica.logRefusal() : replica.readRefusal
    if (unusable !== undefined) throw unusable
    if (!(fromOffset >= replica.logStartOffset && fromOffset <= replica.highWatermark))
      throw replica.outOfRange(fromOffset)
    const result = await this.#keys.read(key, fromOffset, bytesMax)
    // Check the offset again: a trim during the search removes records from the key index, so the result may be
    // incomplete.
    if (fromOffset < (replica.kept?.startOffset ?? replica.handle.log.base.nextOffset))
      throw replica.outOfRange(fromOffset)
    return result
  }

  /** The newest applied record of a key, if any. The caller must confirm leadership. Throws like {@link read}. */
  async latest(key: Uint8Array, options?: LatestOptions): Promise<KeyRecord | undefined> {
    const unusable = this.#replica.readRefusal
    if (unusable !== undefined) throw unusable
    return await this.#keys.latest(key, options)
  }

  /**
   * Calls `wake` once, asynchronously: after a record that may have the key is applied, or when the leader, the index
   * or `readRefusal` may have changed. Until then no new record of the key appears below `highWatermark`, so a reader
   * must register first and read afterwards.
   *
   * @throws MillraceError UNSUPPORTED if the topic has no index by key
   */
  wait(key: Uint8Array, wake: () => void): KeyWait {
    const wait = this.#keys.wait(key, wake)
    if (this.#replica.readRefusal !== undefined) this.#keys.follower.waiters.wakeAll()
    return wait
  }
}
