/**
 * Finds the first tombstone that must not expire, on the leader of a partition. Producers with different partitioners put
 * a key into several partitions. A fold cannot remove the value in another one, and without the tombstone that value
 * would be the key's newest record again.
 */
import type { Clock, NodeEvent } from '@millrace/raft-node'
import { type Frame, FrameRecords, LIMITS, MillraceError, nextOffsetAfter } from '@millrace/record'
import type { KeyPeers, NewestOfKey } from '../../keys/key-peers.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { readableIndex } from '../files/readable-index.ts'
import type { CompactedReplica } from './compacted-replica.ts'

export interface TombstoneCheckOptions {
  readonly clock: Pick<Clock, 'setTimer' | 'monotonicMs'>
  readonly peers: KeyPeers
  readonly log: (event: NodeEvent) => void
}

interface Tombstone {
  readonly offset: number
  readonly timestamp: number
  readonly key: Uint8Array
}

const RETRY_MS = 5_000

export class TombstoneCheck {
  readonly #replica: CompactedReplica
  readonly #options: TombstoneCheckOptions
  #clearedBelow = 0
  #isRunning = false
  #retryAtMs = 0
  #lastWarning: string | undefined

  constructor(replica: CompactedReplica, options: TombstoneCheckOptions) {
    this.#replica = replica
    this.#options = options
  }

  /** No tombstone below this offset hides a value. It rises only when a check ends, since each rise costs a fold. */
  get clearedBelow(): number {
    return this.#clearedBelow
  }

  /**
   * Starts to check the tombstones that are aging, unless that is done.
   * @param others the topic's other partitions
   */
  poll(others: readonly number[]): void {
    const { kept, machine } = this.#replica
    const { tombstonesBelow, aging } = machine.fold
    const from = Math.max(this.#clearedBelow, tombstonesBelow)
    if (this.#isRunning || from >= aging.below || kept.manifest.latestBelow < aging.below) return
    if (this.#options.clock.monotonicMs() >= this.#retryAtMs) void this.#run(from, aging.below, others)
  }

  async #run(from: number, end: number, others: readonly number[]): Promise<void> {
    let offset = from
    this.#isRunning = true
    try {
      for await (const tombstones of this.#batches(from, end)) {
        offset = tombstones[0]!.offset
        const needed = await this.#firstNeeded(tombstones, others)
        if (needed === undefined) continue
        offset = needed.offset
        const cause = `partition ${needed.valuePartition} has an older value of the key at offset ${offset}`
        return this.#wait(`${cause}; append a tombstone of that key to that partition`)
      }
      offset = end
    } catch (error) {
      const isOutage = error instanceof MillraceError && error.retryable
      this.#wait(isOutage || !this.#replica.leading ? undefined : `their keys cannot be looked up: ${String(error)}`)
    } finally {
      this.#clearedBelow = offset
      this.#isRunning = false
    }
  }

  /** Postpones the next check. @param cause is logged, unless it was the last time too */
  #wait(cause: string | undefined): void {
    const { clock, log } = this.#options
    const { group, name } = this.#replica
    this.#retryAtMs = clock.monotonicMs() + RETRY_MS
    if (cause === undefined || cause === this.#lastWarning) return
    this.#lastWarning = cause
    log({ level: 'warn', group, message: `partition ${name}: tombstones do not expire, because ${cause}` })
  }

  /** Reads the tombstones in [from, end) from the kept files, in batches for one look-up each. */
  async *#batches(from: number, end: number): AsyncGenerator<readonly Tombstone[]> {
    const { kept } = this.#replica
    for (let offset = from; ; ) {
      // A fold or retention may have replaced the files since the last step.
      const start = Math.max(offset, kept.removedBelow)
      const file = kept.manifest.files.find(({ end, tombstones }) => end > start && tombstones > 0)
      if (file === undefined) return
      const first = Math.max(start, file.first)
      if (first >= end) return
      const frames = await kept.frames(first, COMPACTION_LIMITS.stepBytes)
      const found = frames.flatMap(tombstonesIn).filter(({ offset }) => offset >= first && offset < end)
      while (found.length > 0) yield found.splice(0, LIMITS.keysPerLookUpMax)
      offset = nextOffsetAfter(frames.at(-1)!.header)
      await new Promise<void>(resolve => void this.#options.clock.setTimer(1, resolve))
    }
  }

  async #firstNeeded(
    tombstones: readonly Tombstone[],
    others: readonly number[],
  ): Promise<{ readonly offset: number; readonly valuePartition: number } | undefined> {
    const keys = tombstones.map(({ key }) => key)
    const newest = await this.#options.peers.findKeys(this.#replica.topic, others, keys)
    for (const [at, { offset, timestamp, key }] of tombstones.entries()) {
      const value = await this.#valueBehind(newest[at], key, others)
      if (value !== undefined && value.timestamp <= timestamp) return { offset, valuePartition: value.partition }
    }
    return undefined
  }

  /** The key's newest value in these partitions. Their tombstones do not count, since they may expire too. */
  async #valueBehind(
    newest: NewestOfKey | undefined,
    key: Uint8Array,
    partitions: readonly number[],
  ): Promise<NewestOfKey | undefined> {
    if (newest?.isTombstone !== true) return newest
    const rest = partitions.filter(partition => partition !== newest.partition)
    if (rest.length === 0) return undefined
    const [next] = await this.#options.peers.findKeys(this.#replica.topic, rest, [key])
    return await this.#valueBehind(next, key, rest)
  }
}

function tombstonesIn(frame: Frame): readonly Tombstone[] {
  const records = new FrameRecords(frame)
  const index = readableIndex(records)
  const found: Tombstone[] = []
  if (index === undefined || index.hasStreams) return found
  index.eachKey(i => {
    if (index.isTombstone(i))
      found.push({ offset: records.offset(i), timestamp: records.timestamp(i), key: index.key(i)! })
  })
  return found
}
