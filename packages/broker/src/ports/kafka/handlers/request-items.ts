/** Processes a Kafka request's list with bounded concurrency, yielding to the event loop between items. */
import { yieldIfDue } from '../../../base/support/yield-if-due.ts'
import { ConnectionEnd, type KafkaCall } from '../kafka-call.ts'

/**
 * Number of a request's list items that are processed even if the client has disconnected, since a client may send a
 * request and close immediately.
 */
const UNATTENDED_ITEMS_MAX = 1_024

/**
 * @param width number of items processed concurrently
 * @returns the results in input order
 * @throws ConnectionEnd, or the error of `work`
 */
export async function mapRequestItems<T, R>(
  { signal }: Pick<KafkaCall, 'signal'>,
  items: readonly T[],
  width: number,
  work: (item: T) => R | Promise<R>,
): Promise<R[]> {
  const results: R[] = []
  let next = 0
  const workOn = async (): Promise<void> => {
    while (next < items.length) {
      const at = next++
      if (at > 0) await yieldIfDue()
      if (at >= UNATTENDED_ITEMS_MAX && signal.aborted) throw new ConnectionEnd('the client has disconnected')
      results[at] = await work(items[at]!)
    }
  }
  await Promise.all(Array.from({ length: Math.min(width, items.length) }, workOn))
  return results
}

/** Memoises a lookup for one request, which may repeat a name. */
export function onceForEach<R>(find: (name: string) => Promise<R>): (name: string) => Promise<R> {
  const found = new Map<string, Promise<R>>()
  return name => {
    const known = found.get(name) ?? find(name)
    found.set(name, known)
    return known
  }
}
