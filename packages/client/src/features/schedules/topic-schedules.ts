/** Lists and cancels the scheduled records of a topic. */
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
import type { CallOptions } from '../../cluster/topic-admin.ts'
import { encodeKey } from '../../producer/append-input.ts'
import type { TopicProducer } from '../../producer/topic-producer.ts'

/** A scheduled record or recurring schedule, as listed by `topic.schedules.list()`. */
export interface ScheduledRecord<K = string> extends ListedRules {
  /** The id under which the record was scheduled. */
  readonly id: string
  /** The record's key, or null if it has none. */
  readonly key: K | null
  /**
   * When the record is next due, in milliseconds since 1970. Undefined while that is being computed, and `Infinity`
   * once `times` is exhausted.
   */
  readonly due: number | undefined
  /** The cron expression. Like `timeZone` and `everyMs`, present only for recurring schedules. */
  readonly cron?: string
  /** The time zone of `cron`, by default `UTC`. Present only with `cron`. */
  readonly timeZone?: string
  /** The interval between occurrences. Present only if the record was scheduled with it. */
  readonly everyMs?: number
}

/** Identifies the scheduled record for `topic.schedules.cancel()`. */
export interface CancelInput<K = string> {
  /** The id that `topic.schedule()` returned. */
  readonly id: string
  /** The key with which the record was scheduled. */
  readonly key?: K | null | undefined
  /** Cancels the call, which then rejects with CANCELLED. */
  readonly signal?: AbortSignal | undefined
}

/** Selects the scheduled records for `topic.schedules.cancelAll()`. */
export interface CancelAllInput {
  /** The id prefix of the records to cancel. Must not be empty. */
  readonly prefix: string
  /** Cancels the call, which then rejects with CANCELLED. */
  readonly signal?: AbortSignal | undefined
}

/** Properties that `cancel` ignores, so that it accepts the objects returned by `schedule` and `list`. */
const RESULT_PROPERTIES = [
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

/** Lists and cancels a topic's scheduled records. It is available as `topic.schedules`. */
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
   * Cancels a scheduled record or recurring schedule; it is not released after this call resolves. Concurrent
   * `schedule` and `cancel` calls for one record take effect in call order.
   *
   * @returns whether such a record was scheduled
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, INVALID_ARGUMENT
   */
  async cancel(input: CancelInput<K>): Promise<boolean> {
    checkOptions('schedules.cancel()', input, ['id', 'key', 'signal'], RESULT_PROPERTIES)
    const { id, key, signal } = input
    checkRecordId(id)
    // Copy the key, because the caller may reuse its array while this call waits.
    const keyBytes = key == null ? null : new Uint8Array(encodeKey(this.#key, key))
    const topic = this.#topic
    const directory = this.#directory
    const request = { topic, id, ...(keyBytes && { key: keyBytes }) }
    const cancel = () => directory.callOnce(({ log }, call) => log.cancelScheduled(request, call), signal)
    const { turn, end } = this.#producer().scheduleOrder.begin('cancel', id, keyBytes)
    try {
      if (turn !== undefined) await untilAborted(turn, signal)
      const { schedulePartitions } = await directory.topic(topic, signal)
      // If the cluster does not support schedules, ask partition 0 anyway to get its error.
      const partition = schedulePartitionOf(id, keyBytes, Math.max(1, schedulePartitions))
      return (await directory.runQueued(topic, partition, cancel, signal)).cancelled
    } catch (reason) {
      return await toCaller(reason)
    } finally {
      end()
    }
  }

  /**
   * Cancels all time-scheduled records whose id starts with `prefix`, regardless of key. Works in batches and is not
   * atomic: records scheduled during the call may remain. Needs the `manage` permission.
   *
   * @returns the number of cancelled records
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, INVALID_ARGUMENT, CANCELLED. With outcome `unknown`, some records
   * may have been cancelled; call it again.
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
      // If the cluster does not support schedules, ask partition 0 anyway to get its error.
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
   * Lists the topic's scheduled records, in no particular order.
   *
   * @throws MillraceError UNKNOWN_TOPIC, UNSUPPORTED, RANGE_DAMAGED, CANCELLED
   */
  async *list(options: CallOptions = {}): AsyncGenerator<ScheduledRecord<K>, void, undefined> {
    checkOptions('schedules.list()', options, ['signal'])
    const { signal } = options
    const { schedulePartitions } = await this.#directory.refresh(this.#topic, signal).catch(toCaller)
    // If the cluster does not support schedules, ask partition 0 anyway to get its error.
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
