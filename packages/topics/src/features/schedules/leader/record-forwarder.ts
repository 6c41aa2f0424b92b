/**
 * Forwards due scheduled records that belong to another partition, because partitions were added or the application has
 * its own partitioner. Each is appended there first, under an id that is the same for every attempt, and then removed
 * here.
 */

import type { NewPartitionCommand } from '@millrace/proto'
import type { Clock, NodeEvent } from '@millrace/raft-node'
import { crc32, LIMITS, MillraceError, RecordSetBuilder, recordSetNotes, storedPositions } from '@millrace/record'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { AppendBatch, Appended } from '../../../partition/partition.ts'
import type { PartitionSchedules } from '../state/partition-schedules.ts'
import { movedRecordId } from './moved-record-id.ts'
import { readContents, type ScheduledContent } from './schedule-reader.ts'
import type { SchedulesReplica } from './schedules-replica.ts'

interface ForwarderOptions {
  readonly clock: Pick<Clock, 'setTimer'>
  readonly appendTo: (replica: SchedulesReplica, partition: number, batch: AppendBatch) => Promise<Appended>
  readonly log: (event: NodeEvent) => void
}

type Propose = (command: NewPartitionCommand, hashes?: readonly Uint8Array[]) => Promise<unknown>

const RETRY_MS = 500

export class RecordForwarder {
  readonly #replica: SchedulesReplica
  readonly #options: ForwarderOptions
  readonly #propose: Propose
  /** Partitions with a batch in flight or waiting for a retry. One batch at a time keeps the order of the records. */
  readonly #sending = new Set<number>()

  constructor(replica: SchedulesReplica, options: ForwarderOptions, propose: Propose) {
    this.#replica = replica
    this.#options = options
    this.#propose = propose
  }

  /** Forwards due scheduled records to each target partition that has no batch in flight. */
  send({ leaving }: PartitionSchedules): void {
    const idle = [...leaving].filter(([, to]) => !this.#sending.has(to))
    for (const [partition, records] of Map.groupBy(idle, ([, to]) => to))
      void this.#send(
        partition,
        records.slice(0, WORK_SIZES.leavingRecords).map(([number]) => number),
      )
  }

  async #send(partition: number, numbers: readonly number[]): Promise<void> {
    const { machine, topic, group, partition: own } = this.#replica
    this.#sending.add(partition)
    try {
      const { contents, unreadable } = await readContents(this.#replica, numbers, this.#options.clock)
      const [failure] = unreadable
      const builder = new RecordSetBuilder()
      const firstOmitted = contents.findIndex(
        ({ number, data, dueMs }) =>
          !builder.add({
            ...data,
            scheduledFor: dueMs,
            id: movedRecordId(group, number),
            idWindowMs: LIMITS.idWindowMsMax,
          }),
      )
      const sent = firstOmitted < 0 ? contents : contents.slice(0, firstOmitted)
      if (sent.length > 0) {
        const { bytes: payload, count, codec } = builder.build()
        const notes = recordSetNotes(payload)!
        const appended = await this.#options.appendTo(this.#replica, partition, {
          payload,
          payloadCrc: crc32(payload),
          count,
          codec,
          notes,
        })
        await this.#propose({ case: 'left', value: leftList(sent, partition, appended) })
      }
      if (failure !== undefined) throw failure.error
    } catch (error) {
      const message = `${topic}/${own}: scheduled records are due and belong to partition ${partition} now, which does not accept them: ${String(error)}; trying again`
      if (!(error instanceof MillraceError && error.retryable)) this.#options.log({ level: 'warn', group, message })
      await new Promise<void>(resolve => void this.#options.clock.setTimer(RETRY_MS, resolve))
    } finally {
      this.#sending.delete(partition)
      if (this.#replica.leading) this.send(machine.schedules)
    }
  }
}

/**
 * Builds the command that completes the forwarding of scheduled records. Their new positions are included only if a
 * record has options such as `overlap`, because older versions cannot read those fields.
 */
function leftList(sent: readonly ScheduledContent[], partition: number, appended: Appended) {
  const numbers = sent.map(({ number }) => BigInt(number))
  if (sent.every(({ ruleState }) => ruleState === undefined)) return { numbers }
  const places = storedPositions(appended, sent.length)
  return {
    numbers,
    partitions: places.map(place => place.partition ?? partition),
    offsets: places.map(({ offset }) => BigInt(offset)),
  }
}
