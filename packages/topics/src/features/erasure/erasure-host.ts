/**
 * Erases keys in one partition. The caller prepares all partitions of the topic before it stores in any, because a scheduled record
 * may wait in one partition for another. All steps run on the leader, and may be repeated.
 *
 * A batch comes from a search by prefix. If it is interrupted, the caller searches again, and no longer finds the keys
 * whose records are erased or cancelled. So no step may hide a key before its other work is stored, or else the next
 * batch must do that work without knowing the key.
 */

import { invariants, MillraceError } from '@millrace/record'
import { wallMs } from '@millrace/record/real-timers'
import { confirmLeader } from '../../base/leader-entries.ts'
import type { TopicConfig } from '../../base/topic-config.ts'
import type { ConsumerGroupInfo } from '../../catalogue/consumer-group-info.ts'
import { proposeCommand } from '../../partition/propose-command.ts'
import { firstOffset } from '../groups/reads/first-offset.ts'
import type { CancelledPortion } from '../schedules/leader/schedule-search.ts'
import { type ErasableKeys, flowKeys, KEY_SOURCES, nameOf, type SearchPosition } from './erasable-keys.ts'
import { cancelJobsOf, cancelLeftJobs } from './erased-jobs.ts'
import type { ErasedPartition } from './erased-partition.ts'
import { appendErasure, ordinaryTombstone } from './erasing-tombstone.ts'
import type { ErasureState } from './erasure-state.ts'
import { firstUnread, type TombstoneReader, type UnreadTombstone } from './unread-tombstones.ts'

export interface Erasure {
  readonly keys: readonly Uint8Array[]
  /** When the erasure was requested; the same for all partitions. */
  readonly timeMs: number
  readonly isUrgent: boolean
  /** Whether the keys are a batch of an erasure by prefix. */
  readonly isBatch?: boolean
  /**
   * Fires when the caller abandons the erase request. The tombstone must not be appended after that, or it could erase
   * records that the caller has written since.
   */
  readonly signal?: AbortSignal
}

export interface ErasureHostOptions {
  /** Undefined if the replica has no purge to finish. */
  readonly pendingPurge: () => PendingPurge | undefined
  /** The settings and the consumer groups of the partition's topic; undefined if it was deleted. */
  readonly consumedTopic: () =>
    | { readonly config: TopicConfig; readonly groups: readonly ConsumerGroupInfo[] }
    | undefined
}

export interface Prepared {
  /** For each key, whether the partition has a record of it, which may be an erasing tombstone. */
  readonly hasRecords: readonly boolean[]
  /** Whether one of the keys had something to erase. */
  readonly isFound: boolean
}

export interface PendingPurge {
  /** The replica has purged all erasures from before this time. */
  readonly sinceMs: number
  readonly reason: string
}

export class ErasureHost {
  readonly #partition: ErasedPartition
  readonly #pendingPurge: ErasureHostOptions['pendingPurge']
  readonly #consumedTopic: ErasureHostOptions['consumedTopic']
  /** When the newest urgent erasure that this host has stored was requested. */
  #urgentMs = 0
  /** The term in which this leader has searched for left jobs; undefined once a later store has failed. */
  #searchedTerm: number | undefined
  #runningStores = 0

  constructor(partition: ErasedPartition, { pendingPurge, consumedTopic }: ErasureHostOptions) {
    this.#pendingPurge = pendingPurge
    this.#consumedTopic = consumedTopic
    this.#partition = partition
  }

  get state(): Pick<ErasureState, 'endOffset' | 'erasedBelow' | 'find' | 'isRemoved'> {
    return this.#partition.core.machine.erasures
  }

  get pending(): PendingPurge | undefined {
    return this.#pendingPurge()
  }

  /** For each consumer group that is behind, the first erasing tombstone that waits for it. */
  unread(nowMs: number): readonly UnreadTombstone[] {
    const { erasures } = this.#partition.core.machine
    const topic = erasures.size === 0 ? undefined : this.#consumedTopic()
    if (topic === undefined) return []
    return topic.groups.flatMap(
      group => firstUnread(erasures.tombstones, this.#readerOf(group), topic.config, nowMs) ?? [],
    )
  }

  /** The consumer groups that have yet to handle the key's erasing tombstone in this partition. */
  groupsBehind(key: Uint8Array): readonly string[] {
    const tombstone = this.state.find(key)
    if (tombstone === undefined) return []
    const { groups = [] } = this.#consumedTopic() ?? {}
    return groups.flatMap(group => (this.#readerOf(group).isSettled(Number(tombstone.offset)) ? [] : group.name))
  }

  /** The offsets of the erasing tombstones that the consumer group has yet to handle in this partition. */
  unreadBy(group: ConsumerGroupInfo): readonly number[] {
    const { isSettled } = this.#readerOf(group)
    return this.#partition.core.machine.erasures.tombstones
      .map(({ offset }) => Number(offset))
      .filter(at => !isSettled(at))
  }

  /**
   * The timestamp at which the log on disk begins, if it may still hold copies of records that the outbox sent to the
   * given topic. Otherwise undefined.
   */
  copiesSinceMs(topicId: number): number | undefined {
    const { handle, machine } = this.#partition.core
    const { delivered, queues } = machine.results.tables.outbox
    const { timestamp } = handle.log.storedBase ?? handle.log.base
    const targets = [...delivered.all].flatMap(([target, last]) => (last.timestamp < timestamp ? [] : target))
    return [...targets, ...queues.keys()].some(target => target.startsWith(`${topicId}/`)) ? timestamp : undefined
  }

  /**
   * One step of the search for keys with a prefix.
   * @param source an index of {@link KEY_SOURCES}
   * @throws MillraceError from reads
   */
  async list(prefix: Uint8Array, source: number, from: SearchPosition): Promise<ErasableKeys> {
    await this.#confirmLeader()
    return await KEY_SOURCES[source]!(this.#partition, prefix, from)
  }

  /**
   * The first step of a batch. It requests a purge, because a tombstone in another partition may hide a key before this
   * partition has stored the batch. Throws like {@link prepare}.
   *
   * @returns for each key, whether the partition has a record of it that is not erased
   */
  async announce(keys: readonly Uint8Array[], timeMs: number): Promise<readonly boolean[]> {
    await this.#confirmLeader()
    await this.#requestPurge(timeMs, false)
    return this.#haveData(keys, await this.#newestOffsets(keys))
  }

  /**
   * The second step of a batch, for keys that have only scheduled records or flows. Each key gets an ordinary tombstone,
   * by which a repeated search finds it after {@link prepare}. An erasing tombstone must not come first, since it would
   * report the key as erased while its records still wait. Throws like {@link prepare}.
   */
  async appendPlaceholders(keys: readonly Uint8Array[], signal?: AbortSignal): Promise<void> {
    const partition = this.#partition
    await this.#confirmLeader()
    assertWanted(signal)
    const append = (key: Uint8Array): Promise<unknown> =>
      new Promise((stored, failed) =>
        partition.append(ordinaryTombstone(key, Math.floor(wallMs())), { stored, failed }),
      )
    await Promise.all(keys.map(append))
  }

  /**
   * Cancels the scheduled records of the keys, and the flows that would append to them.
   *
   * @param holdsSchedules whether this partition holds the scheduled records of one of the keys
   * @throws MillraceError from proposals and reads by key
   */
  async prepare(keys: readonly Uint8Array[], holdsSchedules: boolean, signal?: AbortSignal): Promise<Prepared> {
    const partition = this.#partition
    await this.#confirmLeader()
    const names = new Set(keys.map(nameOf))
    const hasKey = (key: Uint8Array): boolean => names.has(nameOf(key))
    let cancelled = 0
    if (holdsSchedules && partition.schedules.size > 0)
      for (let after: number | undefined = 0; after !== undefined; assertWanted(signal)) {
        const portion: CancelledPortion = await partition.schedules.cancelMatching({ hasKey }, after)
        cancelled += portion.cancelled
        after = portion.next
      }
    const waiting = new Set(flowKeys(partition).map(nameOf))
    const withFlows = keys.filter(key => waiting.has(nameOf(key)))
    for (const key of withFlows) await partition.results.flows.cancelKey(key)
    const newest = await this.#newestOffsets(keys)
    const hasData = this.#haveData(keys, newest).includes(true)
    return {
      hasRecords: newest.map(offset => offset !== undefined),
      isFound: hasData || cancelled + withFlows.length > 0,
    }
  }

  /**
   * Appends the tombstones and requests a purge. A partition without records of the keys purges too, since its files may
   * hold what no index finds: removed records, and the entries of schedules, results and flows. Throws like
   * {@link prepare}.
   *
   * @param needsTombstone for each key, whether to append it even if the partition has no record of the key
   */
  async store(erasure: Erasure, needsTombstone: readonly boolean[]): Promise<void> {
    this.#runningStores++
    try {
      await this.#store(erasure, needsTombstone)
    } catch (error) {
      this.#searchedTerm = undefined
      throw error
    } finally {
      this.#runningStores--
    }
  }

  #confirmLeader(): Promise<number> {
    const { handle, name } = this.#partition.core
    return confirmLeader(handle, name)
  }

  async #store(erasure: Erasure, needsTombstone: readonly boolean[]): Promise<void> {
    const { keys, timeMs, isUrgent, isBatch = false, signal } = erasure
    const partition = this.#partition
    await this.#confirmLeader()
    const erased: Uint8Array[] = []
    for (const [i, key] of keys.entries()) {
      // Check again whether the partition has records of the key: a scheduled one may have been released since the
      // erasure was prepared.
      if (needsTombstone[i] || (await partition.keys.latest(key)) !== undefined) erased.push(key)
    }
    assertWanted(signal)
    const appends = erased.map(key => appendErasure(partition, key, timeMs))
    // A store must not fail while a tombstone is in flight, or the next search for left jobs could precede it.
    await Promise.allSettled(appends)
    await Promise.all(appends)
    await invariants?.pause('an erasure has stored its tombstones')
    await cancelJobsOf(partition, keys)
    const leftSinceMs = isBatch ? await this.#cancelLeftJobs(keys.length === 0) : timeMs
    if (isUrgent) this.#urgentMs = Math.max(this.#urgentMs, timeMs)
    // The failure reasons of left jobs belong to their earlier erasure, which must be pending until they are purged. An
    // erasure stays pending until all earlier requests are purged, so one that an urgent erasure has overtaken is urgent
    // too.
    await this.#requestPurge(Math.min(timeMs, leftSinceMs), timeMs <= this.#urgentMs)
  }

  /**
   * The search reads all open jobs, so a batch skips it unless a store may have left some: one of an earlier leader, one
   * that has failed, or one that still runs, perhaps without its caller.
   *
   * @param isForced searches in any case, which reaches the jobs that the last search spared because a member held them
   */
  async #cancelLeftJobs(isForced: boolean): Promise<number> {
    const { term } = this.#partition.core.handle
    if (!isForced && this.#searchedTerm === term && this.#runningStores === 1) return Number.POSITIVE_INFINITY
    this.#searchedTerm = term
    return await cancelLeftJobs(this.#partition)
  }

  #requestPurge(timeMs: number, isUrgent: boolean): Promise<void> {
    return proposeCommand(this.#partition.core, { case: 'requestPurge', value: { time: BigInt(timeMs), isUrgent } })
  }

  #readerOf(group: ConsumerGroupInfo): TombstoneReader {
    const { name, id } = group
    const { machine } = this.#partition.core
    const state = machine.consumers.get(id)
    // A group without state has never started here, and will begin at its first offset.
    const firstUnsettled =
      state?.firstUnsettled ?? Math.max(firstOffset(group, this.#partition.core), machine.logStartOffset)
    return { name, firstUnsettled, isSettled: offset => state?.isSettled(offset) ?? offset < firstUnsettled }
  }

  /** Looks the keys up in turn, since each look-up may hold a whole batch in memory. */
  async #newestOffsets(keys: readonly Uint8Array[]): Promise<readonly (number | undefined)[]> {
    const offsets: (number | undefined)[] = []
    for (const key of keys) offsets.push((await this.#partition.keys.latest(key))?.offset)
    return offsets
  }

  #haveData(keys: readonly Uint8Array[], newest: readonly (number | undefined)[]): readonly boolean[] {
    return keys.map((key, i) => newest[i] !== undefined && !this.#isErasedAt(key, newest[i]))
  }

  /** Whether the record at `offset` is the key's erasing tombstone. */
  #isErasedAt(key: Uint8Array, offset: number): boolean {
    return this.state.find(key)?.offset === BigInt(offset)
  }
}

function assertWanted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw new MillraceError('CANCELLED', 'the caller gave up')
}
