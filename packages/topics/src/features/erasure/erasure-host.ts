/**
 * Erases keys in one partition. The caller prepares all partitions of the topic before it stores in any, because a scheduled record
 * may wait in one partition for another. Both steps run on the leader, and may be repeated.
 */

import { FrameRecords, keyHash, MillraceError } from '@millrace/record'
import { confirmLeader } from '../../base/leader-entries.ts'
import { proposeCommand } from '../../partition/propose-command.ts'
import type { HostedReplica } from '../hosted-replica.ts'
import type { ErasureState } from './erasure-state.ts'
import type { PendingPurge, Purger } from './purger.ts'

export interface Erasure {
  readonly key: Uint8Array
  /** When the erasure was requested; the same for all partitions. */
  readonly timeMs: number
  readonly isUrgent: boolean
  /**
   * Fires when the caller abandons the erase request. The tombstone must not be appended after that, or it could erase
   * records that the caller has written since.
   */
  readonly signal?: AbortSignal
}

const READ_BYTES = 65_536

export class ErasureHost {
  readonly #replica: HostedReplica
  readonly #purger: Purger

  constructor(replica: HostedReplica, purger: Purger) {
    this.#purger = purger
    this.#replica = replica
  }

  get state(): Pick<ErasureState, 'endOffset' | 'erasedBelow' | 'find'> {
    return this.#replica.machine.erasures
  }

  get pending(): PendingPurge | undefined {
    return this.#purger.pending(this.#replica)
  }

  /**
   * The timestamp at which the log on disk begins, if it may still hold copies of records that the outbox sent to the
   * given topic. Otherwise undefined.
   */
  copiesSinceMs(topicId: number): number | undefined {
    const { handle, machine } = this.#replica
    const { delivered, queues } = machine.results.tables.outbox
    const { timestamp } = handle.log.storedBase ?? handle.log.base
    const targets = [...delivered.all].flatMap(([target, last]) => (last.timestamp < timestamp ? [] : target))
    return [...targets, ...queues.keys()].some(target => target.startsWith(`${topicId}/`)) ? timestamp : undefined
  }

  /**
   * Cancels the key's scheduled records, and the flows that would append to it.
   *
   * @param isHome whether the key maps to this partition, which then holds its scheduled records
   * @returns whether the partition has records of the key
   * @throws MillraceError from proposals and reads by key
   */
  async prepare(key: Uint8Array, isHome: boolean, signal?: AbortSignal): Promise<boolean> {
    const { handle, name, machine, schedules, results } = this.#replica
    await confirmLeader(handle, name)
    if (isHome && machine.schedules.waiting.size > 0)
      for (let after: number | undefined = 0; after !== undefined; assertWanted(signal))
        after = (await schedules.cancelMatching({ key }, after)).next
    if (machine.results.tables.flows.waiting.size > 0) await results.flows.cancelKey(key)
    return await this.#hasRecords(key)
  }

  /**
   * Appends the tombstone and requests a purge. A partition without records of the key purges too, since its files may
   * hold what no index finds: removed records, and the entries of schedules, results and flows. Throws like
   * {@link prepare}.
   *
   * @param needsTombstone append it even if the partition has no record of the key
   */
  async store({ key, timeMs, isUrgent, signal }: Erasure, needsTombstone: boolean): Promise<void> {
    const replica = this.#replica
    await confirmLeader(replica.handle, replica.name)
    // Check again whether the partition has records of the key: a scheduled one may have been released since the
    // erasure was prepared.
    const appends = needsTombstone || (await this.#hasRecords(key))
    assertWanted(signal)
    await this.#cancelOpen(key, appends ? await replica.appendErasure(key, timeMs) : replica.compactedBelow)
    await proposeCommand(replica, { case: 'requestPurge', value: { time: BigInt(timeMs), isUrgent } })
  }

  async #hasRecords(key: Uint8Array): Promise<boolean> {
    return (await this.#replica.latest(key)) !== undefined
  }

  /**
   * Cancels erased records that are open in consumer groups, which store failure reasons and never revisit a parked
   * record. Other erased records are cancelled when a group reaches them.
   */
  async #cancelOpen(key: Uint8Array, below: number): Promise<void> {
    const { groups } = this.#replica
    for (const { group, offsets } of groups.openRecords(keyHash(key))) {
      const gone = await this.#goneAmong(offsets.filter(offset => offset < below))
      if (gone.length === 0) continue
      await groups.host.cancelAll(group, gone).catch((error: unknown) => {
        if (!(error instanceof MillraceError && error.code === 'GROUP_DELETED')) throw error
      })
    }
  }

  /** The offsets whose records are erased or compacted. */
  async #goneAmong(offsets: readonly number[]): Promise<readonly number[]> {
    const replica = this.#replica
    const gone: number[] = []
    let frames: readonly FrameRecords[] = []
    for (const offset of offsets.toSorted((a, b) => a - b)) {
      if (offset < replica.logStartOffset) continue
      if (offset >= (frames.at(-1)?.end ?? 0))
        frames = (await replica.read(offset, READ_BYTES)).frames.map(frame => new FrameRecords(frame))
      const records = frames.find(({ end }) => offset < end)!
      const i = records.indexOf(offset)
      if (i < 0 || offset < this.state.erasedBelow(records.set.key(i))) gone.push(offset)
    }
    return gone
  }
}

function assertWanted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new MillraceError('CANCELLED', 'the caller gave up')
}
