/** The records of `delivery.ack({ append })`, from the call until they are addressed to their partitions. */
import { MillraceError } from '@millrace/record'
import { bytesOf, hasCondition, OutgoingRecord, type RoutedRecord, traced } from './outgoing-record.ts'
import { type AddressedSet, checkLimit, setBytes, type TopicViews } from './record-placement.ts'
import type { ResultsContext } from './results-context.ts'
import { topicsOf } from './target-topics.ts'

export class JobResults {
  /** What they take of memory, roughly. */
  readonly bytes: number
  readonly #context: ResultsContext
  #records: readonly RoutedRecord[]
  #views: TopicViews | undefined

  /** @throws INVALID_ARGUMENT */
  constructor(context: ResultsContext, append: unknown) {
    this.#context = context
    this.#records = OutgoingRecord.unwrap('append', append, context.directory)
    this.bytes = bytesOf(this.#records)
    if (this.#records.some(hasCondition))
      throw new MillraceError('INVALID_ARGUMENT', 'append: the results of a job take no expect; appendAll() does')
  }

  /** Gives them the headers of their spans, where there is tracing. @param answer when the spans end */
  trace(answer: () => Promise<void>): void {
    const { tracing } = this.#context
    if (tracing !== undefined) this.#records = traced(this.#records, tracing, answer())
  }

  /**
   * To be called once.
   *
   * @returns a promise only where topics have to be looked up
   * @throws MillraceError RECORD_TOO_LARGE, UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNSUPPORTED; APPEND_TIMEOUT if no node answers
   */
  address(): readonly AddressedSet[] | Promise<readonly AddressedSet[]> {
    const { targets, calls } = this.#context
    const topics = topicsOf(this.#records)
    const views = targets.known(topics)
    if (views !== undefined) return this.#encode(views)
    const what = `results for ${topics.join(', ')}`
    const found = calls.make({ what }, ({ signal }) => targets.find(topics, 'results of jobs', signal))
    return found.then(views => this.#encode(views))
  }

  /** The leader has not accepted them. The next attempt of the job must not repeat the mistake. */
  noteRefusal(error: MillraceError): void {
    if (this.#views !== undefined) this.#context.targets.noteRefusal(error, this.#views)
  }

  #encode(views: TopicViews): readonly AddressedSet[] {
    const { placement } = this.#context
    const records = this.#records
    this.#records = []
    this.#views = views
    const shares = placement.place(records, views)
    checkLimit('partitions with results', shares.length, 'resultPartitionsMax')
    const sets = placement.encode(records, shares)
    checkLimit('bytes of results', setBytes(sets), 'resultBytesMax')
    return sets
  }
}
