/** One Raft group's waiters for a read index or an applied index. One ReadIndex round serves all requests of a turn. */
import type { LogIndex, RandomInt, ReadState, StepResult } from '@millrace/raft-core'
import { MillraceError } from '@millrace/record'

/** Maximum waiters per Raft group for a read index, and likewise for an applied index. Further requests are refused. */
const READ_WAITERS_MAX = 65_536

interface IndexWaiter {
  readonly resolve: (index: LogIndex) => void
  readonly reject: (error: Error) => void
}

interface Round {
  readonly waiters: readonly IndexWaiter[]
  readonly deadlineMs: number
}

interface AppliedWaiter {
  readonly index: LogIndex
  readonly resolve: () => void
  readonly reject: (error: Error) => void
}

export class ReadRequests {
  #queued: IndexWaiter[] = []
  readonly #rounds = new Map<number, Round>()
  /** Number of ReadIndex waiters, whether queued or in flight. */
  #indexWaiters = 0
  #waiting: AppliedWaiter[] = []
  /**
   * The last ReadIndex context. Starts at a random number, so that a response from before a restart matches no request.
   */
  #lastContext: number

  constructor(randomInt: RandomInt) {
    this.#lastContext = 1 + randomInt(2 ** 30)
  }

  /** Whether no ReadIndex request is pending. */
  get idle(): boolean {
    return this.#queued.length === 0 && this.#rounds.size === 0
  }

  /** Resolves with a read index. `flush` sends one request for all callers of this turn. */
  readIndex(): Promise<LogIndex> {
    if (this.#indexWaiters >= READ_WAITERS_MAX) return Promise.reject(tooMany('a read index'))
    this.#indexWaiters += 1
    return new Promise((resolve, reject) => this.#queued.push({ resolve, reject }))
  }

  /** Starts one ReadIndex round for all queued requests. */
  flush(ask: (context: number) => StepResult, deadlineMs: number): void {
    if (this.#queued.length === 0) return
    const waiters = this.#queued
    this.#queued = []
    this.#lastContext += 1
    this.#rounds.set(this.#lastContext, { waiters, deadlineMs })
    const result = ask(this.#lastContext)
    if (result.type === 'dropped') this.#fail(this.#lastContext, result.message)
  }

  /** Settles the waiters of a ReadIndex round with the core's result. */
  answered(read: ReadState): void {
    const round = this.#rounds.get(read.context)
    if (round === undefined) return
    if (read.aborted === true) {
      this.#fail(read.context, 'the leadership ended before the read was confirmed')
      return
    }
    this.#rounds.delete(read.context)
    this.#indexWaiters -= round.waiters.length
    for (const waiter of round.waiters) waiter.resolve(read.index)
  }

  expire(nowMs: number): void {
    for (const [context, round] of this.#rounds) {
      if (round.deadlineMs <= nowMs) this.#fail(context, 'no leader confirmed the read within an election timeout')
    }
  }

  /** Resolves when `index` is applied. */
  waitApplied(index: LogIndex, applied: LogIndex): Promise<void> {
    if (index <= applied) return Promise.resolve()
    if (this.#waiting.length >= READ_WAITERS_MAX) return Promise.reject(tooMany('an applied index'))
    return new Promise((resolve, reject) => this.#waiting.push({ index, resolve, reject }))
  }

  applied(index: LogIndex): void {
    if (this.#waiting.length === 0) return
    const due = this.#waiting.filter(waiter => waiter.index <= index)
    if (due.length === 0) return
    this.#waiting = this.#waiting.filter(waiter => waiter.index > index)
    for (const waiter of due) waiter.resolve()
  }

  /** Rejects all read waiters, because the replica has stopped applying. */
  close(error: Error): void {
    const waiters = [...this.#queued, ...[...this.#rounds.values()].flatMap(round => round.waiters), ...this.#waiting]
    this.#queued = []
    this.#rounds.clear()
    this.#indexWaiters = 0
    this.#waiting = []
    for (const waiter of waiters) waiter.reject(error)
  }

  #fail(context: number, reason: string): void {
    const round = this.#rounds.get(context)
    this.#rounds.delete(context)
    this.#indexWaiters -= round?.waiters.length ?? 0
    for (const waiter of round?.waiters ?? []) waiter.reject(new MillraceError('NO_LEADER', reason))
  }
}

function tooMany(what: string): MillraceError {
  return new MillraceError('THROTTLED', `${READ_WAITERS_MAX} readers wait for ${what} of this group already`)
}
