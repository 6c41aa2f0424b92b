/** The records of a topic that wait. */
import type { ScheduledRecord as WireRecord } from '@millrace/proto'
import { checkOptions, checkRecordId, schedulePartitionOf } from '@millrace/record'
import { toCaller } from '../base/caller-error.ts'
import { untilAborted } from '../base/cancellation.ts'
import type { Codec } from '../base/codec.ts'
import type { ClusterDirectory } from '../cluster/cluster-directory.ts'
import { encodeKey } from './append-input.ts'
import type { ScheduleOrder } from './schedule-order.ts'

export interface ScheduledRecord<K = string> {
  readonly id: string
  readonly key: K | null
  /** When it comes next, milliseconds since 1970. Undefined: that is being worked out. */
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

/** What `schedule` and `list` give may be passed to `cancel`. */
const OF_RESULTS = ['due', 'cron', 'timeZone', 'everyMs']

export class TopicSchedules<K = string> {
  readonly #topic: string
  readonly #directory: ClusterDirectory
  readonly #key: Codec<K>
  readonly #order: () => ScheduleOrder

  /** Use `topic.schedules`. */
  constructor(topic: string, directory: ClusterDirectory, key: Codec<K>, order: () => ScheduleOrder) {
    this.#topic = topic
    this.#directory = directory
    this.#key = key
    this.#order = order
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
    const { turn, end } = this.#order().begin('cancel', id, keyBytes)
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

  #read({ id, key, due, cron, timeZone, everyMs }: WireRecord): ScheduledRecord<K> {
    return {
      id,
      key: key === undefined ? null : this.#key.decode(key),
      due: due === undefined ? undefined : Number(due),
      ...(cron !== '' && { cron, timeZone: timeZone || 'UTC' }),
      ...(everyMs > 0n && { everyMs: Number(everyMs) }),
    }
  }
}
