import { giveWay } from './give-way.ts'

/**
 * Like `Promise.all(items.map(work))` with bounded concurrency. Yields to the event loop between items.
 *
 * @throws the first error; calls in flight continue
 */
export async function mapSomeAtOnce<T, R>(
  items: readonly T[],
  atOnce: number,
  work: (item: T) => Promise<R>,
): Promise<readonly R[]> {
  const results: R[] = []
  const waiting = items.entries()
  const workOff = async (): Promise<void> => {
    for (const [at, item] of waiting) {
      if (at >= atOnce) await giveWay()
      results[at] = await work(item)
    }
  }
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, workOff))
  return results
}
