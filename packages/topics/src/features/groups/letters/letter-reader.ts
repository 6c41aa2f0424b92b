/** Reads parked records from a partition's log, and makes the dead letters for one entry. */
import { create } from '@bufbuild/protobuf'
import { type AddressedRecords, AddressedRecordsSchema } from '@millrace/proto'
import { FrameRecords, MillraceError, type RecordData } from '@millrace/record'
import type { TopicInfo } from '../../../base/topic-config.ts'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { CoreReplica } from '../../../partition/core-replica.ts'
import { failureCounts } from '../changes/last-death.ts'
import type { ListedRecord } from '../state/listed-records.ts'
import { hashOf, letterPartition, letterSet } from './letter-record.ts'

export type Parking = readonly [offset: number, record: ListedRecord]

/** A letter before the leader's last check. */
export interface Draft {
  readonly parking: Parking
  readonly key: Uint8Array | null
  /** Absent for a tombstone or a compacted record. */
  readonly records?: AddressedRecords
  /** Whether the record names a flow. */
  readonly hasFlow?: boolean
}

export interface Drafts {
  readonly drafts: readonly Draft[]
  /** Whether a size limit has ended the search. */
  readonly hasMore: boolean
  /** Why some of the parkings got no letter. */
  readonly reason: string | undefined
}

export interface LetterTarget {
  readonly topic: Pick<TopicInfo, 'name' | 'id' | 'partitions'>
  /** Whether the outbox accepts letters for a partition of the topic. */
  readonly hasCapacity: (partition: number) => boolean
}

/** The result of an earlier read of a parked record whose letter had to wait. */
type EarlierRead = { readonly hash: number | null } | { readonly damage: string; readonly retryAtMs: number }

const DAMAGE_RETRY_MS = 5_000
/** Each read counts as this many bytes more, so that small and failed reads are limited too. */
const READ_COST_BYTES = 4_096

export class LetterReader {
  readonly #replica: Pick<CoreReplica, 'topic' | 'partition' | 'read'>
  readonly #nowMs: () => number
  /** Saves reading these records again at each search. */
  readonly #earlier = new WeakMap<ListedRecord, EarlierRead>()

  constructor(replica: Pick<CoreReplica, 'topic' | 'partition' | 'read'>, nowMs: () => number) {
    this.#replica = replica
    this.#nowMs = nowMs
  }

  /** @param parkings ascending */
  async read(group: string, parkings: readonly Parking[], target: LetterTarget): Promise<Drafts> {
    const { letters, letterBytes, letterReadBytes } = WORK_SIZES
    const drafts: Draft[] = []
    let reason: string | undefined
    let frame: FrameRecords | undefined
    let bytes = 0
    let readBytes = 0
    for (const parking of parkings) {
      const [offset, listed] = parking
      const obstacle = this.#obstacle(listed, target)
      reason ??= obstacle
      if (obstacle !== undefined) continue
      if (drafts.length >= letters || bytes >= letterBytes || readBytes >= letterReadBytes)
        return { drafts, reason, hasMore: true }
      try {
        if (frame === undefined || offset >= frame.end) {
          readBytes += READ_COST_BYTES
          frame = await this.#frameAt(offset)
          readBytes += frame.setBytes.length
        }
        const i = frame.indexOf(offset)
        const job = i < 0 ? undefined : frame.set.record(i)
        if (job?.value == null) {
          drafts.push({ parking, key: null })
          continue
        }
        const hash = hashOf(job.key)
        this.#earlier.set(listed, { hash })
        const full = this.#obstacle(listed, target)
        reason ??= full
        if (full !== undefined) continue
        const records = this.#letterOf(group, parking, job, target.topic)
        bytes += records.recordSet.length
        drafts.push({ parking, key: job.key && Uint8Array.from(job.key), records, hasFlow: job.partOf !== undefined })
      } catch (error) {
        if (!(error instanceof MillraceError)) throw error
        const damage = `offset ${offset} cannot be read: ${error.message}`
        this.#earlier.set(listed, { damage, retryAtMs: this.#nowMs() + DAMAGE_RETRY_MS })
        reason ??= damage
      }
    }
    return { drafts, reason, hasMore: false }
  }

  #obstacle(listed: ListedRecord, { topic, hasCapacity }: LetterTarget): string | undefined {
    const known = this.#earlier.get(listed)
    if (known === undefined) return undefined
    if ('damage' in known) return known.retryAtMs > this.#nowMs() ? known.damage : undefined
    const partition = letterPartition(known.hash, this.#replica.partition, topic.partitions.length)
    return hasCapacity(partition) ? undefined : `the outbox for ${topic.name}/${partition} is full`
  }

  async #frameAt(offset: number): Promise<FrameRecords> {
    const [frame] = (await this.#replica.read(offset, 1)).frames
    if (frame === undefined) throw new MillraceError('OFFSET_OUT_OF_RANGE', 'the log has no such record')
    return new FrameRecords(frame)
  }

  #letterOf(
    group: string,
    [offset, listed]: Parking,
    job: RecordData,
    target: LetterTarget['topic'],
  ): AddressedRecords {
    const { topic, partition } = this.#replica
    const failure = {
      topic,
      group,
      partition,
      offset,
      ...(job.id !== undefined && { id: job.id }),
      ...failureCounts(listed),
      error: listed.error,
      ...(listed.parkedMs !== undefined && { time: listed.parkedMs }),
    }
    return create(AddressedRecordsSchema, {
      topic: target.name,
      topicId: BigInt(target.id),
      partition: letterPartition(hashOf(job.key), partition, target.partitions.length),
      recordSet: letterSet(job, failure),
    })
  }
}
