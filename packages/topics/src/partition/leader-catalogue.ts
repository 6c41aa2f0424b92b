/** Tells the leader of a partition whether its node's replica of the catalogue is recent enough to act on. */
import { MillraceError } from '@millrace/record'
import type { CoreReplica } from './core-replica.ts'

/** How a node catches up with the catalogue. Without these functions, its catalogue is always current. */
export interface CatalogueWaits {
  /** Calls `done` once the local catalogue replica has caught up. */
  readonly whenCatalogueCurrent?: ((done: () => void) => void) | undefined
  /** Resolves once the local catalogue replica has caught up. */
  readonly waitCatalogue?: (() => Promise<void>) | undefined
}

export class LeaderCatalogue {
  readonly #replica: Pick<CoreReplica, 'handle' | 'name'>
  readonly #waits: CatalogueWaits
  readonly #observers: (() => void)[] = []
  /** The last term for which this leader has begun to catch up. */
  #term = 0
  #isCaughtUp = false

  constructor(replica: Pick<CoreReplica, 'handle' | 'name'>, waits: CatalogueWaits) {
    this.#replica = replica
    this.#waits = waits
    replica.handle.observe(() => this.#catchUpOnceInTerm())
    this.#catchUpOnceInTerm()
  }

  /**
   * Whether this leader has caught up with the catalogue in its term. Until then it may not know that keys have moved
   * to added partitions, although its predecessor did. It could then store a record id twice, or hand out a key that
   * another partition is processing.
   */
  get isKnown(): boolean {
    this.#catchUpOnceInTerm()
    return this.#waits.whenCatalogueCurrent === undefined || this.#isCaughtUp
  }

  /** Calls `observer` whenever {@link isKnown} may have become true. */
  observe(observer: () => void): void {
    this.#observers.push(observer)
  }

  /**
   * Catches up with the catalogue before jobs of flows are appended. A job refers to its flow's topic by name. If that
   * topic was deleted and recreated, a stale leader would attribute the job to the deleted one and stop tracking it.
   *
   * @returns undefined if this node's catalogue is always current.
   * @throws MillraceError LEADER_STARTING
   */
  confirm(): Promise<void> | undefined {
    return this.#waits.waitCatalogue?.().catch((cause: unknown) => {
      const message = `${this.#replica.name} takes records with partOf when its leader has caught up with the catalogue; try again`
      throw new MillraceError('LEADER_STARTING', message, { cause })
    })
  }

  #catchUpOnceInTerm(): void {
    const { leading, term } = this.#replica.handle
    if (!leading || term === this.#term) return
    this.#term = term
    this.#isCaughtUp = false
    this.#waits.whenCatalogueCurrent?.(() => {
      if (term !== this.#term) return
      this.#isCaughtUp = true
      for (const observer of this.#observers) observer()
    })
  }
}
