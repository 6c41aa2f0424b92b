/** Retries with exponential backoff. */
import { sleep } from '@millrace/record/real-timers'
import { isRefusedAsNonMember } from './non-member.ts'

export interface Retries {
  readonly firstMs: number
  readonly maxMs: number
  /** Cuts a backoff short. */
  readonly signal: AbortSignal
  /** @param delayMs wait before the next attempt */
  readonly mayRetry: (error: unknown, delayMs: number) => boolean
}

/** @throws the error of the last attempt */
export async function retry<T>(
  attempt: () => Promise<T> | T,
  { firstMs, maxMs, signal, mayRetry }: Retries,
): Promise<T> {
  for (let delayMs = firstMs; ; delayMs = Math.min(delayMs * 2, maxMs)) {
    try {
      return await attempt()
    } catch (error) {
      if (!mayRetry(error, delayMs) || isRefusedAsNonMember(error)) throw error
    }
    await sleep(delayMs, signal)
  }
}
