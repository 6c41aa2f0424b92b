/**
 * Appends to one partition: collects records into batches and performs the actions of the {@link AppendLane}. The
 * producer's I/O and timers are here and in the links; all decisions about order and outcomes are in the lane.
 *
 * A batch is sent immediately if the partition has none in flight. Otherwise records accumulate until the last batch is
 * acknowledged or the new one is large enough to pipeline. At the in-flight limit the new batch keeps growing, because
 * a node handles a few large batches faster than many small ones.
 *
 * Records with key conditions get separate batches. If the leader rejects some of them, those fail and the rest is
 * resent. Rejected jobs of flows and invalid scheduled records are handled the same way.
 */
import { MillraceError, type RecordInput, storedPositions } from '@millrace/record'
import { queueMicrotask } from '@millrace/record/real-timers'
import { type TimeLimit, timeLimit } from '../base/running-clock.ts'
import type { StatusBoard } from '../cluster/client-status.ts'
import type { Answer, Failure } from '../lane/answer.ts'
import { AppendLane } from '../lane/append-lane.ts'
import type { LaneAction, LaneConfig } from '../lane/lane-action.ts'
import { errorFailure, failureError } from '../links/append-failure.ts'
import type { AppendLink, PartitionExpectation } from '../links/append-link.ts'
import { LeaderSearch, type LeaderSearchContext } from '../links/leader-search.ts'
import { isRenewal } from '../transport/authorized-transport.ts'
import { isTransient, rpcError } from '../transport/rpc-error.ts'
import {
  type AppendBatch,
  BatchBuilder,
  type Compression,
  isScheduled,
  KEYS_BATCH_BYTES,
  keepRecords,
  recordsOf,
  removeWaiter,
} from './append-batch.ts'
import type { AppendBuffer } from './append-buffer.ts'
import { notStored } from './append-call.ts'
import type { AppendWaiter } from './append-waiter.ts'
import { conditionsOf, refusalsOf, withRefused, withUnchecked } from './key-conditions.ts'
import { withRefusedRecords } from './refused-records.ts'
import type { Route } from './route.ts'
import type { UnroutedRecord } from './unrouted-records.ts'

export interface AppenderContext extends LeaderSearchContext {
  readonly buffer: AppendBuffer
  readonly status: StatusBoard
  readonly lane: LaneConfig
  readonly appendTimeoutMs: number
  readonly batchBytesMax: number
  readonly compression: Compression
  readonly topicAgeMaxMs: number
}

/** A batch of this size is sent even while others are in flight. */
const LARGE_BATCH_BYTES = 262_144
/**
 * Batches grow further only while responses take at most this fraction of the attempt timeout, so that a batch four
 * times as large still completes in time.
 */
const FAST_ANSWER_SHARE = 1 / 8
/**
 * A batch collects records for at most this fraction of `appendTimeoutMs`, capped by `GATHER_MS_MAX`. It times out with
 * its newest record, so this bounds how late its oldest record's timeout fires.
 */
const GATHER_SHARE = 1 / 20
const GATHER_MS_MAX = 500

export interface PartitionName {
  readonly topic: string
  /** The expected topic id, or 0 for any topic with this name. */
  readonly id: number
  readonly partition: number
}

export class PartitionAppender {
  readonly topic: string
  readonly topicId: number
  readonly partition: number
  /** Called when a batch is sealed, so that keyless records can move to another partition. */
  onSealed: () => void = () => {}
  /** Called when a node reports that the topic was deleted and recreated. */
  onReplaced: () => void = () => {}
  readonly #context: AppenderContext
  readonly #lane: AppendLane
  readonly #search: LeaderSearch
  #nextBatch: BatchBuilder
  /** Calls whose batches are held back until their client-side condition check completes. */
  readonly #checking = new Set<AppendWaiter>()
  readonly #gatherMs: number
  readonly #batches = new Map<number, AppendBatch>()
  #link: AppendLink | null = null
  /** The append connection on which a close callback is registered, or null once it has closed. */
  #watched: AppendLink | null = null
  #lastBatch = 0
  #sealScheduled = false
  #timer: TimeLimit | undefined
  #timerAt = Number.POSITIVE_INFINITY
  #isActing = false
  /** Whether the latest response arrived within `FAST_ANSWER_SHARE` of the attempt timeout. */
  #isAnswerFast = false
  /** Set once the topic is replaced. Receives the records that the old topic certainly did not store. */
  #returnRecords: ((records: readonly UnroutedRecord[]) => void) | undefined

  constructor(context: AppenderContext, { topic, id, partition }: PartitionName) {
    this.topic = topic
    this.topicId = id
    this.partition = partition
    this.#context = context
    this.#nextBatch = new BatchBuilder(context.compression, context.batchBytesMax)
    this.#gatherMs = Math.min(context.appendTimeoutMs * GATHER_SHARE, GATHER_MS_MAX)
    this.#search = new LeaderSearch(context, topic, partition)
    this.#lane = new AppendLane(context.lane, {
      random: Math.random,
      producerId: () => crypto.getRandomValues(new Uint8Array(16)),
    })
  }

  /** Whether no record is pending. */
  get isIdle(): boolean {
    return this.#lane.idle && this.#nextBatch.count === 0
  }

  /**
   * Queues a record. Its waiter is notified exactly once, asynchronously.
   *
   * @param now time of the append call, on the context's clock
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT, in which case nothing is queued
   */
  add(record: RecordInput, waiter: AppendWaiter, index: number, route: Route, now: number): void {
    if (this.#isGathered(now)) this.#seal(undefined)
    let charge = this.#nextBatch.add(record, waiter, index, route, now)
    if (charge < 0) {
      this.#seal(undefined)
      charge = this.#nextBatch.add(record, waiter, index, route, now)
    }
    this.#added(charge, 1, now)
  }

  /**
   * Queues the records of one call in a single batch, with the call's key condition, if any.
   *
   * @param check holds the records, in order, until it resolves; they fail if it rejects
   * @throws the errors of {@link add}
   */
  addCall(
    records: readonly RecordInput[],
    waiter: AppendWaiter,
    route: Route,
    now: number,
    check?: () => Promise<void>,
  ): void {
    if (this.#isGathered(now)) this.#seal(undefined)
    let charge = this.#nextBatch.addCall(records, waiter, route, now)
    if (charge < 0) {
      this.#seal(undefined)
      charge = this.#nextBatch.addCall(records, waiter, route, now)
    }
    if (check !== undefined) void this.#holdUntil(check(), waiter)
    this.#added(charge, records.length, now)
  }

  #added(charge: number, count: number, now: number): void {
    this.#context.buffer.take(charge)
    if (this.#isLargeEnough()) this.#seal(undefined)
    else if (this.#lane.idle) this.#scheduleSeal()
    else if (this.#nextBatch.count === count) this.#wakeAt(now + this.#gatherMs)
  }

  async #holdUntil(check: Promise<void>, waiter: AppendWaiter): Promise<void> {
    this.#checking.add(waiter)
    try {
      await check
      this.#stopHolding(waiter)
    } catch (reason) {
      const error = notStored(rpcError(reason, 'not-sent'))
      for (const index of this.drop(waiter)) waiter.failed(index, error)
      if (error.code === 'TOPIC_REPLACED') this.onReplaced()
    }
  }

  #stopHolding(waiter: AppendWaiter): void {
    if (!this.#checking.delete(waiter)) return
    for (const batch of this.#batches.values()) batch.isHeld &&= this.#isHeld(batch)
    this.#lane.tick(this.#context.now())
    this.#act()
  }

  #isHeld({ waiters }: AppendBatch): boolean {
    return this.#checking.size > 0 && waiters.some(waiter => this.#checking.has(waiter))
  }

  /** Adjusts the size limit of future batches to whether the topic has a key index. */
  followKeys(hasKeys: boolean): void {
    const { compression, batchBytesMax } = this.#context
    this.#seal(undefined)
    this.#nextBatch = new BatchBuilder(compression, hasKeys ? Math.min(batchBytesMax, KEYS_BATCH_BYTES) : batchBytesMax)
  }

  /** Queues a record with a `partitionOffset` condition as its own batch. */
  addConditional(record: RecordInput, waiter: AppendWaiter, index: number, route: Route, now: number): void {
    const single = new BatchBuilder(this.#context.compression, this.#context.batchBytesMax)
    const charge = single.add(record, waiter, index, route, now)
    this.#seal(undefined)
    this.#context.buffer.take(charge)
    this.#seal(route.expect, single)
  }

  /**
   * Stops sending because the topic was recreated, and waits for in-flight batches. Unconditional records that are
   * certainly not stored go to `returnRecords`; all others are settled.
   */
  stopForReplacedTopic(returnRecords: (records: readonly UnroutedRecord[]) => void): void {
    this.#returnRecords = returnRecords
    this.#seal(undefined)
    const message = `the topic ${this.topic} was deleted, and another one has its name now`
    const failure = errorFailure(new MillraceError('TOPIC_REPLACED', message, { details: { topic: this.topic } }))
    this.#lane.permanentFailure(failure, this.#context.now())
    this.#act()
  }

  /**
   * Withdraws a cancelled call's unsent records.
   * @returns their indexes
   */
  drop(waiter: AppendWaiter): readonly number[] {
    const dropped = [...this.#nextBatch.drop(waiter)]
    for (const batch of [...this.#batches.values()]) {
      const indexes = batch.indexes.filter((_, i) => batch.waiters[i] === waiter)
      if (indexes.length === 0 || !this.#lane.unsent(batch.id) || !removeWaiter(batch, waiter)) continue
      if (batch.waiters.length === 0 && this.#lane.withdraw(batch.id)) this.#act()
      dropped.push(...indexes)
    }
    this.#stopHolding(waiter)
    return dropped
  }

  /** Sends the open batch, and calls `done` when every earlier append has succeeded or failed. */
  flush(done: () => void): void {
    this.#seal(undefined)
    const batches = [...this.#batches.values()].filter(batch => !batch.isSettled)
    let open = batches.length
    if (open === 0) done()
    for (const batch of batches) {
      batch.whenSettled.push(() => {
        if (--open === 0) done()
      })
    }
  }

  /** Fails all pending records with `error`, each with the most precise outcome known. */
  close(error: MillraceError): void {
    this.#seal(undefined)
    this.#link?.recall?.(Number.POSITIVE_INFINITY)
    this.#lane.close(errorFailure(error))
    this.#act()
    this.#stopTimer()
    this.#context.status.remove(this)
  }

  /** Seals the batch in a microtask, so that appends from one synchronous loop share it. */
  #scheduleSeal(): void {
    if (this.#sealScheduled) return
    this.#sealScheduled = true
    queueMicrotask(() => {
      this.#sealScheduled = false
      this.#seal(undefined)
    })
  }

  #isGathered(now: number): boolean {
    const { count, startedAt } = this.#nextBatch
    return count > 0 && now - startedAt >= this.#gatherMs
  }

  #isLargeEnough(): boolean {
    if (this.#nextBatch.byteLength < LARGE_BATCH_BYTES) return false
    const { inflightBatchesMax } = this.#link ?? this.#context.lane
    return !this.#isAnswerFast || this.#lane.size < inflightBatchesMax
  }

  #seal(expect: PartitionExpectation | undefined, builder: BatchBuilder = this.#nextBatch): void {
    const deadline = builder.lastAt + this.#context.appendTimeoutMs
    const batch = builder.seal(this.#lastBatch + 1, deadline, expect)
    if (batch === null) return
    if (batch.waiters.length === 0) {
      this.#context.buffer.give(batch.charge)
      return
    }
    batch.isHeld = this.#isHeld(batch)
    this.#lastBatch = batch.id
    this.#batches.set(batch.id, batch)
    this.#lane.enqueue(batch, this.#context.now())
    this.#act()
    this.onSealed()
  }

  /** Performs the lane's actions until none remain. */
  #act(): void {
    if (this.#isActing) return
    this.#isActing = true
    for (let actions = this.#lane.takeActions(); actions.length > 0; actions = this.#lane.takeActions()) {
      for (const action of actions) this.#perform(action)
      if (this.#isLargeEnough()) this.#seal(undefined)
      else if (this.#lane.idle && this.#nextBatch.count > 0) this.#scheduleSeal()
    }
    this.#isActing = false
    if (this.#lane.idle && this.#nextBatch.count === 0) this.#stopTimer()
    else this.#wakeAt(this.#lane.wakeAt())
  }

  #perform(action: LaneAction): void {
    switch (action.type) {
      case 'send':
        this.#send(action)
        return
      case 'settle':
        this.#settle(this.#batches.get(action.batch.id)!, action.answer)
        return
      case 'amend':
        this.#amend(this.#batches.get(action.batch.id)!, action.failure)
        return
      case 'release':
        this.#release(this.#batches.get(action.batch.id)!)
        return
      case 'find':
        void this.#find()
        return
      case 'suspect':
        this.#search.suspect(this.#link!)
    }
  }

  #send(action: Extract<LaneAction, { type: 'send' }>): void {
    const batch = this.#batches.get(action.batch.id)!
    const link = this.#link!
    const { routes } = batch
    const { attempt, producerId, epoch, sequence, retry } = action
    const { now, lane } = this.#context
    const fastUntil = now() + lane.attemptTimeoutMs * FAST_ANSWER_SHARE
    link.send(
      {
        topic: this.topic,
        topicId: this.topicId,
        partition: this.partition,
        producerId,
        epoch,
        sequence,
        retry,
        expect: batch.expect,
        conditions: conditionsOf(routes),
        bytes: batch.bytes,
        crc: batch.crc,
        count: isScheduled(batch) ? 0 : batch.waiters.length,
        codec: batch.codec,
        deadline: batch.deadline,
      },
      given => {
        let answer = withRefused(given, routes)
        if (!answer.ok && answer.outcome === 'not_stored' && this.#lane.isOnlyAttempt(attempt))
          answer = this.#narrowed(answer, batch)
        if (answer.ok || answer.refuses !== undefined) this.#context.status.clear(this)
        else if (answer.lacksToken) this.#reportProblem(answer)
        else this.#search.learn(answer, link)
        if (!answer.ok && answer.code === 'TOPIC_REPLACED') this.onReplaced()
        const answeredAt = now()
        this.#isAnswerFast = answeredAt <= fastUntil
        this.#lane.answer(attempt, answer, answeredAt)
        this.#act()
        if (this.#search.isReviewDue) void this.#review()
      },
    )
  }

  /** Narrows a batch's failure to the records that caused it. The batch must be known not to be stored. */
  #narrowed(failure: Failure, batch: AppendBatch): Failure {
    const { topic, partition } = this
    // After half the timeout, fail the records whose key conditions depend on an unavailable partition, so that appends
    // queued behind them still have time.
    const isLate = this.#context.now() > batch.deadline - this.#context.appendTimeoutMs / 2
    const narrowed = isLate ? withUnchecked(failure, batch.routes, `${topic}/${partition}`) : failure
    return withRefusedRecords(narrowed, batch, topic, partition)
  }

  async #find(): Promise<void> {
    const { now } = this.#context
    try {
      this.#use(await this.#search.find(this.topicId))
    } catch (reason) {
      const error = rpcError(reason, 'not-sent')
      if (error.code === 'TOPIC_REPLACED') this.onReplaced()
      if (isTransient(error)) this.#lane.notFound(now(), errorFailure(error))
      else this.#lane.permanentFailure(errorFailure(error), now())
      if (!isRenewal(error)) this.#reportProblem(error)
    }
    this.#act()
  }

  #use(link: AppendLink): void {
    const { directory, now } = this.#context
    this.#link = link
    this.#lane.linked(link.id, now(), link.inflightBatchesMax)
    if (this.#watched === link) return
    this.#watched = link
    link.onEnd(reason => {
      if (this.#watched === link) this.#watched = null
      directory.forgetLeader(this.topic, this.partition, link.url)
      this.#lane.unlinked(link.id, now(), errorFailure(reason))
      this.#act()
    })
  }

  async #review(): Promise<void> {
    if (!(await this.#search.isDirect())) return
    this.#lane.relink(this.#context.now())
    this.#act()
  }

  #reportProblem(error: MillraceError | Failure): void {
    const { status } = this.#context
    if (this.#lane.size === 0) status.remove(this)
    else {
      const what = `append to ${this.topic}/${this.partition}`
      status.report(this, { state: 'reconnecting', what, reason: error.message })
    }
  }

  #settle(batch: AppendBatch, answer: Answer): void {
    const { waiters, indexes } = batch
    if (answer.ok) {
      const { partition } = this
      const { baseOffset, timestamp, known, dueTimes } = answer
      const positions = known && storedPositions(answer, waiters.length)
      for (let i = 0; i < waiters.length; i++) {
        const position = positions?.[i] ?? { offset: baseOffset + i, timestamp }
        const due = dueTimes?.[i]
        waiters[i]!.stored(
          indexes[i]!,
          due === undefined ? { partition, ...position } : { partition, ...position, due },
        )
      }
    } else if (answer.refuses !== undefined) {
      this.#refuse(batch, answer)
    } else if (this.#isReturned(batch, answer)) {
      this.#returnRecords?.(recordsOf(batch))
    } else {
      const error = failureError(this.#explained(answer), `append to ${this.topic}/${this.partition}: `)
      for (let i = 0; i < waiters.length; i++) waiters[i]!.failed(indexes[i]!, error)
    }
    this.#settled(batch)
  }

  /**
   * Fails the rejected records of a batch.
   * @returns for each record, whether it remains in the batch
   */
  #refuse({ waiters, indexes, routes }: AppendBatch, failure: Failure): readonly boolean[] {
    const errors = failure.errors ?? refusalsOf(failure, routes, `${this.topic}/${this.partition}`)
    return errors.map((error, i) => {
      if (error !== undefined) waiters[i]!.failed(indexes[i]!, error)
      return error === undefined
    })
  }

  /**
   * Removes rejected records from a batch. `BatchBuilder.addCall` and `withRefusedRecords` guarantee that the rest fits in
   * one record set.
   */
  #amend(batch: AppendBatch, failure: Failure): void {
    keepRecords(batch, this.#refuse(batch, failure))
  }

  /**
   * Whether to reroute a failed batch to the recreated topic. Conditional batches refer to the old topic's offsets, so
   * they fail.
   */
  #isReturned({ conditional }: AppendBatch, { code, outcome }: Failure): boolean {
    return this.#returnRecords !== undefined && code === 'TOPIC_REPLACED' && outcome === 'not_stored' && !conditional
  }

  #settled(batch: AppendBatch): void {
    batch.isSettled = true
    for (const settled of batch.whenSettled) settled()
    batch.whenSettled.length = 0
  }

  #explained(failure: Failure): Failure {
    const { whyForwarded } = this.#search
    if (failure.code !== 'APPEND_TIMEOUT' || whyForwarded === '') return failure
    return { ...failure, message: `${failure.message}; ${whyForwarded}` }
  }

  #release(batch: AppendBatch): void {
    this.#batches.delete(batch.id)
    this.#context.buffer.give(batch.charge)
    // The lane never settles a withdrawn batch, so resolve the `flush` calls that wait for it here.
    this.#settled(batch)
    if (this.#lane.size === 0) this.#context.status.remove(this)
  }

  /** Stops the timer when idle, so that it does not keep the process alive. */
  #stopTimer(): void {
    this.#timer?.cancel()
    this.#timerAt = Number.POSITIVE_INFINITY
  }

  #wakeAt(at: number): void {
    if (at >= this.#timerAt || at === Number.POSITIVE_INFINITY) return
    this.#timer?.cancel()
    this.#timerAt = at
    this.#timer = timeLimit(at - this.#context.now(), () => this.#tick())
  }

  #tick(): void {
    this.#timerAt = Number.POSITIVE_INFINITY
    const now = this.#context.now()
    if (this.#isGathered(now)) this.#seal(undefined)
    this.#link?.recall?.(now)
    this.#lane.tick(now)
    this.#act()
    if (this.#nextBatch.count > 0) this.#wakeAt(this.#nextBatch.startedAt + this.#gatherMs)
  }
}
