/** Holds the records of `delivery.ack({ append })` until they are assigned to partitions and encoded. */
import { MillraceError } from '@millrace/record'
import { FAN_OUT_LEVEL } from '../../cluster/needed-level.ts'
import { bytesOf, hasCondition, OutgoingRecord, type RoutedRecord, traced } from './outgoing-record.ts'
import { type AddressedSet, checkLimit, setBytes, type TopicViews } from './record-placement.ts'
import type { ResultsContext } from './results-context.ts'
import { topicsOf } from './target-topics.ts'

const USE_PAGES = 'acknowledge a few jobs instead, each of which acknowledges a page of the records'

export class JobResults {
  /** Approximate memory used by the records. */
  readonly bytes: number
  readonly #context: ResultsContext
  #records: readonly RoutedRecord[]
  #views: TopicViews | undefined

  /** @throws INVALID_ARGUMENT unless `append` is a list of this client's outgoing records without conditions */
  constructor(context: ResultsContext, append: unknown) {
    this.#context = context
    this.#records = OutgoingRecord.unwrap('append', append, context.directory)
    this.bytes = bytesOf(this.#records)
    if (this.#records.some(hasCondition))
      throw new MillraceError('INVALID_ARGUMENT', 'append: the results of a job take no expect; appendAll() does')
  }

  /**
   * Adds trace headers to the records if tracing is on.
   * @param answer returns the promise that ends the spans
   */
  trace(answer: () => Promise<void>): void {
    const { tracing } = this.#context
    if (tracing !== undefined) this.#records = traced(this.#records, tracing, answer())
  }

  /**
   * Assigns the records to partitions and encodes them. Call it only once.
   *
   * @returns a promise only if topics must be looked up
   * @throws MillraceError RECORD_TOO_LARGE, UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNSUPPORTED; APPEND_TIMEOUT if no node
   * responds
   */
  address(): readonly AddressedSet[] | Promise<readonly AddressedSet[]> {
    const { targets, calls } = this.#context
    const topics = topicsOf(this.#records)
    const views = targets.known(topics)
    const flowTopics = topicsOf(this.#records.filter(({ flow }) => flow !== undefined))
    if (views !== undefined && flowTopics.every(topic => views.get(topic)!.featureLevel >= FAN_OUT_LEVEL))
      return this.#encode(views)
    const what = `results for ${topics.join(', ')}`
    const found = calls.make({ what }, async ({ signal }) => {
      // An older node would append a last record immediately.
      for (const topic of flowTopics) await targets.atLevel(topic, FAN_OUT_LEVEL, 'last records in ack()', signal)
      return await targets.find(topics, 'results of jobs', signal)
    })
    return found.then(views => this.#encode(views))
  }

  /**
   * Drops stale topic metadata after the leader has rejected the results, so that the job's next attempt can succeed.
   */
  noteRefusal(error: MillraceError): void {
    if (this.#views !== undefined) this.#context.targets.noteRefusal(error, this.#views)
  }

  #encode(views: TopicViews): readonly AddressedSet[] {
    const { placement } = this.#context
    const { records = [], lastRecords = [] } = Object.groupBy(this.#records, ({ flow }) =>
      flow ? 'lastRecords' : 'records',
    )
    this.#records = []
    this.#views = views
    const shares = placement.place(records, views)
    const what = lastRecords.length === 0 ? 'partitions with results' : 'partitions with results, and last records'
    checkLimit(what, shares.length + lastRecords.length, 'resultPartitionsMax', USE_PAGES)
    const sets = [
      ...lastRecords.map(last => placement.encodeLastRecord(last, views)),
      ...placement.encode(records, shares),
    ]
    checkLimit('bytes of results', setBytes(sets), 'resultBytesMax', USE_PAGES)
    return sets
  }
}
