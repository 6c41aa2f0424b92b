import type { UnfitCause } from '@millrace/log-store'

/** A replica has forgotten a promise, or has another history than its Raft group. It must not run under its id again. */
export class UnfitError extends Error {
  override readonly name = 'UnfitError'
  readonly unfit: UnfitCause

  constructor(unfit: UnfitCause, message: string) {
    super(message)
    this.unfit = unfit
  }
}
