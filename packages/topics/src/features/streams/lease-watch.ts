/**
 * Expires stream leases that are not renewed, for one leadership term. Every lease restarts with the term.
 *
 * Time is counted in ticks, so a process pause, during which no renewal can arrive, expires no lease.
 */
import type { Clock } from '@millrace/raft-node'
import type { Lease } from './open-leases.ts'

const TICK_MS = 250
/** Maximum concurrent lease expirations. More would delay the operations of other streams. */
const ENDING_MAX = 1_024
/** After a test has advanced the clock, a writer has this long to show that it lives. The SDK renews every second. */
const SKIP_GRACE_MS = 1_500

export interface LeaseWatchOptions {
  readonly clock: Pick<Clock, 'setTimer'>
  readonly leases: () => ReadonlyMap<string, Lease>
  /**
   * Closes the stream of an expired lease. Must not reject. Called again if it returns false or the lease is still
   * listed.
   */
  readonly abandon: (name: string, id: number) => Promise<boolean>
}

interface Watched {
  readonly name: string
  readonly leaseMs: number
  renewedMs: number
  ending: Promise<boolean> | undefined
}

export class LeaseWatch {
  readonly #options: LeaseWatchOptions
  /** The watched leases, by stream id. */
  readonly #watched = new Map<number, Watched>()
  #nowMs = 0
  #ending = 0
  #timer: { cancel(): void } | undefined
  #hasEnded = false

  constructor(options: LeaseWatchOptions) {
    this.#options = options
    for (const [name, lease] of options.leases()) this.add(name, lease)
  }

  /** Must be called when the creation of a stream with a lease is applied. Does not renew a known one. */
  add(name: string, { id, leaseMs }: Lease): void {
    if (!this.#watched.has(id)) this.#watched.set(id, { name, leaseMs, renewedMs: this.#nowMs, ending: undefined })
    this.#tickLater()
  }

  /**
   * Stops watching a stream's lease once it has left the replicated state. Must be called for a stream known to be
   * closed or deleted.
   */
  closed(id: number): void {
    const watched = this.#watched.get(id)
    if (watched !== undefined && this.#options.leases().get(watched.name)?.id !== id) this.#watched.delete(id)
  }

  erased(name: string): void {
    for (const [id, watched] of this.#watched) if (watched.name === name) this.closed(id)
  }

  /**
   * Renews leases. Waits for expirations in progress, so that an expiring lease is not confirmed.
   * @returns the stream ids that have no lease
   */
  async renew(ids: readonly number[]): Promise<number[]> {
    const ending: Promise<boolean>[] = []
    const doubtful: number[] = []
    for (const id of ids) {
      const watched = this.#watched.get(id)
      if (watched === undefined || watched.ending !== undefined) doubtful.push(id)
      if (watched === undefined) continue
      watched.renewedMs = this.#nowMs
      if (watched.ending !== undefined) ending.push(watched.ending)
    }
    await Promise.all(ending)
    return doubtful.filter(id => !this.#watched.has(id))
  }

  /**
   * Deducts a test's clock advance from the leases. A live writer would have renewed meanwhile, so a lease that has run
   * out ends only if the next renewal fails to come. Resolves when each of those is renewed or has ended.
   */
  async skip(ms: number): Promise<void> {
    const due = new Map<number, number>()
    for (const [id, watched] of this.#watched) {
      const { renewedMs, leaseMs } = watched
      const hasRunOut = renewedMs - ms + leaseMs <= this.#nowMs
      watched.renewedMs = Math.max(renewedMs - ms, Math.min(renewedMs, this.#nowMs + SKIP_GRACE_MS - leaseMs))
      if (hasRunOut) due.set(id, watched.renewedMs)
    }
    const isUndecided = ([id, renewedMs]: readonly [number, number]): boolean =>
      this.#watched.get(id)?.renewedMs === renewedMs
    // The bound ends the wait if a stream cannot be closed.
    const untilMs = this.#nowMs + 2 * SKIP_GRACE_MS
    while (!this.#hasEnded && this.#nowMs < untilMs && [...due].some(isUndecided))
      await new Promise<void>(resolve => void this.#options.clock.setTimer(TICK_MS, resolve))
  }

  end(): void {
    this.#hasEnded = true
    this.#timer?.cancel()
  }

  #tickLater(): void {
    if (this.#hasEnded || this.#watched.size === 0) return
    this.#timer ??= this.#options.clock.setTimer(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    const leases = this.#options.leases()
    // The watched stream leases are a superset of the replicated ones, so comparing the two sizes shows whether any has
    // left the replicated state.
    const hasEnded = this.#watched.size !== leases.size
    this.#watched.forEach((watched, id) => {
      // A loss of entries drops the leases of open streams. Close them, or their readers would wait indefinitely.
      const isUnlisted = hasEnded && leases.get(watched.name)?.id !== id
      if (isUnlisted || this.#nowMs - watched.renewedMs >= watched.leaseMs) void this.#abandon(id, watched)
    })
    // Advance the lease clock only after the expiry check, so that a lease renewed at the very end of a tick does not
    // expire early.
    this.#nowMs += TICK_MS
    this.#timer = undefined
    this.#tickLater()
  }

  async #abandon(id: number, watched: Watched): Promise<void> {
    if (watched.ending !== undefined || this.#ending >= ENDING_MAX) return
    this.#ending++
    watched.ending = this.#options.abandon(watched.name, id)
    const isClosed = await watched.ending
    this.#ending--
    watched.ending = undefined
    if (isClosed) this.closed(id)
  }
}
