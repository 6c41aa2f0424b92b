import { toCaller } from '../../../base/caller-error.ts'

/**
 * The leader's confirmation of a settlement. Settlements are normally batched; awaiting the confirmation sends the
 * settlement immediately.
 */
export class Confirmation implements PromiseLike<undefined> {
  readonly #committed: () => Promise<void>

  /** @param committed sends the settlement immediately, and resolves when the leader has responded */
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

  /** Handles a rejection, like `catch` of a promise. */
  catch<B = never>(rejected?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<B | undefined> {
    return this.then(undefined, rejected)
  }

  /** Calls `ended` after either outcome, like `finally` of a promise. */
  finally(ended?: (() => void) | null): Promise<undefined> {
    return this.then().finally(ended)
  }
}
