/**
 * A consumer group whose members work through a backlog at given speeds, in simulated milliseconds. The members ask for
 * records as the SDK does, and each change commits after a delay.
 */
import { GroupLeader } from '../features/groups/changes/group-leader.ts'
import type { Credit } from '../features/groups/changes/member-table.ts'
import type { GroupChange } from '../features/groups/state/consumer-change.ts'
import { ConsumerGroupState } from '../features/groups/state/consumer-group-state.ts'

const SETTINGS = {
  attemptsMax: 10,
  backoffMinMs: 1_000,
  backoffMaxMs: 1_000,
  deathsMax: 3,
  isPaused: false,
  mayDefer: true,
  order: 'key',
} as const
const COMMIT_MS = 3
const AHEAD = { ms: 100, recordsMax: 8_000, step: 0.25 }

export interface WorkerPlan {
  readonly handlers: number
  /** How long a handler takes for one record. */
  readonly jobMs: number
  readonly joinsAtMs?: number
  /** The records that the member prefetches, whatever its speed. */
  readonly credit?: number
}

export interface FleetOptions {
  /** The key hash of each record. */
  readonly keys: Uint32Array
  readonly workers: readonly WorkerPlan[]
  /** Keys whose first record waits for an hour. */
  readonly blocked?: ReadonlySet<number>
}

export interface FleetResult {
  /** When the last record of the keys that are not blocked was handled. */
  readonly ms: number
  /** When each record was handled; 0 if it was not. */
  readonly handledMs: Uint32Array
  /** The records that each worker has handled. */
  readonly handled: readonly number[]
  readonly handOuts: number
  readonly deferred: number
  /** The largest distance from a record that was handed out to the scan. */
  readonly spread: number
}

interface Job {
  readonly fence: number
  readonly offset: number
}

class Worker {
  readonly plan: WorkerPlan
  readonly credit: Credit
  handled = 0
  /** The records that have not started, by key. */
  readonly #waiting = new Map<number, Job[]>()
  readonly #running = new Map<number, Job & { readonly endsMs: number }>()
  #held = 0

  constructor(plan: WorkerPlan) {
    this.plan = plan
    this.credit = { left: 0, handlers: plan.handlers }
  }

  receive(key: number, job: Job): void {
    const jobs = this.#waiting.get(key)
    if (jobs === undefined) this.#waiting.set(key, [job])
    else jobs.push(job)
    this.#held++
  }

  /** Drops the records that the leader has taken back. */
  lose(key: number, offset: number): void {
    const jobs = this.#waiting.get(key) ?? []
    const kept = jobs.filter(job => job.offset !== offset)
    this.#held -= jobs.length - kept.length
    if (kept.length > 0) this.#waiting.set(key, kept)
    else this.#waiting.delete(key)
  }

  /** Runs the handlers for one millisecond. @returns the records that have ended */
  work(nowMs: number, blocked: ReadonlySet<number>, stopped: Set<number>): Job[] {
    const { handlers, jobMs } = this.plan
    const ended: Job[] = []
    for (let atMs = nowMs; atMs < nowMs + 1 - 1e-6; atMs += Math.min(1, jobMs)) {
      for (const [key, job] of this.#running) {
        if (job.endsMs > atMs + 1e-6) continue
        this.#running.delete(key)
        this.#held--
        ended.push(job)
      }
      for (const [key, jobs] of this.#waiting) {
        if (this.#running.size >= handlers) break
        if (this.#running.has(key) || stopped.has(key)) continue
        if (blocked.has(key)) stopped.add(key)
        this.#running.set(key, { ...jobs.shift()!, endsMs: atMs + jobMs })
        // Keys take turns.
        this.#waiting.delete(key)
        if (jobs.length > 0) this.#waiting.set(key, jobs)
      }
    }
    return ended
  }

  /** @param inFlight records that the leader has charged to the credit, and not sent yet */
  grant(inFlight: number): void {
    const { handlers, jobMs } = this.plan
    const ahead = this.plan.credit ?? Math.min(AHEAD.recordsMax, Math.floor((handlers * AHEAD.ms) / jobMs))
    const granted = this.credit.left + inFlight
    const free = handlers + ahead - this.#held - granted
    const idle = handlers - this.#running.size - granted
    if (free > ahead * AHEAD.step || idle > 0) this.credit.left += Math.max(free, idle)
  }
}

export function runFleet({ keys, workers: plans, blocked = new Set() }: FleetOptions): FleetResult {
  const state = ConsumerGroupState.startingAt(0)
  const leader = new GroupLeader({ group: 1, state, settings: () => SETTINGS, random: () => 1, timeMs: 0 })
  const workers = plans.map(plan => new Worker(plan))
  const handledMs = new Uint32Array(keys.length)
  const stopped = new Set<number>()
  const figures = { handOuts: 0, deferred: 0, spread: 0 }
  let left = keys.filter(key => !blocked.has(key)).length
  let proposed: { readonly change: GroupChange; readonly commitsMs: number } | undefined
  let fence = 0

  const commit = (change: GroupChange, nowMs: number): void => {
    const at = { index: 1, timeMs: nowMs, logStartOffset: 0, nextOffset: keys.length }
    leader.applied(
      change,
      state.apply(change, at, () => ++fence),
    )
    figures.deferred += change.defers?.offsets.length ?? 0
    for (const { member, message } of leader.takeMessages()) {
      const worker = workers[member - 1]!
      if (message.type === 'ended' && message.as === 'taken')
        for (const offset of message.offsets) worker.lose(keys[offset]!, offset)
      if (message.type !== 'handOut') continue
      const offsets = message.handOut.records.offsets()
      for (const offset of offsets) worker.receive(keys[offset]!, { fence: message.handOut.fence, offset })
      figures.handOuts++
      figures.spread = Math.max(figures.spread, leader.dispatcher.scan.position - offsets[0]!)
    }
  }

  const work = (worker: Worker, member: number, nowMs: number): void => {
    const { joinsAtMs = 0 } = worker.plan
    if (nowMs < joinsAtMs) return
    if (nowMs === joinsAtMs) leader.join(member, 0, [], worker.credit)
    leader.members.noteActivity(member)
    for (const { fence, offset } of worker.work(nowMs, blocked, stopped)) {
      const isBlocked = blocked.has(keys[offset]!)
      const end = isBlocked ? ({ outcome: 'returned', delayMs: 3_600_000 } as const) : ({ outcome: 'done' } as const)
      leader.settlements.settle(member, [{ fence, offsets: [offset], ...end }])
      if (isBlocked) continue
      handledMs[offset] = nowMs + 1
      worker.handled++
      left--
    }
    worker.grant(proposed?.change.starts?.find(start => start.member === member)?.offsets.length ?? 0)
  }

  const scan = (): void => {
    const { dispatcher } = leader
    while (leader.needsDeferred) dispatcher.scan.addDeferred(true)
    while (dispatcher.needsRecords(leader.members.room + 1, leader.members) && dispatcher.scan.position < keys.length)
      dispatcher.scan.add(keys.subarray(dispatcher.scan.position, dispatcher.scan.position + 256))
  }

  let nowMs = 0
  for (; left > 0; nowMs++) {
    if (nowMs > 600_000) throw new Error(`the group has stalled with ${left} records left`)
    leader.tick(nowMs)
    if (proposed !== undefined && proposed.commitsMs <= nowMs) {
      commit(proposed.change, nowMs)
      proposed = undefined
    }
    for (const [at, worker] of workers.entries()) work(worker, at + 1, nowMs)
    if (proposed !== undefined) continue
    scan()
    const change = leader.nextChange()
    if (change !== undefined) proposed = { change, commitsMs: nowMs + COMMIT_MS }
  }
  return { ms: nowMs, handledMs, handled: workers.map(worker => worker.handled), ...figures }
}
