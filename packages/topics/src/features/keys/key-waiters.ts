/**
 * Readers that wait for the next record of a key. They are indexed by key hash, so other records do not wake them. Each
 * is woken at most once, in a microtask, so that no callback runs within the node's turn.
 */
import { queueMicrotask } from '@millrace/record/real-timers'

export interface KeyWait {
  /** Whether the waiting reader was woken, or is about to be. */
  readonly isOver: boolean
  cancel(): void
}

interface Waiter extends KeyWait {
  isOver: boolean
  wake: (() => void) | undefined
}

export class KeyWaiters {
  readonly #byHash = new Map<number, Set<Waiter>>()

  get isEmpty(): boolean {
    return this.#byHash.size === 0
  }

  add(hash: number, wake: () => void): KeyWait {
    const waiters = this.#byHash.get(hash) ?? new Set()
    const waiter: Waiter = {
      isOver: false,
      wake,
      cancel: () => {
        waiter.wake = undefined
        if (!waiter.isOver && waiters.delete(waiter) && waiters.size === 0) this.#byHash.delete(hash)
      },
    }
    this.#byHash.set(hash, waiters.add(waiter))
    return waiter
  }

  readonly wake = (hash: number): void => {
    const waiters = this.#byHash.get(hash)
    if (waiters === undefined) return
    this.#byHash.delete(hash)
    for (const waiter of waiters) {
      waiter.isOver = true
      queueMicrotask(() => waiter.wake?.())
    }
  }

  wakeAll(): void {
    for (const hash of this.#byHash.keys()) this.wake(hash)
  }
}
