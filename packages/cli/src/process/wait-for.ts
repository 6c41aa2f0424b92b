/** Polls a condition with a timeout. */
import { sleep } from '@millrace/record/real-timers'
import { CliError } from '../terminal/cli-error.ts'

export interface WaitOptions {
  /** Completes the error message "timed out waiting for …". */
  readonly what: string
  readonly timeoutMs: number
  readonly everyMs?: number
  readonly signal?: AbortSignal | undefined
}

/**
 * Polls `ask` until it returns something other than undefined or false, and returns that. Errors are retried.
 *
 * @throws CliError with the last error on timeout; AbortError if `signal` aborts
 */
export async function waitFor<T>(
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  options: WaitOptions,
): Promise<T> {
  const deadline = performance.now() + options.timeoutMs
  let lastError: unknown
  for (;;) {
    try {
      const answer = await ask()
      if (answer !== undefined && answer !== false) return answer
    } catch (error) {
      lastError = error
    }
    options.signal?.throwIfAborted()
    if (performance.now() >= deadline) break
    await sleep(options.everyMs ?? 50, options.signal)
    options.signal?.throwIfAborted()
  }
  const seconds = Math.round(options.timeoutMs / 1000)
  const reason = lastError instanceof Error ? `: ${lastError.message}` : ''
  throw new CliError(`timed out after ${seconds} s waiting for ${options.what}${reason}`, undefined, {
    cause: lastError,
  })
}
