/**
 * Acknowledgements with results, from when members send them until an entry has them. They keep their order, and wait while the
 * partition's outbox has no room.
 */
import type { AddressedRecords } from '@millrace/proto'
import { Fifo, MillraceError } from '@millrace/record'
import { type HandOutEnd, jobKey } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { JobsInTransit } from '../state/jobs-in-transit.ts'
import type { MemberMessage } from './member-table.ts'

export type EndedMessage = Extract<MemberMessage, { type: 'ended' }>

/** A member is done with a record, if these results count with it. */
export interface JobResults {
  readonly fence: number
  readonly offset: number
  readonly results: readonly AddressedRecords[]
  /** Why the results cannot be taken. The record comes again then. */
  readonly refusal?: MillraceError | undefined
}

/** The partition's outbox, as the leader of a consumer group sees it. */
export interface GroupOutbox {
  hasRoomFor(results: readonly AddressedRecords[], group: number): boolean
  /** False while the node refuses records for lack of disk space. */
  hasSpace(): boolean
  /** Whether an acknowledgement with results has counted; undefined: that is not known. */
  hasCounted(fence: number, offset: number): boolean | undefined
  inTransit(): JobsInTransit
  /** Bytes of results at which an entry is full, and that may wait for one. */
  readonly limits: { readonly entryBytes: number; readonly queuedBytes: number }
}

const FIRST_EPOCH = 1
const NO_JOBS = new JobsInTransit()

export const NO_OUTBOX: GroupOutbox = {
  hasRoomFor: () => false,
  hasSpace: () => true,
  hasCounted: () => false,
  inTransit: () => NO_JOBS,
  limits: { entryBytes: 0, queuedBytes: 0 },
}

export function resultBytes(results: readonly AddressedRecords[] = []): number {
  return results.reduce((sum, { topic, recordSet }) => sum + topic.length + recordSet.length, 0)
}

export function endWithResults({ fence, offset, results }: JobResults): HandOutEnd {
  return { fence, offsets: [offset], outcome: 'done', results }
}

export class QueuedResults {
  readonly #group: number
  readonly #state: ConsumerGroupState
  readonly #outbox: GroupOutbox
  #queue = new Fifo<JobResults>()
  #bytes = 0
  /** The fences of the results in the queue and in entries that are under way. */
  readonly #open = new Map<string, number>()
  readonly #refusals = new Map<string, MillraceError>()

  constructor(group: number, state: ConsumerGroupState, outbox: GroupOutbox) {
    this.#group = group
    this.#state = state
    this.#outbox = outbox
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0
  }

  /** Why no more can wait here. */
  get refusal(): MillraceError | undefined {
    if (this.#bytes < this.#outbox.limits.queuedBytes) return undefined
    return new MillraceError(
      'THROTTLED',
      `${this.#bytes} bytes of results wait for room in the outbox of the partition`,
    )
  }

  /** Whether the first results have to wait for capacity in the outbox, or for disk space. Call {@link dropStale} before. */
  get isBlocked(): boolean {
    const job = this.#queue.first
    return job !== undefined && !(this.#outbox.hasSpace() && this.#outbox.hasRoomFor(job.results, this.#group))
  }

  /**
   * Whether new hand-outs would only bring more results to wait. On a full disk they go on until the results fill an entry, since
   * jobs without results can still be done.
   */
  get stopsHandOuts(): boolean {
    return this.isBlocked && (this.#outbox.hasSpace() || this.#bytes >= this.#outbox.limits.entryBytes)
  }

  /** Drops the results at the head of the queue whose records have left their hand-outs. */
  dropStale(): void {
    for (let job = this.#queue.first; job !== undefined; job = this.#queue.first) {
      if (this.#state.handOuts.get(job.fence)?.records.has(job.offset) === true) return
      this.applied([this.#shift()])
    }
  }

  /** Whether it is neither applied nor dropped yet. */
  has({ fence, offset }: Pick<JobResults, 'fence' | 'offset'>): boolean {
    return this.#open.has(jobKey(fence, offset))
  }

  /** The members whose results are neither applied nor dropped yet. */
  senders(): ReadonlySet<number | undefined> {
    return new Set(Array.from(this.#open.values(), fence => this.#state.handOuts.get(fence)?.member))
  }

  add(job: JobResults): void {
    this.#open.set(jobKey(job.fence, job.offset), job.fence)
    this.#queue.push(job)
    this.#bytes += resultBytes(job.results)
  }

  /** Those for the next entry. */
  take(): readonly JobResults[] {
    const jobs: JobResults[] = []
    for (let bytes = 0; bytes < this.#outbox.limits.entryBytes; ) {
      this.dropStale()
      if (this.isEmpty || this.isBlocked) break
      const job = this.#shift()
      bytes += resultBytes(job.results)
      jobs.push(job)
    }
    return jobs
  }

  /** They were taken, and are in no entry after all. */
  putBack(jobs: readonly JobResults[]): void {
    if (jobs.length === 0) return
    const later = this.#queue
    this.#queue = new Fifo()
    this.#bytes = 0
    for (const job of jobs) this.add(job)
    while (later.length > 0) this.add(later.shift()!)
  }

  applied(jobs: readonly JobResults[]): void {
    for (const { fence, offset } of jobs) this.#open.delete(jobKey(fence, offset))
  }

  /** What has become of the results of a record that is no longer in its hand-out. */
  outcomeOf({ fence, offset }: Pick<JobResults, 'fence' | 'offset'>): 'settled' | 'taken' | 'inDoubt' {
    const hasCounted = this.#outbox.hasCounted(fence, offset)
    if (hasCounted === true) return 'settled'
    // A job that has counted stays settled, unless a seek or a loss of entries has begun another epoch.
    const mayHaveCounted = this.#state.isSettled(offset) || this.#state.epoch > FIRST_EPOCH
    return hasCounted === undefined && mayHaveCounted ? 'inDoubt' : 'taken'
  }

  /** The member hears why when the record has left its hand-out: before that it would go on with the key. */
  refuse({ fence, offset }: JobResults, refusal: MillraceError): void {
    this.#refusals.set(jobKey(fence, offset), refusal)
  }

  isRefused({ fence, offset }: JobResults): boolean {
    return this.#refusals.has(jobKey(fence, offset))
  }

  /** Says of the records in a message whose results were refused why that was. */
  withRefusals(message: EndedMessage): readonly EndedMessage[] {
    if (this.#refusals.size === 0) return [message]
    const refused: EndedMessage[] = []
    const offsets = message.offsets.filter(offset => {
      const key = jobKey(message.fence, offset)
      const refusal = this.#refusals.get(key)
      if (refusal !== undefined) refused.push({ ...message, offsets: [offset], as: 'refused', refusal })
      return !this.#refusals.delete(key)
    })
    return offsets.length === 0 ? refused : [{ ...message, offsets }, ...refused]
  }

  #shift(): JobResults {
    const job = this.#queue.shift()!
    this.#bytes -= resultBytes(job.results)
    return job
  }
}
