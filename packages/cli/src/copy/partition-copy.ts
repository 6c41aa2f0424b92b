/**
 * Copies one partition. Each batch is stored whole or not at all, and only if the target ends where this copy expects.
 * So a second copy, another writer, or a late append of a killed copy stops this one, and nothing is stored twice.
 */
import { MillraceError } from '@millrace/record'
import { CliError, describeError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { formatCount } from '../terminal/quantities.ts'
import {
  batchesOf,
  type CopyEnd,
  type CopyWatch,
  digestOf,
  naming,
  type PartitionRange,
  type RawRecord,
} from './copy-end.ts'
import { COMPARED_RECORDS, ResumeSearch } from './resume-point.ts'
import { refusal, streamsRefusal } from './source-checks.ts'

/** Limits of one append, which are those of the SDK's own batches. A larger record is appended alone. */
const BATCH_BYTES_MAX = 1_048_576
const KEYED_BATCH_BYTES_MAX = 65_536
/** A batch encodes the step from one `createTime` to the next in 32 bits. */
const TIME_STEP_MS_MAX = 0x7fff_ffff
/** Upper bounds for the encoding of a record and of a header, beside their content. */
const RECORD_OVERHEAD_BYTES = 64
const HEADER_OVERHEAD_BYTES = 16

/** The result of one run in a partition. */
export interface CopiedPartition {
  readonly partition: number
  /** Records that this run has stored. */
  readonly records: number
  /** Records that earlier runs have stored. */
  readonly recordsBefore: number
  /** Jobs of flows among `records`, which are plain records in the target. */
  readonly flowJobs: number
  /** Whether records have lower offsets in the target than in the source. */
  readonly offsetsDiffer: boolean
  /** The source's first offset. Retention or a trim has removed the records below it. */
  readonly sourceStart: number
}

export interface PartitionEnd {
  readonly side: CopyEnd
  readonly range: PartitionRange
}

export class PartitionCopy {
  readonly #source: PartitionEnd
  readonly #target: PartitionEnd
  readonly #watch: CopyWatch
  readonly #partition: number

  constructor(source: PartitionEnd, target: PartitionEnd, watch: CopyWatch) {
    this.#source = source
    this.#target = target
    this.#watch = watch
    this.#partition = source.range.partition
  }

  /**
   * Finds the source offset at which the copy continues. Stores nothing.
   * @throws CliError unless the target is empty, or ends with one identifiable record of the source
   */
  async findStart(): Promise<number> {
    const { side, range } = this.#source
    const copied = this.#target.range.end
    if (copied === 0) return range.start
    const tail = await this.#targetTail()
    if (tail.length === 0) throw this.#cannotResume('has had records, and its last one was removed')
    // Without gaps, the records that are skipped can be counted without reading them.
    const offset = range.mayHaveGaps ? range.start : Math.min(range.end, Math.max(range.start, copied - tail.length))
    const search = new ResumeSearch(tail, copied, offset - range.start)
    for await (const records of batchesOf(side, { partition: this.#partition, offset }, this.#watch.signal)) {
      let reached = offset
      for (const record of records) {
        reached = record.offset
        search.push({ offset: reached, digest: digestOf(record) })
      }
      if (search.isDone) break
      this.#watch.onProgress(`looking for the end of the earlier copy in ${this.#position(reached)}`)
    }
    const point = search.result
    if (point.type === 'found') return point.nextOffset
    throw this.#cannotResume(
      point.type === 'ambiguous'
        ? 'ends with records that the source has several times'
        : 'ends with records that the source does not have: they are not from a copy, or the source has removed them since',
    )
  }

  /**
   * Copies from the result of {@link findStart} to the source's current end.
   * @param hasKeys whether the target has an index by key, whose look-ups read whole batches
   */
  async run(start: number, hasKeys: boolean): Promise<CopiedPartition> {
    const { side, range } = this.#source
    const partition = this.#partition
    const recordsBefore = this.#target.range.end
    const bytesMax = hasKeys ? KEYED_BATCH_BYTES_MAX : BATCH_BYTES_MAX
    let end = recordsBefore
    let sourceEnd = end === 0 ? 0 : start
    let flowJobs = 0
    let batch: RawRecord[] = []
    let bytes = 0
    const flush = async (): Promise<void> => {
      await naming(this.#target.side, this.#append(batch, end))
      end += batch.length
      batch = []
      bytes = 0
      this.#watch.onProgress(`copying ${this.#position(sourceEnd)}`)
    }
    for await (const records of batchesOf(side, { partition, offset: start }, this.#watch.signal)) {
      for (const record of records) {
        if (record.isControl) throw streamsRefusal(side.topic.name)
        const size = sizeOf(record)
        const last = batch.at(-1)
        const isFarApart = last !== undefined && Math.abs(record.createTime - last.createTime) > TIME_STEP_MS_MAX
        if (isFarApart || (last !== undefined && bytes + size > bytesMax)) await flush()
        batch.push(record)
        bytes += size
        sourceEnd = record.offset + 1
        if (record.partOf !== undefined) flowJobs++
      }
    }
    if (batch.length > 0) await flush()
    const offsetsDiffer = sourceEnd !== end
    return { partition, records: end - recordsBefore, recordsBefore, flowJobs, offsetsDiffer, sourceStart: range.start }
  }

  async #append(batch: readonly RawRecord[], partitionOffset: number): Promise<void> {
    const { client, topic } = this.#target.side
    const partition = this.#partition
    const records = batch.map(({ keyBytes: key, valueBytes: value, headers, contentType, createTime }, at) => {
      const expect = at === 0 ? { partitionOffset } : undefined
      return topic.record({ key, value, headers, contentType, createTime, partition, expect })
    })
    try {
      await client.appendAll(records, { signal: this.#watch.signal })
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      const where = `target ${topic.name}/${partition}`
      if (error.code === 'EXPECTATION_FAILED') {
        const message = `${where} got records from another copy or writer. Nothing was stored twice; stop the other one, and run the command again`
        throw new CliError(message, EXIT.failed, { cause: error })
      }
      if (error.outcome !== 'unknown') throw error
      const message = `${where}: ${describeError(error)}. The last batch may be stored; run the command again, and it continues without storing it twice`
      throw new CliError(message, EXIT.failed, { cause: error })
    }
  }

  /** Digests of the target's last records, back to the first gap. Empty if its last record was removed. */
  async #targetTail(): Promise<string[]> {
    const { side, range } = this.#target
    let next = Math.max(range.start, range.end - COMPARED_RECORDS)
    let tail: string[] = []
    for await (const records of batchesOf(side, { partition: this.#partition, offset: next }, this.#watch.signal)) {
      for (const record of records) {
        if (record.offset >= range.end) return next === range.end ? tail : []
        if (record.offset !== next) tail = []
        tail.push(digestOf(record))
        next = record.offset + 1
      }
    }
    return next === range.end ? tail : []
  }

  #position(offset: number): string {
    const { side, range } = this.#source
    const end = Math.max(offset, range.end)
    return `${side.topic.name}/${this.#partition}: offset ${formatCount(offset)} of ${formatCount(end)}`
  }

  #cannotResume(reason: string): CliError {
    const { name } = this.#target.side.topic
    return refusal(
      `target ${name}/${this.#partition} ${reason}. The copy cannot tell where to continue; copy into a new topic with --to-topic`,
    )
  }
}

/** An upper bound for a record's size in a batch. Text takes at most three bytes per UTF-16 unit. */
function sizeOf({ keyBytes, valueBytes, headers, contentType }: RawRecord): number {
  let bytes = RECORD_OVERHEAD_BYTES + (keyBytes?.length ?? 0) + (valueBytes?.length ?? 0) + 3 * contentType.length
  for (const { name, value } of headers) bytes += HEADER_OVERHEAD_BYTES + 3 * name.length + value.length
  return bytes
}
