import { toCaller } from '../../../base/caller-error.ts'

/**
 * The answer to a settlement. Settlements are sent together with others after a while; waiting for one (`await`) has
 * them sent at once.
 */
export class Confirmation implements PromiseLike<undefined> {
  readonly #committed: () => Promise<void>

  /** @param committed sends the settlement at once, and resolves when the leader has answered */
  constructor(committed: () => Promise<void>) {
    this.#committed = committed
  }

  // biome-ignore lint/suspicious/noThenProperty: that somebody waits is what matters here.
  then<A = undefined, B = never>(
    fulfilled?: ((value: undefined) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    return this.#committed()
      .then(() => undefined, toCaller)
      .then(fulfilled, rejected)
  }
}
