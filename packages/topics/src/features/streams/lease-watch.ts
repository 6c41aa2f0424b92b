/**
 * Ends the leases that are not renewed, for one term of a leader. Each lease begins again with the term.
 *
 * Time is counted in ticks. A pause of the node, in which it could not hear renewals, therefore ends no lease.
 */
import type { Clock } from '@millrace/raft-node'
import type { Lease } from './open-leases.ts'

const TICK_MS = 250
/** More would delay the steps of other streams. */
const ENDING_MAX = 1_024

export interface LeaseWatchOptions {
  readonly clock: Pick<Clock, 'setTimer'>
  readonly leases: () => ReadonlyMap<string, Lease>
  /** Must not reject. A lease that is still listed afterwards is ended again. */
  readonly abandon: (name: string, id: number) => Promise<void>
}

interface Watched {
  readonly name: string
  renewedMs: number
  isEnding: boolean
}

export class LeaseWatch {
  readonly #options: LeaseWatchOptions
  /** By the id of the stream. */
  readonly #watched = new Map<number, Watched>()
  #nowMs = 0
  #ending = 0
  #timer: { cancel(): void } | undefined
  #isOver = false

  constructor(options: LeaseWatchOptions) {
    this.#options = options
    for (const [name, { id }] of options.leases()) this.add(name, id)
  }

  /** Must be called when the creation of a stream with a lease is applied. Does not renew a known one. */
  add(name: string, id: number): void {
    if (!this.#watched.has(id)) this.#watched.set(id, { name, renewedMs: this.#nowMs, isEnding: false })
    this.#tickLater()
  }

  /** @returns the ids that have no lease */
  renew(ids: readonly number[]): number[] {
    return ids.filter(id => {
      const watched = this.#watched.get(id)
      if (watched !== undefined) watched.renewedMs = this.#nowMs
      return watched === undefined
    })
  }

  end(): void {
    this.#isOver = true
    this.#timer?.cancel()
  }

  #tickLater(): void {
    if (this.#isOver || this.#watched.size === 0) return
    this.#timer ??= this.#options.clock.setTimer(TICK_MS, () => this.#tick())
  }

  #tick(): void {
    const leases = this.#options.leases()
    this.#watched.forEach((watched, id) => {
      const lease = leases.get(watched.name)
      if (lease?.id !== id) this.#watched.delete(id)
      else if (this.#nowMs - watched.renewedMs >= lease.leaseMs) void this.#abandon(id, watched)
    })
    // After the comparison, since a renewal may have come at the very end of its tick.
    this.#nowMs += TICK_MS
    this.#timer = undefined
    this.#tickLater()
  }

  async #abandon(id: number, watched: Watched): Promise<void> {
    if (watched.isEnding || this.#ending >= ENDING_MAX) return
    watched.isEnding = true
    this.#ending++
    await this.#options.abandon(watched.name, id)
    this.#ending--
    watched.isEnding = false
  }
}
