/** Registers the nodes of this node's configuration in the catalogue, while this node leads it. */
import { MillraceError } from '@millrace/record'
import { queueMicrotask } from '@millrace/record/real-timers'
import type { NodeInfo } from '../catalogue/catalogue-command.ts'
import { type CatalogueProposals, changesNodes } from '../catalogue/catalogue-proposals.ts'
import type { FeatureLevels } from '../catalogue/feature-levels.ts'
import type { NodeAddresses } from '../catalogue/node-addresses.ts'
import type { LocalCatalogue } from './open-catalogue.ts'
import type { TopicsOptions } from './topics-options.ts'

/** A leader that could not register the nodes tries again after this time. */
const REGISTER_RETRY_MS = 500

interface RegistrationParts {
  readonly catalogue: LocalCatalogue
  readonly proposals: CatalogueProposals
  readonly addresses: Pick<NodeAddresses, 'unregistered'>
  readonly levels: Pick<FeatureLevels, 'watch'>
}

export class NodeRegistration {
  readonly #options: Pick<TopicsOptions, 'clock' | 'log'>
  readonly #parts: RegistrationParts
  #timer: { cancel(): void } | undefined

  constructor(options: Pick<TopicsOptions, 'clock' | 'log'>, parts: RegistrationParts) {
    this.#options = options
    this.#parts = parts
  }

  leadershipChanged(leading: boolean): void {
    if (!leading) return
    const { clock, log } = this.#options
    const { catalogue, levels } = this.#parts
    queueMicrotask(() => {
      // The feature level depends on all nodes, so they must be registered first.
      this.register().then(
        () => levels.watch(),
        (error: unknown) => {
          log({ level: 'warn', group: 0, message: `nodes could not be registered: ${String(error)}` })
          if (error instanceof MillraceError && error.retryable)
            this.#timer = clock.setTimer(REGISTER_RETRY_MS, () => this.leadershipChanged(catalogue.handle.leading))
        },
      )
    })
  }

  /** Proposes nothing if all nodes are registered. */
  async register(): Promise<void> {
    if (this.#unregistered().length === 0) return
    const { proposals } = this.#parts
    // Wait for in-flight node changes, so that an address set by an operator is not overwritten.
    await proposals.after(changesNodes, () =>
      Promise.all(this.#unregistered().map(info => proposals.propose({ type: 'registerNode', ...info }))),
    )
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #unregistered(): readonly NodeInfo[] {
    const { addresses, catalogue } = this.#parts
    return addresses.unregistered(node => catalogue.machine.state.node(node))
  }
}
