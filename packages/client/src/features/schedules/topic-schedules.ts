/** The records of a topic that wait. */
import {
  type CancelScheduledByPrefixResponse,
  type ListedRules,
  listedRules,
  type ScheduledRecord as WireRecord,
} from '@millrace/proto'
import {
  checkIdPrefix,
  checkOptions,
  checkRecordId,
  MillraceError,
  partlyCancelled,
  schedulePartitionOf,
} from '@millrace/record'
import { toCaller } from '../../base/caller-error.ts'
import { untilAborted } from '../../base/cancellation.ts'
import type { Codec } from '../../base/codec.ts'
import type { ClusterDirectory } from '../../cluster/cluster-directory.ts'
import { encodeKey } from '../../producer/append-input.ts'
import type { TopicProducer } from '../../producer/topic-producer.ts'

export interface ScheduledRecord<K = string> extends ListedRules {
  readonly id: string
  readonly key: K | null
  /** When it comes next, milliseconds since 1970. Undefined: that is being worked out. `Infinity`: its `times` are used up. */
  readonly due: number | undefined
  /** Only of records that repeat. */
  readonly cron?: string
  readonly timeZone?: string
  readonly everyMs?: number
}

export interface CancelInput<K = string> {
  readonly id: string
  /** As it was scheduled. */
  readonly key?: K | null | undefined
  readonly signal?: AbortSignal | undefined
}

export interface CancelAllInput {
  /** The beginning of the ids. Not empty. */
  readonly prefix: string
  readonly signal?: AbortSignal | undefined
}

/** What `schedule` and `list` give may be passed to `cancel`. */
const OF_RESULTS = [
  'due',
  'cron',
  'timeZone',
  'everyMs',
  'until',
  'times',
  'timesLeft',
  'overlap',
  'skipped',
  'latestDue',
]

export class TopicSchedules<K = string> {
  readonly #topic: string
  readonly #directory: ClusterDirectory
  readonly #key: Codec<K>
  readonly #producer: () => TopicProducer

  /** Use `topic.schedules`. */
  constructor(topic: string, directory: ClusterDirectory, key: Codec<K>, producer: () => TopicProducer) {
    this.#topic = topic
    this.#directory = directory
    this.#key = key
    this.#producer = producer
  }

  /**
   * Ends the waiting of a record, also of one that repeats. Afterwards none comes. Calls may overlap: those for one
   * record, also of `schedule`, count in their order.
   *
   * @returns whether one waited
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, INVALID_ARGUMENT
   */
  async cancel(input: CancelInput<K>): Promise<boolean> {
    checkOptions('schedules.cancel()', input, ['id', 'key', 'signal'], OF_RESULTS)
    const { id, key, signal } = input
    checkRecordId(id)
    // A copy: the caller may use its array again while this waits.
    const keyBytes = key == null ? null : new Uint8Array(encodeKey(this.#key, key))
    const topic = this.#topic
    const directory = this.#directory
    const request = { topic, id, ...(keyBytes && { key: keyBytes }) }
    const cancel = () => directory.callOnce(({ log }, call) => log.cancelScheduled(request, call), signal)
    const { turn, end } = this.#producer().scheduleOrder.begin('cancel', id, keyBytes)
    try {
      if (turn !== undefined) await untilAborted(turn, signal)
      const { schedulePartitions } = await directory.topic(topic, signal)
      // A cluster that takes none says so.
      const partition = schedulePartitionOf(id, keyBytes, Math.max(1, schedulePartitions))
      return (await directory.inTurn(topic, partition, cancel, signal)).cancelled
    } catch (reason) {
      return await toCaller(reason)
    } finally {
      end()
    }
  }

  /**
   * Cancels all records that wait for a time and whose id begins with `prefix`, whatever their keys, in portions. Afterwards
   * none comes that was scheduled before the call; those that are scheduled meanwhile may stay. Needs the permission `manage`.
   *
   * @returns how many waited
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, INVALID_ARGUMENT, CANCELLED. With the outcome `unknown` some may be
   *   cancelled: call it again.
   */
  async cancelAll(input: CancelAllInput): Promise<number> {
    checkOptions('schedules.cancelAll()', input, ['prefix', 'signal'])
    const { prefix, signal } = input ?? {}
    checkIdPrefix(prefix)
    const topic = this.#topic
    let cancelled = 0
    try {
      await untilAborted(this.#producer().flush(undefined), signal)
      const { schedulePartitions } = await this.#directory.refresh(topic, signal)
      // A cluster that takes none says so.
      for (let partition = 0; partition < Math.max(1, schedulePartitions); partition++) {
        for (let after: bigint | undefined = 0n; after !== undefined; ) {
          const request = { topic, partition, prefix, after }
          const portion: CancelScheduledByPrefixResponse = await this.#directory.callOnce(
            ({ log }, call) => log.cancelScheduledByPrefix(request, call),
            signal,
          )
          cancelled += portion.cancelled
          after = portion.next
        }
      }
    } catch (reason) {
      return await toCaller(reason instanceof MillraceError ? partlyCancelled(reason, cancelled) : reason)
    }
    return cancelled
  }

  /**
   * All that wait, in no particular order.
   *
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, CANCELLED
   */
  async *list(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<ScheduledRecord<K>, void, undefined> {
    checkOptions('schedules.list()', options, ['signal'])
    const { signal } = options
    const { schedulePartitions } = await this.#directory.refresh(this.#topic, signal).catch(toCaller)
    // A cluster that takes none says so.
    for (let partition = 0; partition < Math.max(1, schedulePartitions); partition++) {
      for (let after = 0n, more = true; more; ) {
        const request = { topic: this.#topic, partition, after }
        const page = await this.#directory.call(({ log }, call) => log.listScheduled(request, call), signal)
        for (const record of page.records) yield this.#read(record)
        more = page.more
        after = page.records.at(-1)?.number ?? after
      }
    }
  }

  #read(record: WireRecord): ScheduledRecord<K> {
    const { id, key, due, cron, timeZone, everyMs } = record
    const rules = listedRules(record)
    return {
      id,
      key: key === undefined ? null : this.#key.decode(key),
      due: due === undefined ? undefined : Number(due),
      ...(cron !== '' && { cron, timeZone: timeZone || 'UTC' }),
      ...(everyMs > 0n && { everyMs: Number(everyMs) }),
      ...rules,
      ...(rules.timesLeft === 0 && { due: Number.POSITIVE_INFINITY }),
    }
  }
}
