import { yieldIfDue } from './yield-if-due.ts'

/**
 * Like `Promise.all(items.map(work))` with bounded concurrency. Yields to the event loop between items.
 *
 * @throws the first error; calls in flight continue
 */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = []
  const waiting = items.entries()
  const runWorker = async (): Promise<void> => {
    for (const [at, item] of waiting) {
      if (at >= concurrency) await yieldIfDue()
      results[at] = await work(item)
    }
  }
  await Promise.all(Array.from({ length: Math.min(concurrency, items.length) }, runWorker))
  return results
}
