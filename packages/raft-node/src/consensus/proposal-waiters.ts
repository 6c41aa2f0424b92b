/**
 * The waiters for this replica's proposals, by (index, term).
 *
 * Proposals are accepted, and entries applied, in increasing (term, index) order, so one queue suffices. A committed
 * entry of a later term at or below a waiter's index proves that the waiter's entry will never commit: by Log Matching,
 * no entry of an earlier term can follow it.
 *
 * A waiter is dropped as soon as it is called, because it keeps its proposal (up to megabytes) in memory.
 */
import type { LogIndex, Term } from '@millrace/raft-core'
import { Fifo, type Frame, invariants } from '@millrace/record'
import type { ProposalWaiter } from '../group/group-handle.ts'

interface Pending {
  readonly index: LogIndex
  readonly term: Term
  readonly waiter: ProposalWaiter
}

export class ProposalWaiters {
  readonly #queue = new Fifo<Pending>()

  get size(): number {
    return this.#queue.length
  }

  add(index: LogIndex, term: Term, waiter: ProposalWaiter): void {
    this.#queue.push({ index, term, waiter })
  }

  /** The frame has been applied with `result`: resolves its waiter, and fails those whose entries it replaced. */
  applied(frame: Frame, result: unknown): void {
    const { index, term } = frame.header
    for (let front = this.#queue.first; front !== undefined; front = this.#queue.first) {
      if (front.term === term && front.index === index) {
        this.#queue.shift()
        invariants?.reached('an entry is committed, and not answered yet')
        front.waiter.applied(frame, result)
        return
      }
      if (front.term >= term) return
      this.#queue.shift()
      const replaced = `the entry of term ${term} at index ${index} was committed in its place`
      invariants?.reached('a new leader replaces a proposal')
      front.waiter.failed('not_stored', replaced)
    }
  }

  /** Fails all waiters whose proposals were accepted in `term` or before: their outcome is unknown. */
  expire(term: Term, reason: string): void {
    for (let front = this.#queue.first; front !== undefined; front = this.#queue.first) {
      if (front.term > term) return
      this.#queue.shift()
      front.waiter.failed('unknown', reason)
    }
  }
}
