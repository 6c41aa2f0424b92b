import type { UnfitCause } from '@millrace/log-store'

/** @internal A replica has forgotten a promise, or has forked. It must not run under its id again. */
export class UnfitError extends Error {
  override readonly name = 'UnfitError'
  readonly unfit: UnfitCause

  constructor(unfit: UnfitCause, message: string) {
    super(message)
    this.unfit = unfit
  }
}
