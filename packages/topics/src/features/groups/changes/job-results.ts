/**
 * Queues acknowledgements with results until they are put into an entry. They keep their order, and wait while the
 * partition's outbox is full.
 */
import type { AddressedRecords } from '@millrace/proto'
import { Fifo, invariants, MillraceError } from '@millrace/record'
import { type HandOutEnd, jobKey } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { JobsInTransit } from '../state/jobs-in-transit.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { MemberMessage } from './member-table.ts'

export type EndedMessage = Extract<MemberMessage, { type: 'ended' }>

/** An acknowledgement that takes effect only together with its results. */
export interface JobResults {
  readonly fence: number
  readonly offset: number
  readonly results: readonly AddressedRecords[]
  /** Why the results are refused. The record is then redelivered. */
  readonly refusal?: MillraceError | undefined
}

type Results = JobResults['results']

/** An acknowledgement that cannot be queued yet. `scoped` is set once its flows are known, to null if it is dropped. */
interface Unscoped {
  readonly job: JobResults
  scoped: Results | null | undefined
}

/** The partition's outbox, as the leader of a consumer group sees it. */
export interface GroupOutbox {
  hasCapacityFor(results: readonly AddressedRecords[], group: number): boolean
  /** False while the node refuses records for lack of disk space. */
  hasSpace(): boolean
  /** Whether an acknowledgement with results took effect; undefined if unknown. */
  hasCounted(fence: number, offset: number): boolean | undefined
  inTransit(): JobsInTransit
  /**
   * Completes results with what their entry must say about flows.
   *
   * @param isWanted whether the job is still in its hand-out
   * @param decided is called later, once, if the answer needs I/O; with undefined if the results are not wanted any more
   * @returns undefined if the answer needs I/O
   */
  scope(job: JobResults, isWanted: () => boolean, decided: (results: Results | undefined) => void): Results | undefined
  /** Maximum bytes of results per entry and in the queue. */
  readonly limits: { readonly entryBytes: number; readonly queuedBytes: number }
}

const FIRST_EPOCH = 1
const NO_JOBS = new JobsInTransit()

export const NO_OUTBOX: GroupOutbox = {
  hasCapacityFor: () => false,
  hasSpace: () => true,
  hasCounted: () => false,
  inTransit: () => NO_JOBS,
  scope: ({ results }) => results,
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
  /** By key lock, the acknowledgements that wait for `GroupOutbox.scope`, or behind one that does. */
  readonly #unscoped = new Map<number | string, Fifo<Unscoped>>()
  #unscopedBytes = 0
  /** The fences of queued and in-flight acknowledgements, by job key. */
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

  /** The error for new results while too many are already waiting for outbox capacity. */
  get refusal(): MillraceError | undefined {
    const bytes = this.#bytes + this.#unscopedBytes
    if (bytes < this.#outbox.limits.queuedBytes) return undefined
    return new MillraceError('THROTTLED', `${bytes} bytes of results are queued for the partition's full outbox`)
  }

  /**
   * Whether the oldest queued job's results must wait for outbox capacity or disk space. Call {@link dropStale} first.
   */
  get isBlocked(): boolean {
    const job = this.#queue.first
    return job !== undefined && !(this.#outbox.hasSpace() && this.#outbox.hasCapacityFor(job.results, this.#group))
  }

  /**
   * Whether hand-outs should pause because results are blocked. On a full disk they continue until the queued results
   * fill an entry, since jobs without results can still finish.
   */
  get stopsHandOuts(): boolean {
    return this.isBlocked && (this.#outbox.hasSpace() || this.#bytes >= this.#outbox.limits.entryBytes)
  }

  /** Drops the results at the head of the queue whose records have left their hand-outs. */
  dropStale(): void {
    for (let job = this.#queue.first; job !== undefined; job = this.#queue.first) {
      if (this.#isHeld(job)) return
      this.applied([this.#shift()])
    }
  }

  /** Whether the acknowledgement is still queued or in flight. */
  has({ fence, offset }: Pick<JobResults, 'fence' | 'offset'>): boolean {
    return this.#open.has(jobKey(fence, offset))
  }

  /** The members whose results are neither applied nor dropped yet. */
  senders(): ReadonlySet<number | undefined> {
    return new Set(Array.from(this.#open.values(), fence => this.#state.handOuts.get(fence)?.member))
  }

  /** Queues an acknowledgement once its flows are known. Meanwhile only those of the same key wait behind it. */
  add(job: JobResults): void {
    const { fence, offset } = job
    this.#open.set(jobKey(fence, offset), fence)
    const lock = this.#state.handOuts.get(fence)?.records.lockOf(offset) ?? NO_LOCK
    const lane = lock === NO_LOCK ? jobKey(fence, offset) : lock
    const unscoped: Unscoped = { job, scoped: undefined }
    unscoped.scoped = this.#outbox.scope(
      job,
      () => this.#isHeld(job),
      results => {
        unscoped.scoped = results ?? null
        this.#queueScoped(lane)
      },
    )
    const earlier = this.#unscoped.get(lane)
    if (earlier === undefined && unscoped.scoped !== undefined) {
      this.#push({ ...job, results: unscoped.scoped })
      return
    }
    const waiting = earlier ?? new Fifo<Unscoped>()
    waiting.push(unscoped)
    this.#unscoped.set(lane, waiting)
    this.#unscopedBytes += resultBytes(job.results)
  }

  /** Dequeues the acknowledgements for the next entry. */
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

  /** Requeues acknowledged jobs and their results, ahead of newer ones, after proposing them to Raft failed. */
  putBack(jobs: readonly JobResults[]): void {
    if (jobs.length === 0) return
    const later = this.#queue
    this.#queue = new Fifo()
    this.#bytes = 0
    for (const job of jobs) this.#push(job)
    while (later.length > 0) this.#push(later.shift()!)
  }

  applied(jobs: readonly JobResults[]): void {
    for (const { fence, offset } of jobs) this.#open.delete(jobKey(fence, offset))
  }

  /** The outcome of an acknowledgement with results whose record is no longer in its hand-out. */
  outcomeOf({ fence, offset }: Pick<JobResults, 'fence' | 'offset'>): 'settled' | 'taken' | 'inDoubt' {
    const hasCounted = this.#outbox.hasCounted(fence, offset)
    if (hasCounted === true) return 'settled'
    // An acknowledged job stays settled, unless a seek or lost entries have reset the consumer group's state.
    const mayHaveCounted = this.#state.isSettled(offset) || this.#state.epoch > FIRST_EPOCH
    return hasCounted === undefined && mayHaveCounted ? 'inDoubt' : 'taken'
  }

  /**
   * Remembers why a job's results were refused, to report it once the job's hand-out has ended. If notified earlier,
   * the member would start the key's next record.
   */
  refuse({ fence, offset }: Pick<JobResults, 'fence' | 'offset'>, refusal: MillraceError): void {
    this.#refusals.set(jobKey(fence, offset), refusal)
  }

  isRefused({ fence, offset }: JobResults): boolean {
    return this.#refusals.has(jobKey(fence, offset))
  }

  /** Splits the records whose results were refused into separate messages that carry the reason. */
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

  #isHeld({ fence, offset }: JobResults): boolean {
    return this.#state.handOuts.get(fence)?.records.has(offset) === true
  }

  #queueScoped(lane: number | string): void {
    const waiting = this.#unscoped.get(lane)
    while (waiting?.first?.scoped !== undefined) {
      const { job, scoped } = waiting.shift()!
      this.#unscopedBytes -= resultBytes(job.results)
      if (scoped) this.#push({ ...job, results: scoped })
      else this.applied([job])
    }
    if (waiting?.length === 0) this.#unscoped.delete(lane)
  }

  #push(job: JobResults): void {
    this.#queue.push(job)
    this.#bytes += resultBytes(job.results)
  }

  #shift(): JobResults {
    const job = this.#queue.shift()!
    this.#bytes -= resultBytes(job.results)
    invariants?.check(this.#queue.length > 0 || this.#bytes === 0, 'an empty queue of results counts no bytes')
    return job
  }
}
