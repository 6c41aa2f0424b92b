/**
 * Proves that no node started processing a call, so that it is safe to retry: the connection failed, the server sent
 * REFUSED_STREAM (RFC 9113, section 8.7), or its GOAWAY named an earlier stream (section 6.8). Found in the cause chain
 * of the call's error.
 */
export class NotProcessedError extends Error {
  override readonly name: string = 'NotProcessedError'
  /** Whether retries will fail until the configuration changes, such as a certificate. */
  readonly isPermanent: boolean
  /** Whether the server refused the stream, and may accept the call on another connection. */
  readonly isRefused: boolean

  constructor(
    message: string,
    options: { readonly cause?: unknown; readonly isPermanent?: boolean; readonly isRefused?: boolean } = {},
  ) {
    super(message, options)
    this.isRefused = options.isRefused ?? false
    this.isPermanent = options.isPermanent ?? false
  }

  /** Finds a NotProcessedError in an error's cause chain. */
  static in(error: unknown): NotProcessedError | undefined {
    let at = error
    // Limit the depth, because a cause chain may be cyclic.
    for (let depth = 0; depth < 8 && at instanceof Error; depth++) {
      if (at instanceof NotProcessedError) return at
      at = at.cause
    }
    return undefined
  }
}
