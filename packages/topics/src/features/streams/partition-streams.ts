/**
 * The streams of one partition: validates an operation (a *step*), has the `StreamLeader` decide it, and reads the
 * requested data.
 */

import { decodeLeaseIds, MillraceError } from '@millrace/record'
import { streamNameOf } from './control-records.ts'
import { LeaseWatch } from './lease-watch.ts'
import { dataOf, NO_DATA, type StreamData } from './stream-body.ts'
import type { Decision, Question } from './stream-decision.ts'
import { readChunks, readForks, walkBack } from './stream-history.ts'
import { type LedLog, StreamLeader } from './stream-leader.ts'
import type { StreamPlace } from './stream-offset.ts'
import { hasOpenLease } from './stream-state.ts'
import { checkStep, type ReadStep, type StepAnswer, type StreamStep, type StreamView } from './stream-step.ts'

export interface StreamPartition extends LedLog {
  /** The error while the feature level or the topic allows no streams. */
  refusal(): MillraceError | undefined
  isShortOfMemory(): boolean
  term(): number
  /**
   * Admits a new stream lease.
   * @returns a function to call when the lease is stored or refused
   * @throws MillraceError UNSUPPORTED, THROTTLED
   */
  admitLease(name: string): () => void
  warn(message: string): void
}

export class PartitionStreams {
  readonly #partition: StreamPartition
  #leader: StreamLeader | undefined
  /** Expires stream leases. Undefined on a follower. */
  #leases: LeaseWatch | undefined

  constructor(partition: StreamPartition) {
    this.#partition = partition
  }

  /** Number of cached streams. */
  get size(): number {
    return this.#leader?.size ?? 0
  }

  /**
   * Runs one stream operation, which sees everything acknowledged before the call. Leader only. The caller must have
   * checked that the stream belongs to this partition.
   *
   * @throws MillraceError like an append and a read by key; stream errors, after which nothing is stored
   */
  async run(name: string, step: StreamStep): Promise<StepAnswer> {
    const partition = this.#partition
    const unsupported = partition.refusal()
    if (unsupported !== undefined) throw unsupported
    if (partition.isShortOfMemory()) this.#leader?.forgetUnused()
    checkStep(name, step)
    const leader = this.#currentLeader()
    if (step.type === 'renew') return await this.#renew(leader, decodeLeaseIds(step.ids))
    if (step.type === 'part' || step.type === 'back') {
      // The requested range was committed before this request was built, so only a deposed leader can lack it.
      if (step.end >= partition.highWatermark())
        throw new MillraceError('LEADER_STARTING', `this node does not have offset ${step.end} yet`)
      if (step.type === 'back') return { stored: 0, ...(await walkBack(partition, step)) }
      return { stored: 0, chunks: await readChunks(partition, name, step) }
    }
    const { stream, stored, refusal, producerSequence } = await this.#decide(leader, name, step)
    if (hasOpenLease(stream?.state)) this.#leases?.add(name, stream.state)
    else if (stream !== undefined) this.#leases?.closed(stream.state.id)
    if (refusal !== undefined) throw refusal
    if (step.type === 'forks') return { stream, stored, forks: await readForks(partition, stream?.state.lastFork) }
    if (step.type !== 'read') return { stream, stored, producerSequence }
    const from = ownPosition(stream!, step)
    const range = from && { ...step, from, end: stream!.state.end }
    return { stream, stored, chunks: range && (await readChunks(partition, name, range)) }
  }

  erased(key: Uint8Array, stored: Promise<unknown>): void {
    const name = streamNameOf(key)
    if (name !== undefined)
      this.#leader?.erased(
        name,
        stored.then(() => this.#leases?.erased(name)),
      )
  }

  /** Reports that a test has advanced the clock. Resolves when the leases that have run out are renewed or have ended. */
  async skip(ms: number): Promise<void> {
    await this.#leases?.skip(ms)
  }

  /** Starts or ends the leader's work on streams. Must be called when the replica may have begun or ceased to lead. */
  leaderChanged(): void {
    const partition = this.#partition
    if (this.#leader !== undefined && partition.notLeading(this.#leader.term) !== undefined) this.#endLeader()
    if (partition.leases().size > 0 && partition.notLeading(partition.term()) === undefined) this.#currentLeader()
  }

  #decide(leader: StreamLeader, name: string, step: Question['step']): Promise<Decision> {
    const partition = this.#partition
    const question = { name, step, data: dataIn(name, step) }
    if (step.type !== 'create' || step.leaseMs === undefined || partition.leases().has(name))
      return leader.decide(question)
    const endRequest = partition.admitLease(name)
    return leader.decide(question).finally(endRequest)
  }

  /**
   * Renews stream leases and confirms leadership. A deposed leader's renewal would have no effect, and it would report
   * leases granted by its successor as ended.
   */
  async #renew(leader: StreamLeader, ids: readonly number[]): Promise<StepAnswer> {
    const leases = this.#leases!
    const [ended] = await Promise.all([leases.renew(ids), this.#partition.confirm()])
    const refusal = this.#partition.notLeading(leader.term)
    if (refusal !== undefined) throw refusal
    return { stored: 0, ended }
  }

  async #abandon(name: string, streamId: number): Promise<boolean> {
    const decide = (isListed: boolean): Promise<Decision> =>
      this.#currentLeader().decide({ name, step: { type: 'abandon', streamId, isListed }, data: NO_DATA })
    try {
      await decide(false)
      if (this.#partition.leases().get(name)?.id === streamId) await decide(true)
      return true
    } catch (error) {
      // Log only unexpected errors: leader changes, a full disk and log damage are reported elsewhere.
      if (!(error instanceof MillraceError))
        this.#partition.warn(`the lease of stream ${name} cannot be ended: ${String(error)}`)
      return false
    }
  }

  #endLeader(): void {
    this.#leader?.end()
    this.#leases?.end()
    this.#leader = undefined
    this.#leases = undefined
  }

  /** @throws MillraceError unless this replica leads */
  #currentLeader(): StreamLeader {
    const term = this.#partition.term()
    const refusal = this.#partition.notLeading(term)
    if (refusal !== undefined) throw refusal
    if (this.#leader?.term === term && !this.#leader.isOver) return this.#leader
    this.#endLeader()
    this.#leader = new StreamLeader(this.#partition, term)
    this.#leases = new LeaseWatch({
      clock: this.#partition.clock,
      leases: () => this.#partition.leases(),
      abandon: (name, id) => this.#abandon(name, id),
    })
    return this.#leader
  }
}

function dataIn(name: string, step: StreamStep): StreamData {
  if (step.type !== 'create' && step.type !== 'append') return NO_DATA
  const data = dataOf(name, step.contentType, step.body)
  if (step.type === 'append' && step.body.length > 0 && data.values.length === 0)
    throw new MillraceError(
      'INVALID_ARGUMENT',
      'nothing to append: the array is empty. To append an empty array, send [[]]',
    )
  return data
}

/** The start position of a read; undefined unless it lies in the stream's own (not inherited) records. */
function ownPosition({ state }: StreamView, { from }: ReadStep): StreamPlace | undefined {
  const { generation, id, created, end } = state
  if (from === 'now') return { generation, id, offset: end }
  if (from === 'beginning') return generation === 0 ? { generation, id, offset: created } : undefined
  return from.generation === generation && from.id === id && from.offset >= created ? from : undefined
}
