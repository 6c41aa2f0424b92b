/** How far this node's replica of the catalogue has come since the node started. */
import { CatalogueCatchUp } from '../catalogue/catalogue-catch-up.ts'
import type { LocalCatalogue } from './open-catalogue.ts'
import type { TopicsOptions } from './topics-options.ts'

export class CataloguePosition {
  readonly #catalogue: LocalCatalogue
  /** The commit index at startup; 0 on a joining node. */
  readonly #commitAtStart: number
  readonly #catchUp: CatalogueCatchUp
  readonly #onCaughtUp: () => void
  /** The next Raft group id when this node first caught up. Undefined until then. */
  #firstNewGroup: number | undefined

  /** @param onCaughtUp called once, when {@link hasCaughtUp} becomes true */
  constructor(catalogue: LocalCatalogue, { clock, log }: Pick<TopicsOptions, 'clock' | 'log'>, onCaughtUp: () => void) {
    this.#catalogue = catalogue
    this.#commitAtStart = catalogue.handle.status().commit
    this.#onCaughtUp = onCaughtUp
    this.#catchUp = new CatalogueCatchUp(clock, () => this.wait(), log)
    // Catch up now, so that this node can take over partitions even if the catalogue loses its leader later.
    this.whenCurrent(() => undefined)
  }

  get hasCaughtUp(): boolean {
    return this.#firstNewGroup !== undefined
  }

  /** Whether all entries that were committed at startup are applied. Earlier states are outdated. */
  get hasReplayed(): boolean {
    return this.#catalogue.machine.applied.index >= this.#commitAtStart
  }

  /** False while a new replica of the catalogue passes through states that are older than the other replicas of this folder. */
  get isAsNewAsFolder(): boolean {
    return this.hasCaughtUp || (this.#commitAtStart > 0 && this.hasReplayed)
  }

  /** Whether this process has seen the catalogue create the Raft group. */
  isNewGroup(group: number): boolean {
    return group >= (this.#firstNewGroup ?? Number.POSITIVE_INFINITY)
  }

  /** Calls `done` once the replica has caught up, and retries until then. */
  whenCurrent(done: () => void): void {
    this.#catchUp.whenCurrent(done)
  }

  /** Resolves when the replica has everything that was committed at the time of the call. */
  async wait(): Promise<void> {
    const { handle, machine } = this.#catalogue
    await handle.waitApplied(await handle.readIndex())
    if (this.hasCaughtUp) return
    this.#firstNewGroup = machine.state.counters.nextGroup
    this.#onCaughtUp()
  }

  stop(): void {
    this.#catchUp.stop()
  }
}
